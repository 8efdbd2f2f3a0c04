// Asks Kubernetes for the label of this pod's node, which a pod cannot get as a variable.
import { readFileSync, writeFileSync } from 'node:fs';

const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port, OWN_NODE: node, RACK_LABEL: label } = process.env;
const response = await fetch(`https://${host.includes(':') ? `[${host}]` : host}:${port}/api/v1/nodes/${node}`, {
  headers: { authorization: `Bearer ${readFileSync('/run/kubernetes/token', 'utf8')}` },
  signal: AbortSignal.timeout(30_000),
});
if (!response.ok) throw new Error(`Cannot read the node ${node}: ${await response.text()}`);
const rack = (await response.json()).metadata.labels?.[label];
if (!rack) throw new Error(`The node ${node} has no label ${label}. Label it, or change rack.nodeLabel.`);
writeFileSync('/run/millrace/rack', rack);
