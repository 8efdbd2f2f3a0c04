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

/** Returns null if the message is malformed. Extensions are dropped: they are not signed, and nothing here uses them. */
export function parseBearerMessage(text: string): BearerMessage | null {
  if (!text.endsWith(SEPARATOR + SEPARATOR)) return null;
  const [first = '', ...pairs] = text.slice(0, -2).split(SEPARATOR);
  const header = /^n,(?:a=([^,]+))?,$/.exec(first);
  if (header === null || !pairs.every((pair) => /^[A-Za-z]+=[ -~\t\r\n]+$/.test(pair))) return null;
  const [auth = '', ...others] = pairs.filter((pair) => pair.startsWith('auth='));
  const token = /^auth=bearer +(\S+)$/i.exec(auth)?.[1];
  if (token === undefined || others.length > 0 || !isBearerToken(token)) return null;
  return { token, authorizationId: header[1] === undefined ? null : unescapeName(header[1]) };
}
