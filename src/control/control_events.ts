import type { NodeConfig } from '../config/node_config.ts';
import type { RecoveryProgress } from './logs/recovery.ts';

/** Callbacks to the program that started the node. The last call is either `failed` or `stopped`. */
export interface ControlEvents {
  /** A node with seeds has begun to look for its cluster. After `end`, it neither forms nor joins one. */
  searching?(end: () => void): void;
  /** The listeners for other nodes are open. */
  reachable?(): void;
  /** All listeners are open, and so are all logs that need no recovery. */
  ready(info: NodeInfo): void;
  /**
   * Logs are being recovered after a crash. Each partition is served as soon as its log is recovered, so the node may
   * be ready before the recovery ends.
   */
  recovering(progress: RecoveryProgress): void;
  /** This node has made up the password of the first administrator. Nothing else has it, so the user must see it now. */
  administratorCreated?(password: string): void;
  /** The node cannot start, or ended by itself. `exitCode` is 1 if an administrator can fix the cause, 70 for a bug. */
  failed(message: string, exitCode: number): void;
  stopped(): void;
}

interface NodeInfo {
  /** The configuration with everything that the cluster has decided, such as the id of the node. */
  readonly config: NodeConfig;
  readonly clusterId: string;
  /** Whether this start created the cluster. */
  readonly isNewCluster: boolean;
  /** The port that each listener is bound to, in the order of the configuration. */
  readonly ports: readonly number[];
  /** Number of partitions that have a replica on this node. */
  readonly partitions: number;
  /** Where metrics and health are served, if they are. */
  readonly httpUrl?: string;
}

/** The cause is outside of the program, and an administrator can fix it. */
export const EXIT_CONFIGURATION = 1;
/** A bug in Millrace (EX_SOFTWARE of sysexits.h). */
export const EXIT_BUG = 70;
