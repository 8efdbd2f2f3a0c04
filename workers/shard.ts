import { createClock } from '../src/platform/clock.ts';
import { createCodecs } from '../src/platform/codecs.ts';
import { createDigests } from '../src/platform/digests.ts';
import { createDisk } from '../src/platform/disk/disk.ts';
import { createEntropy } from '../src/platform/entropy.ts';
import { FastPaths } from '../src/platform/fast_paths.ts';
import { proveForeignFunctions } from '../src/platform/foreign_functions.ts';
import { kerberos, shareKerberosBudgets } from '../src/platform/kerberos/kerberos.ts';
import { createKernels } from '../src/platform/kernels.ts';
import { createLog, logToTerminal } from '../src/platform/log.ts';
import { createNetwork } from '../src/platform/network/network.ts';
import { createOAuth } from '../src/platform/oauth/oauth.ts';
import { proveSocketPaths } from '../src/platform/network/socket_proofs.ts';
import { giveBackAfterStart, isWarm } from '../src/platform/spare_heap.ts';
import { enterShardThread, fastPathsOfShard, logLinesOfShard, mailboxOfShard } from '../src/platform/threads.ts';
import { diskOptions, systemCallCounter, type ShardProgramBoot } from '../src/machine.ts';
import { patterns } from '../src/platform/patterns.ts';
import { Shard } from '../src/shard/shard.ts';
import { counter, CounterSums } from '../src/shared-memory/counters.ts';
import { publishVitals } from '../src/thread_vitals.ts';

const { thread, state } = fastPathsOfShard();
const name = `shard ${thread}`;
const write = logLinesOfShard();
const log = write === null ? logToTerminal(name) : createLog({ format: 'human', thread: name, colour: false, write });
const fastPaths = new FastPaths(state, log);
const socketPaths = await proveSocketPaths(fastPaths);
const foreignFunctions = proveForeignFunctions(fastPaths);

const { threads, boot, takeMemory } = await enterShardThread();
const { shard, poolBudget, kerberosBudgets, oauthFileBudget } = boot as ShardProgramBoot;
shareKerberosBudgets(kerberosBudgets);
const countSystemCall = systemCallCounter(shard.shared, shard.thread);
const kernels = createKernels(fastPaths);
// An arena that begins at 0 has a buffer of its own.
const [arena] = shard.shared.arenas;
const arenas = arena!.byteOffset > 0 ? arena!.buffer : null;
kernels.expectBatchesIn(() => {
  const memory = takeMemory();
  return memory && { memory, ownPage: shard.thread, arenas };
});

const clock = createClock();
const mailbox = mailboxOfShard();
new Shard(
  {
    clock,
    disk: createDisk({ ...diskOptions(shard.config, poolBudget), countSystemCall, foreignFunctions }),
    // All shards have the same certificates, so one speaks of them.
    network: createNetwork({ countSystemCall, socketPaths, foreignFunctions, log: thread === 1 ? log : null }),
    threads,
    entropy: createEntropy(),
    digests: createDigests(),
    kernels,
    codecs: createCodecs(fastPaths, log),
    patterns,
    oauth: createOAuth(oauthFileBudget),
    kerberos,
    log,
    mailbox,
  },
  shard,
);
publishVitals(shard.shared, thread, clock);
const counters = new CounterSums(shard.shared.counters);
giveBackAfterStart('shard', () => isWarm(counters.of(thread, counter.requests)));
