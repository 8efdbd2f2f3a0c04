import type { Subject } from '../../port/mailbox.ts';

/** What the node itself knows of a client, by the names of KIP-714. A value that it does not know is empty. */
export type ClientFacts = Readonly<Record<MatchedFact | 'principal', string>>;

/** The facts by which a subscription can select clients. */
export type MatchedFact =
  | 'client_instance_id'
  | 'client_id'
  | 'client_software_name'
  | 'client_software_version'
  | 'client_source_address'
  | 'client_source_port';

export interface Push {
  readonly client: ClientFacts;
  /** It changes when the client is asked for other metrics. */
  readonly subscriptionId: number;
  readonly intervalMs: number;
  readonly isLast: boolean;
  /** Unpacked, and meant to be the `MetricsData` of OTLP. Nobody has checked that yet. */
  readonly metrics: Uint8Array;
}

export const PUSHED: Subject<Push> = { name: 'pushed metrics' };

/** A span of another program, as in the header `traceparent` (W3C Trace Context). The ids are in hexadecimal. */
export interface TraceContext {
  readonly traceId: string;
  readonly spanId: string;
}

/** One sampled request. */
export interface Span {
  readonly name: string;
  /** Since 1970. */
  readonly startMs: number;
  readonly durationMs: number;
  /** The first is its parent, and the others are linked. */
  readonly contexts: readonly TraceContext[];
  readonly attributes: Readonly<Record<string, string | number>>;
  /** Null if none is known. */
  readonly error: string | null;
}

export const TRACED: Subject<Span> = { name: 'traced request' };
