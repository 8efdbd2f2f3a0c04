/** All brokers must read a config in the metadata alike. If one of them keeps fewer records, the other replicas follow it. */
import { THROTTLED_REPLICAS, type ConfigKey } from './config_key.ts';
import { configValueText, InvalidValue, parseConfigValue, type ConfigValue } from './value.ts';

/**
 * Returns a valid text in a form that Apache Kafka can read too. One value that it cannot read makes it ignore all configs
 * of the topic, and fail at its next start.
 */
export function textToStore(key: ConfigKey | null, text: string): string {
  if (key === null) return text;
  if (key.allowed.pattern === THROTTLED_REPLICAS.pattern && text.includes('*') && text.includes(',')) return '*';
  // Java trims only the spaces of ASCII. A value that was copied from a web page can have others.
  return /[^\S\p{ASCII}]/u.test(text) ? configValueText(key, text) : text;
}

/** Parses a text in the metadata. A controller of Apache Kafka stores spellings that Millrace would have rejected. */
export function parseStoredValue(key: ConfigKey, text: string): ConfigValue | InvalidValue {
  const value = parseConfigValue(key, text);
  if (!(value instanceof InvalidValue)) return value;
  // Java trims control characters, and reads the digits of every script. In some locales it also prints them.
  const plain = text.replaceAll(/\p{Cc}/gu, ' ').replaceAll(/\p{Nd}/gu, asciiDigit);
  return parseConfigValue(key, plain.trim().replace(/^([+-]?)0+(?=\d)/, '$1'));
}

/** Converts a digit by its place: Unicode has the ten digits of each script in a row. */
function asciiDigit(digit: string): string {
  let before = 0;
  while (/\p{Nd}/u.test(String.fromCodePoint(digit.codePointAt(0)! - before - 1))) before++;
  return String(before % 10);
}
