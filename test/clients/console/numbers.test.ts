/** What the console's fields for numbers do with keys that are no digits. */
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { startWithApi } from '../../processes/api/api_client.ts';
import { buildIfOutdated } from '../../project/built_program.ts';
import { ConsolePage, skip } from './console_page.ts';

const PARTITIONS = 'topic?name=orders&tab=partitions';

describe('the numbers in the console', { skip }, () => {
  const resources = new AsyncDisposableStack();
  let ui: ConsolePage;

  before(async () => {
    buildIfOutdated();
    const { broker, api } = await startWithApi();
    resources.use(broker);
    await api.ask('POST', '/topics', { name: 'orders', partitions: 3 });
    ui = resources.use(await ConsolePage.open(api.url));
  });
  afterEach(async () => {
    await ui.page.keyboard.press('Escape');
    deepEqual(ui.faults.splice(0), []);
  });
  after(() => resources.disposeAsync());

  /** Types a text key by key, and returns why the browser would not submit it. */
  async function refusalOf(label: string, text: string): Promise<string> {
    const field = ui.page.locator('dialog').getByLabel(label, { exact: true });
    await field.clear();
    await field.pressSequentially(text);
    equal(await field.inputValue(), text);
    return field.evaluate((input: { validationMessage: string }) => input.validationMessage);
  }

  for (const [place, button, label, text, choices] of [
    ['topics', 'Create topic', 'Partitions', '1k', {}],
    ['topics', 'Create topic', 'Replication factor', 'two', {}],
    [PARTITIONS, 'Add partitions', 'Partitions in all', '3 to 4', {}],
    [PARTITIONS, 'Change replication', 'Replication factor', '0x1', {}],
    [PARTITIONS, 'Delete records', 'Offset', '1.000', { Records: ['offset'] }],
    ['topic?name=orders', 'Produce', 'Partition', '1,2', {}],
    ['groups', 'Set offsets of a group', 'Offset', '9007199254740993', { 'Move to': ['offset'] }],
    ['groups', 'Set offsets of a group', 'Distance', '\u221250', { 'Move to': ['shift'] }],
  ] satisfies [string, string, string, string, object][]) {
    test(`${button} refuses ${text} as ${label}, and its command has no other number`, async () => {
      await ui.visit(place);
      await ui.press(button);
      await ui.fill(choices as Record<string, [string]>);
      match(await refusalOf(label, text), /^Type a whole number/);
      ok((await ui.commandArguments()).includes(text));
      match(await refusalOf(label, ' '), /^Type a whole number/);
      equal(await refusalOf(label, ' 4 '), '');
      equal((await refusalOf(label, '-4')) === '', label === 'Distance');
    });
  }

  test('a corrected number can be sent', async () => {
    await ui.visit(PARTITIONS);
    await ui.press('Add partitions');
    match(await refusalOf('Partitions in all', '3'), /at least 4$/);
    await ui.press('Add');
    await ui.fill({ 'Partitions in all': '4' });
    await ui.finish('Add');
    await ui.see('Topic orders has 4 partitions');
  });

  test('a distance may have a plus sign, as in the command, and too many digits are named as the fault', async () => {
    await ui.visit('groups');
    await ui.press('Set offsets of a group');
    await ui.fill({ 'Move to': ['shift'] });
    equal(await refusalOf('Distance', '+5'), '');
    match(await refusalOf('Distance', '9007199254740993'), /with fewer digits$/);
  });

  test('a rate of bytes is read as the command reads it', async () => {
    await ui.visit('access?tab=quotas');
    for (const text of ['500.000', '0x10']) {
      await ui.press('Set quota');
      await ui.fill({ User: 'shop', Produce: text });
      ok((await ui.commandArguments()).includes(`producer_byte_rate=${text}`));
      await ui.press('Save');
      await ui.see('Produce must be a size');
      await ui.press('Close');
    }
  });

  test('a field with a pattern says what to type', async () => {
    await ui.visit('groups');
    await ui.press('Set offsets of a group');
    await ui.fill({ Topic: 'orders' });
    match(await refusalOf('Partitions', '0-2'), /^Type numbers of partitions with commas/);
    equal(await refusalOf('Partitions', '0, 2'), '');
  });

  test('a mistyped list of partitions in the address is refused', async () => {
    await ui.visit('topic?name=orders&partitions=0-2');
    const summary = ui.page.locator('.summary[role=status]');
    equal(await summary.textContent(), 'Nothing was read.');
    await ui.see('"0-2" must be a list');
  });

  test('a refusal by the API names the field as the form does', async () => {
    await ui.visit('topic?name=orders&offset=-1', 'The offset must be at least 0');
    await ui.visit('topics');
    await ui.press('Create topic');
    await ui.fill({ Name: 'wide', 'Replication factor': '40000' });
    await ui.press('Create');
    await ui.see('The replication factor must be at most');
  });

  test('a mistyped offset in the address is refused', async () => {
    await ui.visit('topic?name=orders&offset=1k', '"1k" must be a whole number');
  });
});
