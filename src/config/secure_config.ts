import { isEveryAddress, isWellFormedHost } from './address.ts';
import type { Findings } from './problems.ts';
import { passwordMistake } from './slips.ts';
import type { ConfigValues } from './values.ts';

/** What a node with `millrace.secure` needs besides the configs that `secure_option.ts` derives. It contains secrets. */
export interface SecureConfig {
  /**
   * The secrets whose certificate authorities the node trusts. The first one issues: `millrace.cluster.secret`. Empty if
   * the node must ask others for its certificate.
   */
  readonly secrets: readonly string[];
  /** `millrace.admin.password` */
  readonly adminPassword: string | null;
  /** `millrace.certificate.hosts` */
  readonly hosts: readonly string[];
}

/** Who a node is to other nodes. Its type is not `User`, so no login with a password has this principal. */
export const NODE_PRINCIPAL = 'Node:member';
/** The SASL mechanism with which nodes log in: their certificates say who they are (RFC 4422, appendix A). */
export const NODE_MECHANISM = 'EXTERNAL';
/** The name of the first SCRAM user. */
export const ADMINISTRATOR = 'admin';
/** In the metadata directory: the node's private key and its certificate. */
export const NODE_FILE = 'millrace-node.pem';
/** In the metadata directory: the certificates of the authorities that the node trusts. */
export const AUTHORITY_FILE = 'millrace-ca.pem';

/** Returns null without `millrace.secure`. */
export function readSecure(values: ConfigValues, findings: Findings): SecureConfig | null {
  if (!values.boolean('millrace.secure')) {
    for (const key of ['millrace.admin.password', SECOND_SECRET, HOSTS] as const) {
      if (values.isWritten(key)) findings.error(values, key, 'protects nothing without millrace.secure=true');
    }
    return null;
  }
  if (values.isWritten(SECOND_SECRET) && !values.isWritten(SECRET)) {
    findings.error(values, SECOND_SECRET, `needs ${SECRET}`);
  }
  const secrets = ([SECRET, SECOND_SECRET] as const).flatMap((key) => {
    const secret = values.textOrNull(key);
    if (secret !== null && !isStrongSecret(secret)) findings.error(values, key, STRONG_SECRET);
    return secret ?? [];
  });
  if (secrets.length === 2 && secrets[0] === secrets[1]) {
    findings.warnings.push(`${SECOND_SECRET} has no effect, because it equals ${SECRET}`);
  }
  const hosts = values.list(HOSTS);
  if (hosts.length > HOSTS_MAX || hosts.some((host) => isEveryAddress(host) || !isWellFormedHost(host))) {
    findings.error(values, HOSTS, `must be up to ${HOSTS_MAX} host names or addresses, without ports and wildcards`);
  }
  const adminPassword = values.textOrNull('millrace.admin.password');
  const mistake = adminPassword === null ? null : passwordMistake(adminPassword);
  if (mistake !== null) findings.error(values, 'millrace.admin.password', mistake);
  if (/[\r\n]/.test(adminPassword ?? '')) {
    findings.error(values, 'millrace.admin.password', 'must not contain a line end, such as the one that echo adds');
  }
  return { secrets, adminPassword, hosts };
}

/**
 * Whether a text looks like at least 128 random bits in hexadecimal or base64. No test can prove randomness. This one
 * rejects texts that are short or repetitive, but a long phrase with capitals passes.
 */
export function isStrongSecret(text: string): boolean {
  const isHexadecimal = /^[0-9a-f]+$/i.test(text) && /\d/.test(text) && /\D/.test(text);
  const isBase64 = /^[\w+/-]+=*$/.test(text) && /[A-Z].*[A-Z].*[A-Z]/.test(text) && /[a-z]/.test(text);
  const isRepetitive = new Set(text).size < 8 || /(.{8}).*\1/.test(text);
  return text.length >= 32 && (isHexadecimal || isBase64) && !isRepetitive;
}

const SECRET = 'millrace.cluster.secret';
const SECOND_SECRET = 'millrace.cluster.second.secret';
const HOSTS = 'millrace.certificate.hosts';
/** A request for a certificate has room for these beside 100 seeds. */
const HOSTS_MAX = 16;
/** Completes a sentence that begins with the key of a secret. */
export const STRONG_SECRET =
  'must be at least 128 random bits with millrace.secure, as 32 or more characters of hexadecimal or base64 ' +
  "without a line end; 'openssl rand -base64 32' prints such a text";
