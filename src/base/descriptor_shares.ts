/** How many of the process's file descriptors the logs of a node may keep open. Infinity if the limit is unknown. */
export interface DescriptorShares {
  /** Descriptors for writing and reading logs. The others are for connections and for the node's own files. */
  readonly filesMax: number;
  /** Logs that may be open. Each keeps one descriptor. The rest of `filesMax` is for reading. */
  readonly logsMax: number;
  /** The same for logs that a start finds on disk. They have been served before, so they may crowd the connections. */
  readonly storedLogsMax: number;
}

/** Divides the limit of open files, so that no number of partitions keeps clients from connecting. */
export function descriptorShares(descriptorsMax: number, shards: number): DescriptorShares {
  if (descriptorsMax === Infinity) return { filesMax: Infinity, logsMax: Infinity, storedLogsMax: Infinity };
  const quarter = Math.ceil(descriptorsMax / 4);
  const filesMax = Math.max(quarter, descriptorsMax - Math.min(quarter, KEPT_MAX) - shards * KEPT_FOR_SHARD);
  const logsMax = filesMax - Math.min(Math.floor(filesMax / 8), KEPT_FOR_READING_MAX);
  const crowded = Math.floor(descriptorsForConnections(descriptorsMax)) - shards * KEPT_FOR_SHARD - KEPT_MIN;
  return { filesMax, logsMax, storedLogsMax: Math.max(logsMax, crowded) };
}

/** Returns how many descriptors may be in use before new connections are closed. Logs need the rest for new segments. */
export function descriptorsForConnections(descriptorsMax: number): number {
  return descriptorsMax - Math.min(descriptorsMax / 8, KEPT_FOR_SEGMENTS_MAX);
}

/**
 * Returns how many descriptors may be in use before partitions can open no more files. Their clients retry, whereas the node
 * cannot do without its metadata, or without the code that it loads late.
 */
export function descriptorsForPartitions(descriptorsMax: number): number {
  return descriptorsMax - Math.min(descriptorsMax / 32, KEPT_MIN);
}

/** Returns how many connections the HTTP side may have. They can come on top of the others, and so out of the logs' rest. */
export function descriptorsForHttp(descriptorsMax: number): number {
  return Math.max(2, Math.floor(descriptorsMax / 32));
}

/** Returns how many descriptors may be in use before the API opens no more connections. It still works on a crowded node. */
export function descriptorsForApi(descriptorsMax: number): number {
  return descriptorsMax - Math.min(descriptorsMax / 8, KEPT_FOR_SEGMENTS_MAX) / 2;
}

const KEPT_MAX = 2048;
/** Enough for the node's own files and a few clients. */
const KEPT_MIN = 64;
const KEPT_FOR_SEGMENTS_MAX = 1024;
/** A shard has an event loop, listeners, connections to other brokers, and files that it syncs. */
const KEPT_FOR_SHARD = 16;
const KEPT_FOR_READING_MAX = 1024;
