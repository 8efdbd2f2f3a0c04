import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { Link } from '../../client/link.ts';
import { STANDARD_AUTHORIZER } from '../../config/authorizer_config.ts';
import type { Address } from '../../config/address.ts';
import type { SecurityProtocol } from '../../config/node_config.ts';
import type { ConfigEntry } from '../../config/origin.ts';
import { lateCrypto } from '../../platform/late_modules.ts';
import { toolUrl } from '../../platform/program_files.ts';
import type { Credentials } from '../../platform/tls/certificates.ts';
import { yarnOptions } from '../../platform/yarn_options.ts';
import { securityProtocolWith } from '../../protocol/security_protocols.ts';
import { readLink } from '../common/client_link.ts';
import { loginModule, PASSWORD_MECHANISMS } from '../common/login_module.ts';
import { clientSettingsOf } from './client_forms.ts';
import { readAcls, readUsers, SUPER_USER, warningsOf, type AclCreation } from './option_checks.ts';
import type { ClientAccess, ClientSettings, PasswordMechanism, SecurityOptions } from './security_options.ts';
import { storeUsersAndAcls } from './storing.ts';

type Certificates = Credentials & { readonly ca: string };

/** What the options `tls`, `users` and `acls` make of a broker or a cluster. Without them, it changes nothing. */
export class EmbeddedSecurity {
  /** The protocol of all listeners. The listener for clients has it as its name. */
  readonly protocol: SecurityProtocol;
  readonly #call: string;
  /** The super user is the last one. */
  readonly #passwords: ReadonlyMap<string, string> | null;
  readonly #acls: readonly AclCreation[] | null;
  #certificates: Certificates | null = null;

  private constructor(call: string, { tls, users = null, acls = null }: Nullable<SecurityOptions>) {
    if (acls !== null && users === null) {
      throw new Error(`acls (${call}) needs the option users, because clients that do not log in have no names`);
    }
    const passwords = users && readUsers(call, users);
    this.#acls = acls && readAcls(call, acls, [...passwords!.keys()]);
    this.#passwords = passwords && passwords.set(SUPER_USER, lateCrypto().randomBytes(24).toString('hex'));
    this.#call = call;
    this.protocol = securityProtocolWith(tls === true, users !== null);
  }

  /**
   * Checks the options, and issues the certificate.
   *
   * @param call the function that was given the options
   * @param hosts under which clients reach the nodes, besides those of loopback
   */
  static async prepare(call: string, options: SecurityOptions, hosts: readonly string[]): Promise<EmbeddedSecurity> {
    const security = new EmbeddedSecurity(call, options);
    if (options.tls === true) security.#certificates = await issueFor(['localhost', '127.0.0.1', '::1', ...hosts]);
    return security;
  }

