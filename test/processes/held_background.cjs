'use strict';
// With `node --require`, the background threads of an unchanged broker begin no task while the file HOLD_FILE exists.
const { existsSync } = require('node:fs');
const { workerData } = require('node:worker_threads');

// Only `BackgroundProgramBoot` has this field.
if (workerData?.disk !== undefined) {
  const unchanged = new Int32Array(new SharedArrayBuffer(4));
  while (existsSync(process.env.HOLD_FILE)) Atomics.wait(unchanged, 0, 0, 10);
}
