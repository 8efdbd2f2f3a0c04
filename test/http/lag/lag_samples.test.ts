import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { SurveyTotals } from '../../../src/coordinator/survey.ts';
import type { MeasuredGroup } from '../../../src/http/lag/node_sampler.ts';
import { Lag } from '../../../src/admin/lag/lag_meter.ts';
import { writeGroups, writeTotals } from '../../../src/http/lag/lag_samples.ts';
import { Exposition } from '../../../src/metrics/exposition.ts';
import { samplesOf } from '../../metrics/samples.ts';

test('offsets that have no series count as unknown lags, beside those that could not be measured', () => {
  const shards = [10, 20].map((unlistedOffsets) => Object.assign(new SurveyTotals(), { unlistedOffsets }));
  const lags = [{}, { records: 1 }, { records: 0, seconds: 0 }].map((known) => Object.assign(new Lag(0, 0), known));
  const exposition = new Exposition((text) => Buffer.from(text), false);
  writeTotals(exposition, shards, [{ topics: [{ lags }] } as unknown as MeasuredGroup]);
  const samples = samplesOf(Buffer.from(exposition.take()).toString());
  deepEqual(
    ['records', 'seconds'].map((unit) => samples.get(`millrace_consumergroup_lags_unknown{unit="${unit}"}`)),
    [31, 32],
  );
});

test('groups of every type and state are counted, and each has its type', () => {
  const shard = Object.assign(new SurveyTotals(), {
    groups: { NotReady: 1, Assigning: 2, Reconciling: 3 },
    groupTypes: { consumer: 5, streams: 1 },
  });
  const group = {
    id: 'g',
    type: 'streams',
    phase: 'NotReady',
    members: 1,
    generation: 2,
    row: { slot: 0, rowEpoch: 0 },
    topics: [],
  };
  const exposition = new Exposition((text) => Buffer.from(text), true);
  Array.from(writeGroups(exposition, [group]));
  writeTotals(exposition, [shard, shard], []);
  const samples = samplesOf(Buffer.from(exposition.take()).toString());
  deepEqual(
    [
      ...Object.keys(shard.groups).map((state) => `millrace_groups{state="${state}"}`),
      ...['classic', 'consumer', 'share', 'streams'].map((type) => `millrace_groups_by_type{type="${type}"}`),
      'millrace_consumergroup_state{consumergroup="g",state="NotReady",type="streams"}',
    ].map((name) => samples.get(name)),
    [2, 4, 6, 0, 10, 0, 2, 1],
  );
});
