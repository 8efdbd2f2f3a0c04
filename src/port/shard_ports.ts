import type { Clock } from './clock.ts';
import type { Codecs } from './codecs.ts';
import type { Digests } from './digests.ts';
import type { Disk } from './disk.ts';
import type { Entropy } from './entropy.ts';
import type { Kerberos } from './kerberos.ts';
import type { Kernels } from './kernels.ts';
import type { Log } from './log.ts';
import type { Mailbox } from './mailbox.ts';
import type { Network } from './network.ts';
import type { OAuth } from './oauth.ts';
import type { Patterns } from './patterns.ts';
import type { Threads } from './threads.ts';

/** The interfaces through which a shard reaches the operating system. */
export interface ShardPorts {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly network: Network;
  readonly threads: Threads;
  readonly entropy: Entropy;
  readonly digests: Digests;
  readonly kernels: Kernels;
  readonly codecs: Codecs;
  readonly patterns: Patterns;
  readonly oauth: OAuth;
  readonly kerberos: Kerberos;
  readonly log: Log;
  /** To the HTTP thread. */
  readonly mailbox: Mailbox;
}
