'use strict';
// The machine's own limit for the start and the memory of a broker: Node with as many threads, and no other code. Each
// worker listens on a port and sends back what it receives. It is plain JavaScript, like the built package.
const { isMainThread, parentPort, Worker } = require('node:worker_threads');

if (isMainThread) {
  const shards = Number(process.argv[process.argv.indexOf('--shards') + 1]);
  let listening = 0;
  for (let shard = 0; shard < shards; shard++) {
    new Worker(__filename).once('message', (port) => {
      if (++listening === shards) require('node:fs').writeSync(1, `listening on 127.0.0.1:${port}\n`);
    });
  }
} else {
  const { BoundSocket, createServer } = require('node:net');
  const server = createServer((socket) => socket.on('error', () => {}).pipe(socket));
  server.listen(new BoundSocket({ host: '127.0.0.1', port: 0 }), () => parentPort.postMessage(server.address().port));
}
