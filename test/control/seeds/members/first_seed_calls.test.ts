import { ok } from 'node:assert/strict';
import { test } from 'node:test';
import { ZERO_UUID } from '../../../../src/base/uuid.ts';
import { PLAIN_LINK } from '../../../../src/client/link.ts';
import { FirstSeedCalls } from '../../../../src/control/seeds/members/first_seed_calls.ts';
import { Internet } from '../../../simulation/ports/internet.ts';
import { SimClock, WallTime } from '../../../simulation/ports/sim_clock.ts';
import { simKernels } from '../../../simulation/ports/sim_kernels.ts';
import { SimNetwork } from '../../../simulation/ports/sim_network.ts';
import { SimThread } from '../../../simulation/ports/sim_thread.ts';
import { World } from '../../../simulation/ports/world.ts';

test('calls that are accepted but run out of time get more time', () => {
  const world = new World(1);
  const thread = new SimThread(world, 'a');
  const network = new SimNetwork(new Internet(world, {}).host('a'), thread);
  const clock = new SimClock(thread, new WallTime(world));
  const acceptedMs: number[] = [];
  network.listen(
    { host: '', port: 9093, backlog: 10, shared: false },
    { listening() {}, failed() {}, closed() {}, accepted: () => void acceptedMs.push(world.nowMs) },
  );
  const calls = new FirstSeedCalls({
    ports: { network, clock, kernels: simKernels },
    nodeId: 4,
    seed: { host: 'a', port: 9093 },
    link: PLAIN_LINK,
    probe: { instanceId: ZERO_UUID, clusterId: 'X', seeds: [], challenge: new Uint8Array(), proof: new Uint8Array() },
    isFollowing: () => false,
    lastFetchMs: () => -Infinity,
    heard() {},
  });
  const tick = (): void => {
    calls.tick(clock.monotonicMs());
    clock.schedule(50, tick);
  };
  tick();
  ok(world.runUntil(() => acceptedMs.length === 4, 60_000));
  ok(acceptedMs[2]! - acceptedMs[0]! < 3000 && acceptedMs[3]! - acceptedMs[2]! > 9000, acceptedMs.join());
});
