'use strict';
// With `node --require`, the HTTP thread of an unchanged broker ends as soon as the file END_FILE exists.
const { existsSync } = require('node:fs');
const { workerData } = require('node:worker_threads');

// Only `HttpProgramBoot` has this field.
if (workerData?.ends !== undefined) {
  setInterval(() => {
    if (existsSync(process.env.END_FILE)) process.exit(3);
  }, 10);
}
