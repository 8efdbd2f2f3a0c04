import { nodeCall } from '../../calls/call_header.ts';
import { executorOf, type Executor } from '../../calls/executor.ts';
import { Call } from '../../calls/table.ts';
import { askWith, type ThreadCalls } from '../../calls/thread_calls.ts';
import { OAuthFailure, type DocumentRequest } from '../../port/oauth.ts';
import { KeyFetches, type Fetched } from '../../security/sasl/oauth/key_fetches.ts';
import type { OAuthPorts } from '../../security/sasl/oauth/oauth_ports.ts';

interface IssuerFetchesOptions {
  readonly ports: Omit<OAuthPorts, 'entropy'>;
  readonly thread: number;
  readonly ask: ThreadCalls['ask'];
  /** Schedules a turn, which publishes a call. */
  readonly wake: () => void;
}

/** Has one shard fetch the keys of OAuth issuers for all shards and listeners, so that its limit holds for the node. */
export class IssuerFetches {
  readonly #options: IssuerFetchesOptions;
  /** All shards set up the same listeners in the same order, so an index means the same issuer on each. */
  readonly #issuers: { readonly name: string; readonly fetches: KeyFetches }[] = [];

  constructor(options: IssuerFetchesOptions) {
    this.#options = options;
  }

  /** Returns the function that fetches the keys from an endpoint. */
  fetcherOf(endpoint: DocumentRequest): (done: Fetched) => void {
    const { ports, thread } = this.#options;
    const name = JSON.stringify(endpoint);
    let issuer = this.#issuers.findIndex((known) => known.name === name);
    if (issuer < 0) issuer = this.#issuers.push({ name, fetches: new KeyFetches(endpoint, ports) }) - 1;
    return (done) => (thread === FETCHING_SHARD ? this.#issuers[issuer]!.fetches.fetch(done) : this.#ask(issuer, done));
  }

  executors(): readonly Executor[] {
    const { kernels } = this.#options.ports;
    return [
      executorOf(Call.FetchIssuerKeys, ({ issuer }, answer) =>
        this.#issuers[issuer]!.fetches.fetch((outcome) => {
          const hasFailed = outcome instanceof OAuthFailure;
          const text = kernels.encodeText(hasFailed ? outcome.why : outcome.text);
          answer({ hasFailed, status: hasFailed ? 0 : outcome.status, text });
        }),
      ),
    ];
  }

  #ask(issuer: number, done: Fetched): void {
    const { ports, wake } = this.#options;
    askWith(this.#options, FETCHING_SHARD, nodeCall(Call.FetchIssuerKeys), { issuer }, (response) => {
      if (response === null) return done(new OAuthFailure('the shard that fetches them is overloaded'));
      const text = ports.kernels.decodeText(response.text, 0, response.text.length);
      done(response.hasFailed ? new OAuthFailure(text) : { status: response.status, text });
    });
    wake();
  }
}

const FETCHING_SHARD = 1;
