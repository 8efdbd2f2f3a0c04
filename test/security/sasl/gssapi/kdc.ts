/** A real KDC (MIT Kerberos) on loopback, with a realm and a configuration of its own, which asks no DNS. */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { freePort } from '../../../processes/kafka_process.ts';

const programs = ['/usr/sbin/krb5kdc', '/usr/sbin/kadmin.local', '/usr/bin/kinit'];
export const skipKdc = programs.every(existsSync)
  ? false
  : 'MIT Kerberos is not installed: run test/clients/prepare.sh';
export const REALM = 'MILLRACE.TEST';

export class Kdc implements AsyncDisposable {
  readonly directory = mkdtempSync(join(tmpdir(), 'millrace-kdc-'));
  /** Every process that uses the realm needs these variables. */
  readonly environment = {
    KRB5_CONFIG: join(this.directory, 'krb5.conf'),
    KRB5_KDC_PROFILE: join(this.directory, 'krb5.conf'),
    KRB5CCNAME: join(this.directory, 'tickets'),
    KRB5RCACHEDIR: this.directory,
  };
  #process: ChildProcess | null = null;

  /** Each principal gets a keytab. */
  static async start(...principals: readonly string[]): Promise<Kdc> {
    const kdc = new Kdc();
    try {
      writeFileSync(kdc.environment.KRB5_CONFIG, configuration(kdc.directory, await freePort()));
      kdc.#run('/usr/sbin/kdb5_util', ['create', '-s', '-r', REALM, '-P', 'master password']);
      kdc.administer(
        ...principals.flatMap((name) => [`addprinc -randkey ${name}`, `ktadd -k ${kdc.keytab(name)} ${name}`]),
      );
      await kdc.#launch();
      return kdc;
    } catch (error) {
      await kdc[Symbol.asyncDispose]();
      throw error;
    }
  }

  keytab(principal: string): string {
    return join(this.directory, `${principal.replaceAll('/', '_')}.keytab`);
  }

  /** Returns the options of a login module with this principal's keytab. */
  options(principal: string): Record<string, string> {
    return { useKeyTab: 'true', storeKey: 'true', keyTab: this.keytab(principal), principal: `${principal}@${REALM}` };
  }

  /** Runs commands of kadmin. */
  administer(...commands: readonly string[]): void {
    this.#run('/usr/sbin/kadmin.local', ['-p', 'admin'], commands.join('\n'));
  }

  /** Puts a ticket into the default cache. */
  kinit(principal: string, ...options: readonly string[]): void {
    this.#run('/usr/bin/kinit', [...options, '-k', '-t', this.keytab(principal), principal]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#process?.kill('SIGKILL')) await once(this.#process, 'exit');
    rmSync(this.directory, { recursive: true, force: true });
  }

  #run(program: string, words: readonly string[], input = ''): void {
    execFileSync(program, words, {
      env: { ...process.env, ...this.environment },
      input,
      stdio: 'pipe',
      timeout: 60_000,
    });
  }

  async #launch(): Promise<void> {
    const env = { ...process.env, ...this.environment };
    const child = spawn('/usr/sbin/krb5kdc', ['-n'], { env, stdio: ['ignore', 'ignore', 'pipe'] });
    this.#process = child;
    let output = '';
    for await (const line of createInterface(child.stderr)) {
      if (line.includes('commencing operation')) return void setImmediate(() => child.stderr.resume());
      output += `${line}\n`;
    }
    throw new Error(`the KDC has ended:\n${output}`);
  }
}

function configuration(directory: string, port: number): string {
  return `[libdefaults]
default_realm = ${REALM}
dns_lookup_kdc = false
dns_lookup_realm = false
dns_uri_lookup = false
dns_canonicalize_hostname = false
rdns = false
qualify_shortname = ""
udp_preference_limit = 1
[realms]
${REALM} = {
  kdc = 127.0.0.1:${port}
  kdc_listen = 127.0.0.1:${port}
  kdc_tcp_listen = 127.0.0.1:${port}
  database_name = ${directory}/principals
  key_stash_file = ${directory}/stash
}
[logging]
kdc = STDERR
`;
}
