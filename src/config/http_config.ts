import { parseAddress, type Address } from './address.ts';
import type { Findings } from './problems.ts';
import type { ConfigValues } from './values.ts';

export interface HttpConfig {
  /** `millrace.http.listener`. Null for none. */
  readonly listener: Address | null;
}

export function readHttpConfig(values: ConfigValues, findings: Findings): HttpConfig {
  const text = values.text('millrace.http.listener');
  const listener = parseAddress(text);
  if (text !== '' && listener === null) findings.error(values, 'millrace.http.listener', 'must be host:port, or empty');
  return { listener };
}
