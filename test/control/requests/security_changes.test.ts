import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import type { ControlPorts } from '../../../src/control/control_ports.ts';
import type { ControllerLink } from '../../../src/control/requests/controller_link.ts';
import { SecurityChanges } from '../../../src/control/requests/security_changes.ts';
import type { DecidedState, Decider } from '../../../src/controller/decider.ts';
import { resolveNode } from '../../config/sources.ts';
import { commit, emptyImage } from '../../controller/security_image.ts';

test('expired tokens are swept at each interval, and at once again if they did not fit into one decision', () => {
  const image = emptyImage();
  const add = (tokenId: string, expirationTimestamp: bigint): void =>
    image.tokens.set({
      tokenId,
      owner: '',
      requester: '',
      renewers: [],
      issueTimestamp: 0,
      maxTimestamp: 99n,
      expirationTimestamp,
    });
  for (let at = 0; at <= 10_000; at++) add(String(at), 0n);
  add('later', 5n);
  let nowMs = 0;
  const ports = { threads: { heap: () => ({ limitBytes: Infinity }) }, clock: { wallMs: () => nowMs } } as ControlPorts;
  const config = resolveNode('delegation.token.secret.key=k\ndelegation.token.expiry.check.interval.ms=10');
  const decider: Decider = { decide: (plan) => void commit(image, { records: plan({ image } as DecidedState) }) };
  const changes = new SecurityChanges(ports, config, decider, {} as ControllerLink, {});
  const left = [1, 2, 11, 12].map((atMs) => {
    changes.tick((nowMs = atMs));
    return image.tokens.tokens.size;
  });
  deepEqual(left, [2, 1, 1, 0]);
});
