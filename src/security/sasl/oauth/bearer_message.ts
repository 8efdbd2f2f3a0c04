import { unescapeName } from '../scram_messages.ts';

/** The first message of a client (RFC 7628, 3.1): `n,a=alice,␁auth=Bearer TOKEN␁name=value␁␁`. */
export interface BearerMessage {
  readonly token: string;
  /** The user as whom the client wants to act, if it names one. */
  readonly authorizationId: string | null;
}

/** Separates the parts of the message. Alone, it is the client's reply to an error. */
export const SEPARATOR = '\x01';

/** Whether a text has only the characters of a bearer token (RFC 6750, 2.1). */
export function isBearerToken(text: string): boolean {
  return /^[\w.~+/-]+=*$/.test(text);
}

export function formatBearerMessage(token: string, extensions: readonly (readonly [string, string])[]): string {
  return ['n,,', `auth=Bearer ${token}`, ...extensions.map((pair) => pair.join('=')), '', ''].join(SEPARATOR);
}

/**
 * Returns the message, or why it is malformed. The reason goes to the log and to the client, so it quotes nothing.
 * Extensions are dropped: they are not signed, and nothing here uses them.
 */
export function parseBearerMessage(text: string): BearerMessage | string {
  if (!text.endsWith(SEPARATOR + SEPARATOR)) return 'it does not end with two separators';
  const [first = '', ...pairs] = text.slice(0, -2).split(SEPARATOR);
  const header = /^n,(?:a=([^,]+))?,$/.exec(first);
  if (header === null) return 'its header is not that of RFC 7628';
  const isAuth = (pair: string): boolean => pair.startsWith('auth=');
  if (!pairs.every((pair) => isAuth(pair) || /^[A-Za-z]+=[ -~\t\r\n]+$/.test(pair))) {
    return 'each extension needs a name of only letters, and a value in ASCII that is not empty';
  }
  const [auth = '', ...others] = pairs.filter(isAuth);
  const token = /^auth=bearer +(.*)$/is.exec(auth)?.[1];
  if (token === undefined || others.length > 0) return 'it must have exactly one bearer token';
  if (!isBearerToken(token)) return 'give the client only the token, without Bearer, quotes, spaces or a line break';
  return { token, authorizationId: header[1] === undefined ? null : unescapeName(header[1]) };
}
