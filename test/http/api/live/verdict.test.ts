import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { Findings } from '../../../../src/admin/live/findings.ts';
import { verdictOf } from '../../../../src/http/api/live/verdict.ts';

test('a cluster is well only when all nodes have been heard, but may be failing before', () => {
  const counts = { offline: 0, underMinIsr: 0, underReplicated: 0 };
  const quiet = { ...counts, controllerId: 1, silent: [], nodes: [], stalls: [], silentNodes: [] };
  equal(verdictOf({ ...quiet, isComplete: true }).verdict, 'well');
  equal(verdictOf({ ...quiet, isComplete: false }).verdict, 'unknown');
  equal(verdictOf({ ...quiet, isComplete: false, controllerId: null }).verdict, 'failing');
});

test('an ailment that is also a stall is one reason', () => {
  const counts = { offline: 0, underMinIsr: 0, underReplicated: 0 };
  const nodes = [1, 2].map((nodeId) => ({ nodeId, ailments: ['misses a vote'], threads: [] }));
  const { reasons } = verdictOf({
    ...counts,
    isComplete: true,
    controllerId: 1,
    silent: [],
    silentNodes: [],
    nodes: nodes as unknown as Findings['nodes'],
    stalls: [{ nodeId: 1, message: 'this node misses a vote', fields: [], durationMs: 5000 }],
  });
  equal(reasons.map(({ text }) => text).join(' '), 'Node 2 misses a vote. Node 1: this node misses a vote.');
});