  /** Sentences about the rules in `acls` that will not cover what they seem to. */
  get warnings(): readonly string[] {
    return [...new Set(this.#acls?.flatMap(warningsOf))];
  }

  /**
   * Returns the configs of a node: the user's, and those that follow from the options.
   *
   * @throws Error if one of the user's would undo an option
   */
  configs(given: readonly ConfigEntry[]): readonly ConfigEntry[] {
    if (this.protocol === 'PLAINTEXT') return given;
    const own = this.#ownConfigs();
    const isOwn = (key: string): boolean =>
      key === 'listeners' || own.has(key.replace(/^listener\.name\.[^.]+\.(?:plain\.)?/i, ''));
    const clash = given.find(({ name }) => isOwn(name));
    if (clash !== undefined) {
      const remedy = 'leave it out, or use only config for security';
      throw new Error(`${clash.name} (${this.#call}) cannot be set together with tls, users or acls; ${remedy}`);
    }
    const textOf = (key: string): string | undefined => given.find(({ name }) => name === key)?.text;
    if (this.#passwords !== null) {
      const more = textOf('sasl.enabled.mechanisms')?.split(',') ?? [];
      own.set(
        'sasl.enabled.mechanisms',
        [...new Set([...PASSWORD_MECHANISMS, ...more.map((name) => name.trim())])].join(','),
      );
      const others = textOf('super.users');
      if (this.#acls !== null || textOf('authorizer.class.name') !== undefined) {
        own.set('super.users', `User:${SUPER_USER}${others === undefined ? '' : `;${others}`}`);
      }
    }
    return [...given.filter(({ name }) => !own.has(name)), ...this.#entriesOf(own)];
  }

  /** Returns how the super user connects. */
  link(): Link {
    const { java } = this.#settings([], undefined, this.#passwords === null ? undefined : 'PLAIN');
    const link = readLink(this.protocol, this.#call, this.#entriesOf(Object.entries(java)));
    if (typeof link === 'string') throw new Error(link);
    return link;
  }

  /** Stores the users and ACLs in running nodes, and waits until all of them know those. */
  async store(nodes: readonly Address[]): Promise<void> {
    if (this.#passwords !== null) await storeUsersAndAcls(nodes, this.link(), this.#passwords, this.#acls ?? []);
  }

  /** @param brokers each as `host:port` */
  accessTo(brokers: readonly string[]): ClientAccess {
    return {
      ca: this.#certificates?.ca ?? null,
      clientSettings: (user, mechanism) => this.#settings(brokers, user, mechanism),
    };
  }

  #settings(brokers: readonly string[], user?: string, chosen?: PasswordMechanism): ClientSettings {
    const ca = this.#certificates?.ca ?? null;
    if (this.#passwords === null) {
      if (user === undefined && chosen === undefined) return clientSettingsOf(brokers, ca, null);
      throw new Error(`clientSettings has no login to give, because ${this.#call} did not get the option users`);
    }
    const [username, mechanism] = [user ?? SUPER_USER, chosen ?? 'SCRAM-SHA-512'];
    const password = this.#passwords.get(username);
    if (password === undefined) {
      throw new Error(`clientSettings knows no user ${username}; use one of ${[...this.#passwords.keys()].join(', ')}`);
    }
    if (!PASSWORD_MECHANISMS.includes(mechanism)) {
      throw new Error(`clientSettings knows no mechanism ${mechanism}; use one of ${PASSWORD_MECHANISMS.join(', ')}`);
    }
    return clientSettingsOf(brokers, ca, { mechanism, username, password });
  }

  #ownConfigs(): Map<string, string> {
    const { protocol } = this;
    const [certificates, passwords] = [this.#certificates, this.#passwords];
    const logins = passwords && [
      ['username', SUPER_USER] as const,
      ['password', passwords.get(SUPER_USER)!] as const,
      ...[...passwords].map(([name, password]) => [`user_${name}`, password] as const),
    ];
    return new Map(
      Object.entries({
        'listener.security.protocol.map': `${protocol}:${protocol},CONTROLLER:${protocol}`,
        'inter.broker.listener.name': protocol,
        ...(certificates && {
          'ssl.keystore.type': 'PEM',
          'ssl.keystore.key': certificates.key,
          'ssl.keystore.certificate.chain': certificates.certificate,
          'ssl.truststore.type': 'PEM',
          'ssl.truststore.certificates': certificates.ca,
        }),
        // The nodes use PLAIN, because the users of SCRAM can be stored only once the nodes work together.
        ...(logins && {
          'sasl.jaas.config': loginModule('PLAIN', logins),
          'sasl.mechanism.inter.broker.protocol': 'PLAIN',
          'sasl.mechanism.controller.protocol': 'PLAIN',
        }),
        ...(this.#acls && { 'authorizer.class.name': STANDARD_AUTHORIZER }),
      }),
    );
  }

  #entriesOf(configs: Iterable<readonly [string, string]>): ConfigEntry[] {
    const origin = { kind: 'command line', place: this.#call } as const;
    return Array.from(configs, ([name, text]) => ({ name, text, isSecret: SECRETS.includes(name), origin }));
  }
}

/** A program in JavaScript may pass null for an option that it does not want. */
type Nullable<Options> = { readonly [Name in keyof Options]: Options[Name] | null };

const SECRETS = ['ssl.keystore.key', 'sasl.jaas.config'];

async function issueFor(hosts: readonly string[]): Promise<Certificates> {
  const worker = new Worker(toolUrl('embedded-security', 'certificates_main'), {
    workerData: [...new Set(hosts)],
    execArgv: [],
    env: { ...process.env, NODE_OPTIONS: yarnOptions() },
  });
  const [[certificates]] = await Promise.all([once(worker, 'message'), once(worker, 'exit')]);
  return certificates as Certificates;
}
