import { deepEqual } from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Worker } from 'node:worker_threads';

test("Hono builds responses without Node's HTTP client being loaded", async () => {
  const program = `
    require(${JSON.stringify(`${import.meta.dirname}/../../../src/http/transport/light_globals.ts`)}).useLightGlobals();
    const { Hono } = require(${JSON.stringify(fileURLToPath(import.meta.resolve('hono/tiny')))});
    const app = new Hono().get('/', (context) => context.json([1], 503, { 'Retry-After': '2' }));
    const { status, body, headers } = app.fetch({ method: 'GET', url: 'http://node/' });
    const isLoaded = () => process.moduleLoadList.some((name) => name.includes('undici'));
    const before = isLoaded();
    void Request;
    require('node:worker_threads').parentPort.postMessage([status, body, Object.fromEntries(headers), before, isLoaded()]);`;
  const [result] = await once(new Worker(program, { eval: true }), 'message');
  deepEqual(result, [503, '[1]', { 'content-type': 'application/json', 'retry-after': '2' }, false, true]);
});
