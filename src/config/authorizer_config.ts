import type { Findings } from './problems.ts';
import { NODE_PRINCIPAL } from './secure_config.ts';
import { realmMistake, subjectMistake } from './subject_spelling.ts';
import type { ConfigValues } from './values.ts';

/** How clients are authorized by ACLs. */
export interface AuthorizerConfig {
  /** `super.users`: principals such as `User:admin`. */
  readonly superUsers: readonly string[];
  /** `allow.everyone.if.no.acl.found` */
  readonly allowsEveryoneWithoutAcl: boolean;
  /** `early.start.listeners`: the listeners that serve super users before the node has loaded the ACLs. */
  readonly earlyListeners: readonly string[];
  /** The only principal that has ClusterAction, whatever `super.users` and ACLs say. Set by `millrace.secure`. */
  readonly nodePrincipal?: string;
  /** `millrace.acls.max` */
  readonly aclsMax: number;
}

export const STANDARD_AUTHORIZER = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer';

/** Returns null without `authorizer.class.name`. Everybody may do everything then. */
export function readAuthorizer(values: ConfigValues, findings: Findings): AuthorizerConfig | null {
  const name = values.text('authorizer.class.name');
  if (name === '') {
    for (const key of ['super.users', 'allow.everyone.if.no.acl.found'] as const) {
      if (!values.isWritten(key)) continue;
      findings.warn(values, key, `protects nothing until you set authorizer.class.name=${STANDARD_AUTHORIZER}`);
    }
    return null;
  }
  if (name !== STANDARD_AUTHORIZER) {
    const requirement = `must be ${STANDARD_AUTHORIZER} or empty, because Millrace cannot load Java classes`;
    findings.error(values, 'authorizer.class.name', requirement);
  }
  // Semicolons separate them, because the names in certificates contain commas.
  const written = values.text('super.users').split(';');
  const superUsers = written.map((user) => user.trim()).filter((user) => user !== '');
  if (!superUsers.every((user) => user.includes(':'))) {
    findings.error(values, 'super.users', 'must be principals with semicolons between them, such as User:a;User:b');
  } else {
    const mapsSubjects = values.text('ssl.principal.mapping.rules') !== 'DEFAULT';
    for (const remark of new Set(superUsers.map((user) => remarkOnSuperUser(user, mapsSubjects)))) {
      if (remark !== null) findings.warn(values, 'super.users', remark);
    }
  }
  const early = values.listOrNull('early.start.listeners') ?? values.list('controller.listener.names');
  return {
    superUsers,
    earlyListeners: early.map((listener) => listener.toUpperCase()),
    allowsEveryoneWithoutAcl: values.boolean('allow.everyone.if.no.acl.found'),
    aclsMax: values.number('millrace.acls.max'),
    ...(values.boolean('millrace.secure') && { nodePrincipal: NODE_PRINCIPAL }),
  };
}

/** Completes the sentence "super.users …" if a principal is not who it seems to be. Otherwise returns null. */
function remarkOnSuperUser(user: string, mapsSubjects: boolean): string | null {
  if (user === 'User:') {
    const danger = 'gives all rights to each certificate whose subject or mapped name is empty';
    return `has User: without a name, which ${danger}; add the name, or remove it`;
  }
  if (/^user\s*:/i.test(user) && !/^User:\S/.test(user)) {
    return 'has a principal that nobody has; write User:NAME, with this case and no space';
  }
  if (/,\s*User:/.test(user)) return 'has a comma between two users, which makes them one name; use a semicolon';
  if (/\sUser:/.test(user)) return 'has a space between two users, which makes them one name; use a semicolon';
  if (/^User:\*(?:\.[\w-]+)+$/.test(user)) return mapsSubjects ? null : WILDCARD_HOST;
  if (/^[^=]*\*/.test(user)) return 'has a *, which is no wildcard here; name each user';
  if (user.startsWith('User:User:')) return 'has a second User:, which counts as a part of the name; leave it out';
  if (UNESCAPED_COMMA.test(user)) {
    return 'has a comma inside a value of a subject; write a backslash before it, or two in a properties file';
  }
  const mistake = subjectMistake(user) ?? realmMistake(user) ?? (user.startsWith('User:cn=') ? LOWER_CASE : null);
  return mistake === null ? null : `has a principal that ${mistake}`;
}

const WILDCARD_HOST =
  'has a *, which matches only itself, as in the name that a mapping rule gives to a wildcard certificate';
const LOWER_CASE = 'matches a certificate only if a mapping rule gives that name; a subject has CN= in capitals';
/** A subject with a comma that no attribute follows. A properties file drops a single backslash before a comma. */
const UNESCAPED_COMMA = /^User:[A-Z]+=.*[^\\],[^=,]*(?:,|$)/;
