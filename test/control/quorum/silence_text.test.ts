import { equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import type { QuorumFailure } from '../../../src/consensus/wire/quorum_client.ts';
import { silenceText } from '../../../src/control/quorum/silence_text.ts';

const textOf = (why: string, details: Partial<QuorumFailure> = {}): string =>
  silenceText({ response: null, isUnreachable: false, why, ...details }, 'abc');

test('a controller that does not answer has a reason that says what to correct', () => {
  equal(textOf('ECONNREFUSED'), 'nothing listens there');
  equal(textOf('ENOTFOUND'), 'the host name is unknown');
  match(textOf('INCONSISTENT_CLUSTER_ID'), /another cluster .* formatted for abc$/);
  match(textOf('ECONNRESET', { isClosed: true }), /^the node has closed the connection; .*TLS or a login$/);
  equal(textOf('any other reason'), 'any other reason');
  equal(silenceText(null, 'abc'), 'there was no response in time');
});

test('a node that does not serve a request of the quorum may wait to join', () => {
  match(textOf('any reason', { isUnsupported: true }), /^any reason; .*waits to join with empty directories/);
});
