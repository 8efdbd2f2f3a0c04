// Stands in for the DNS of Kubernetes in each process of a pod. No name reaches a real resolver.
const dns = require('node:dns');
const { readFileSync } = require('node:fs');
const { syncBuiltinESMExports } = require('node:module');
const { isIPv4 } = require('node:net');

dns.promises.lookup = async (host, options) => {
  const known = { localhost: '127.0.0.1', ...JSON.parse(readFileSync(process.env.POD_NAMES_FILE, 'utf8')) };
  const address = isIPv4(host) ? host : known[host];
  if (address === undefined) throw Object.assign(new Error(`getaddrinfo ENOTFOUND ${host}`), { code: 'ENOTFOUND' });
  return options?.all ? [{ address, family: 4 }] : { address, family: 4 };
};

dns.lookup = (host, options, callback) => {
  const done = typeof options === 'function' ? options : callback;
  dns.promises.lookup(host, options).then(
    (found) => process.nextTick(done, null, found.address ?? found, 4),
    (error) => process.nextTick(done, error),
  );
};

syncBuiltinESMExports();
