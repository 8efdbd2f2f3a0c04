import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClientFacts } from '../../../src/api/telemetry/telemetry_messages.ts';
import { ClientSeries } from '../../../src/http/telemetry/client_series.ts';
import { PushedMetrics } from '../../../src/http/telemetry/pushed_metrics.ts';
import { Exposition } from '../../../src/metrics/exposition.ts';
import { encodeText } from '../../metadata/metadata_fixture.ts';
import { gauge, metricsData, point } from './otlp.ts';

test("Java's ids of nodes are numbers as those of other clients, and its means of nothing are no series", () => {
  const series = new ClientSeries(100);
  const points = [point(4, { node_id: 'node-1' }), point(5, { node_id: 'node--1' }), point(NaN, { node_id: 'node-2' })];
  const facts = { client_instance_id: 'i', client_id: '', client_software_name: '', client_software_version: '' };
  const client = { ...facts, principal: '' } as ClientFacts;
  const pushed = new PushedMetrics(metricsData({}, gauge('latency', ...points)), 100);
  series.take({ client, subscriptionId: 1, intervalMs: 1000, isLast: false }, pushed, 0);
  const exposition = new Exposition(encodeText, true);
  Array.from(series.collect(exposition, 0));
  const shown = Buffer.from(exposition.take())
    .toString()
    .match(/node_id=.*/g);
  deepEqual(shown, ['node_id="1",attributes=""} 4', 'node_id="-1",attributes=""} 5']);
});
