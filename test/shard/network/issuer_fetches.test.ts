import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { ThreadCalls } from '../../../src/calls/thread_calls.ts';
import { OAuthFailure, type FetchedDocument, type OAuth } from '../../../src/port/oauth.ts';
import { IssuerFetches } from '../../../src/shard/network/issuer_fetches.ts';
import { dispatchTo } from '../../calls/partial_dispatch.ts';
import { Thread } from '../../security/sasl/exchanges.ts';
import { simKernels } from '../../simulation/ports/sim_kernels.ts';

test('all shards and listeners share one fetch a second, and who asks too early gets the next one', () => {
  const { clock, tools } = new Thread();
  const fetches: Parameters<OAuth['fetch']>[1][] = [];
  const oauth: OAuth = { ...tools.oauth, fetch: (_, done) => void fetches.push(done) };
  const options = { ports: { ...tools, oauth }, wake: () => {} };
  const ask: ThreadCalls['ask'] = (...parameters) => calls.ask(...parameters);
  const shards = [1, 2, 3].map((thread) => new IssuerFetches({ ...options, thread, ask }));
  const execute = dispatchTo(shards[0]!.executors());
  const calls = new ThreadCalls({ self: 1, channels: [null, null], kernels: simKernels, execute, wake: () => {} });
  const fetchers = [...shards, ...shards].map((shard) => shard.fetcherOf({ url: 'file:/k', tls: null, timeoutMs: 1 }));
  const outcomes: (FetchedDocument | OAuthFailure)[] = [];
  const askAll = (): void => fetchers.forEach((fetch) => fetch((outcome) => outcomes.push(outcome)));

  const document = { status: 200, text: 'ä'.repeat(40_000) };
  askAll();
  fetches[0]!(document);
  deepEqual(outcomes.splice(0), Array(6).fill(document));

  askAll();
  const counts = [0, 999, 1, 5000].map((passedMs) => {
    clock.advance(passedMs);
    return fetches.length;
  });
  deepEqual(counts, [1, 1, 2, 2]);
  fetches[1]!(new OAuthFailure('away'));
  deepEqual(outcomes, Array(6).fill(new OAuthFailure('away')));
});
