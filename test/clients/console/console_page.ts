/** Drives the console in the machine's Chromium, by what a user sees. */
import axe from 'axe-core';
import { deepEqual } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { chromium, type Locator, type Page } from 'playwright-core';
import { eventLimitMs } from '../../processes/hang_limit.ts';

const CHROMIUM = '/usr/bin/chromium';
const FLAGS = [
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];

export const skip = existsSync(CHROMIUM) ? false : 'Chromium is not installed: run test/clients/prepare.sh';

export class ConsolePage implements AsyncDisposable {
  readonly page: Page;
  /** Uncaught errors, breaches of the content security policy, and requests to other origins. */
  readonly faults: string[] = [];
  readonly #url: string;

  constructor(page: Page, url: string) {
    this.page = page;
    this.#url = url;
    page.setDefaultTimeout(eventLimitMs);
    page.on('pageerror', (error) => this.faults.push(String(error.stack)));
    page.on('console', (line) => line.text().includes('Content Security Policy') && this.faults.push(line.text()));
    page.on('request', (request) => request.url().startsWith(url) || this.faults.push(request.url()));
  }

  /** @param url the HTTP side of a node */
  static async open(url: string): Promise<ConsolePage> {
    const browser = await chromium.launch({ executablePath: CHROMIUM, args: FLAGS });
    const context = await browser.newContext({ reducedMotion: 'reduce' });
    return new ConsolePage(await context.newPage(), url);
  }

  /** Opens another tab, which shares the login. */
  async newTab(): Promise<ConsolePage> {
    return new ConsolePage(await this.page.context().newPage(), this.#url);
  }

  /** Opens a link, such as `topics?page=2`, and waits for texts. */
  async visit(place: string, ...texts: readonly (string | RegExp)[]): Promise<void> {
    await this.page.goto(`${this.#url}/console/#/${place}`);
    for (const text of texts) await this.see(text);
  }

  see(text: string | RegExp): Promise<void> {
    return this.page.getByText(text).first().waitFor();
  }

  /** Waits for a row of a table that has all these cells, and returns it. */
  async row(...cells: readonly string[]): Promise<Locator> {
    let rows = (await this.#front()).locator('tbody tr');
    for (const cell of cells) rows = rows.filter({ has: this.page.getByText(cell, { exact: true }) });
    await rows.first().waitFor();
    return rows.first();
  }

  /** Presses a button with the keyboard. */
  async press(name: string, within?: Locator): Promise<void> {
    await (within ?? (await this.#front())).getByRole('button', { name, exact: true }).press('Enter');
  }

  follow(name: string): Promise<void> {
    return this.page.getByRole('main').getByRole('link', { name, exact: true }).first().press('Enter');
  }

  /** Fills in fields by their labels. A value in a list is an option to select. */
  async fill(fields: Readonly<Record<string, string | [string]>>): Promise<void> {
    for (const [label, value] of Object.entries(fields)) {
      const field = (await this.#front()).getByLabel(label, { exact: true });
      await (typeof value === 'string' ? field.fill(value) : field.selectOption(value));
    }
  }

  /** Presses a button that must close the dialog. */
  async finish(name: string): Promise<void> {
    await this.press(name);
    await this.page.locator('body:not(:has(dialog)), dialog [role=alert]').waitFor();
    deepEqual(await this.page.locator('dialog [role=alert]').allTextContents(), []);
  }

  async logIn(user: string, password: string): Promise<void> {
    await this.fill({ User: user, Password: password });
    await this.press('Log in');
  }

  /** Returns the arguments that bash makes of the command in the dialog. */
  async commandArguments(): Promise<string[]> {
    const line = await this.page.locator('dialog .command code').textContent();
    const script = `millrace() { printf '%s\\0' "$@"; }; ${line}`;
    return execFileSync('bash', ['-c', script], { encoding: 'utf8' }).split('\0').slice(0, -1);
  }

  /** Fails if axe finds anything, or if the page is wider than the window. */
  async checkAccessible(): Promise<void> {
    if (await this.page.evaluate('!window.axe')) await this.page.evaluate(axe.source);
    const found = await this.page.evaluate<axe.Result[]>(
      `axe.run({ resultTypes: ['violations'], preload: false }).then((results) => results.violations)`,
    );
    const problems = found.map(({ id, nodes }) => `${id}: ${nodes[0].html} ${nodes[0].failureSummary}`);
    if (await this.page.evaluate('document.documentElement.scrollWidth > innerWidth')) problems.push('too wide');
    deepEqual(
      problems.map((problem) => `${this.page.url()}: ${problem}`),
      [],
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.page.context().browser()!.close();
  }

  /** Returns the open dialog, or else the page. */
  async #front(): Promise<Locator> {
    const dialog = this.page.locator('dialog[open]');
    return (await dialog.count()) > 0 ? dialog : this.page.locator('body');
  }
}
