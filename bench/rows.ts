/** The rows that `npm run bench` measures. `fullRows` adds every combination of their parameters (`--full`). */

export type Compression = 'none' | 'lz4' | 'zstd';

/**
 * `produce` writes batches to partitions. `catch-up` fetches existing records. `tail` has a consumer at the end of each
 * partition, which receives one batch at a time. `both` uses half of the connections to produce and half to catch up.
 * `paced` sends messages at a fixed rate, without waiting for responses, to consumers at the end of the log. Its
 * latency counts from the time when a message was due.
 */
export type Workload = 'produce' | 'catch-up' | 'tail' | 'both' | 'paced';

export interface LoadRow {
  readonly kind: 'load';
  readonly name: string;
  readonly title: string;
  /** Main unit of the results. For a paced load, a request is a message. */
  readonly unit: 'requests' | 'bytes';
  readonly workload: Workload;
  readonly connections: number;
  readonly inFlight: number;
  readonly partitions: number;
  /** Number of partitions to which each connection writes, if it is less than `inFlight`. */
  readonly partitionsEach?: number | undefined;
  readonly acks: number;
  readonly batchBytes: number;
  readonly recordBytes: number;
  readonly compression: Compression;
  readonly fetchBytes: number;
  /** Bytes written to each partition before a run that fetches them. */
  readonly partitionBytes: number;
  /** Messages per second, for a paced load. */
  readonly rate: number;
  /** True if the rate of a paced load is half of what the slowest broker of the run can take. Then `rate` is 0. */
  readonly atHalfSpeed: boolean;
  /**
   * True if the row compares brokers with each of `SHARD_COUNTS` shards, instead of using the same broker as other
   * rows.
   */
  readonly acrossShards: boolean;
}

/** A row that measures a state of the broker, such as its memory at rest, instead of a load. */
export interface StateRow {
  readonly kind: 'state';
  readonly name: string;
  readonly title: string;
  readonly state:
    | 'idle-connections'
    | 'partitions'
    | 'start'
    | 'rest'
    | 'loaded'
    | 'group-join'
    | 'heartbeats'
    | 'offset-commits'
    | 'idle-groups'
    | 'assigned-groups'
    | 'compaction'
    | 'retention'
    | 'quorum'
    | 'replication'
    | 'transactions'
    | 'queues'
    | 'secured'
    | 'commands'
    | 'replicas'
    | 'topics'
    | 'elsewhere'
    | 'observed'
    | 'console'
    | 'growth';
  /**
   * Number of connections, topics, partitions, members, groups, offsets, segments, records or megabytes; of partitions per commit for
   * `offset-commits`; of shards for `loaded`; of producers for `transactions`; of consumers for `queues`;
   * of ACLs for `secured`.
   */
  readonly count: number;
  readonly repetitions: number;
  /** The shards of this broker, whatever the options say. */
  readonly shards?: number;
  /** Settings that this broker needs for the row, as `key=value`. */
  readonly settings?: readonly string[];
}

/** Numbers of shards that are compared with each other. */
export const SHARD_COUNTS = [1, 2, 4];

export type BenchRow = LoadRow | StateRow;

const base: LoadRow = {
  kind: 'load',
  name: '',
  title: '',
  unit: 'bytes',
  workload: 'produce',
  connections: 4,
  // Default of the clients in most languages.
  inFlight: 5,
  partitions: 16,
  acks: -1,
  batchBytes: 16_384,
  recordBytes: 100,
  compression: 'none',
  fetchBytes: 0,
  partitionBytes: 0,
  rate: 0,
  atHalfSpeed: false,
  acrossShards: false,
};

const kib16 = { batchBytes: 16_384, recordBytes: 100, unit: 'requests' } as const;
const kib64 = { batchBytes: 65_536, recordBytes: 1024 } as const;
const mib1 = { batchBytes: 1 << 20, recordBytes: 1024 } as const;
const single = { batchBytes: 200, recordBytes: 200, unit: 'requests' } as const;
const catchUp = { ...kib16, workload: 'catch-up', partitions: 4, partitionBytes: 64 << 20 } as const;

/** The broker moves such connections to the shards that own their partitions. */
const ownPartitions = { connections: 8, partitions: 8, partitionsEach: 1, acrossShards: true } as const;

export const single200: LoadRow = {
  ...base,
  ...single,
  name: 'produce-200B',
  title: 'produce, one record of 200 B per request',
};
const fetch16: LoadRow = {
  ...base,
  ...catchUp,
  name: 'fetch-16KiB',
  title: 'fetch existing records, 16 KiB per request',
  inFlight: 5,
  fetchBytes: 16_384,
};
const produce16: LoadRow = {
  ...base,
  ...kib16,
  name: 'produce-16KiB',
  title: 'produce, records of 100 B in batches of 16 KiB, 16 partitions',
};
const produceMib: LoadRow = {
  ...base,
  ...mib1,
  name: 'produce-1MiB',
  title: 'produce, records of 1 KiB in batches of 1 MiB',
};

const fetchMib: LoadRow = {
  ...base,
  ...catchUp,
  name: 'fetch-1MiB',
  title: 'fetch existing records, 1 MiB per request',
  unit: 'bytes',
  inFlight: 1,
  fetchBytes: 1 << 20,
};

/** The loads of the row `secured`. */
export const securedRows: readonly LoadRow[] = [
  { ...single200, title: 'produce one record' },
  { ...produce16, title: 'produce 16 KiB' },
  { ...produceMib, title: 'produce 1 MiB' },
  // A batch with one record of 200 B has 270 B.
  { ...fetch16, ...single, name: 'fetch-200B', title: 'fetch one record', fetchBytes: 270, partitionBytes: 256 << 10 },
  { ...fetch16, title: 'fetch 16 KiB', partitionBytes: 16 << 20 },
  { ...fetchMib, title: 'fetch 1 MiB', partitionBytes: 16 << 20 },
];

/** The messages of the clients whose latency the row `secured` measures beside new connections. */
export const bystanderRow: LoadRow = {
  ...base,
  name: 'bystanders',
  connections: 1,
  inFlight: 1,
  partitions: 2,
  batchBytes: 1024,
  recordBytes: 1024,
  rate: 1000,
};

/** Its latency shows every stall of the broker. Some state rows use it too. */
export const pacedRow: LoadRow = {
  ...base,
  name: 'latency',
  title: '2 000 messages of 1 KiB per second, time from producer to consumer',
  unit: 'requests',
  workload: 'paced',
  connections: 2,
  inFlight: 1,
  partitions: 2,
  batchBytes: 1024,
  recordBytes: 1024,
  rate: 2000,
};

/** Latency of a broker that has work to do, but not too much. */
function atHalfSpeed(name: string, title: string, shape: Partial<LoadRow>): LoadRow {
  const paced = { workload: 'paced', connections: 2, inFlight: 1, partitions: 2, atHalfSpeed: true } as const;
  return { ...base, ...shape, ...paced, name: `half-${name}`, title: `half of the highest speed, ${title}` };
}

const loadRows: readonly LoadRow[] = [
  single200,
  produce16,
  {
    ...produce16,
    name: 'produce-16KiB-1p',
    title: 'produce, records of 100 B in batches of 16 KiB, 1 partition',
    partitions: 1,
  },
  { ...base, ...kib64, name: 'produce-64KiB', title: 'produce, records of 1 KiB in batches of 64 KiB' },
  { ...base, ...kib64, name: 'produce-64KiB-acks1', title: 'produce, 1 KiB in 64 KiB, acks=1', acks: 1 },
  { ...base, ...kib64, name: 'produce-64KiB-1c', title: 'produce, 1 KiB in 64 KiB, 1 connection', connections: 1 },
  { ...base, ...kib64, name: 'produce-64KiB-64c', title: 'produce, 1 KiB in 64 KiB, 64 connections', connections: 64 },
  produceMib,
  {
    ...base,
    ...kib64,
    name: 'produce-64KiB-lz4',
    title: 'produce, records of 1 KiB in lz4 batches of 64 KiB (sizes before compression)',
    compression: 'lz4',
  },
  {
    ...base,
    ...kib64,
    name: 'produce-64KiB-zstd',
    title: 'produce, records of 1 KiB in zstd batches of 64 KiB (sizes before compression)',
    compression: 'zstd',
  },
  fetch16,
  fetchMib,
  {
    ...base,
    ...kib16,
    name: 'tail-16KiB',
    title: 'produce batches of 16 KiB and fetch each at once',
    workload: 'tail',
    inFlight: 1,
    partitions: 4,
  },
  {
    ...base,
    ...mib1,
    name: 'tail-1MiB',
    title: 'produce batches of 1 MiB and fetch each at once',
    workload: 'tail',
    inFlight: 1,
    partitions: 4,
  },
  {
    ...base,
    name: 'produce-and-fetch',
    title: 'produce batches of 16 KiB over 4 connections, and fetch 1 MiB per request over 4 others',
    workload: 'both',
    connections: 8,
    partitions: 4,
    partitionBytes: 16 << 20,
    fetchBytes: 1 << 20,
  },
  pacedRow,
  atHalfSpeed('200B', 'single records of 200 B', single),
  atHalfSpeed('16KiB', 'records of 100 B in batches of 16 KiB', kib16),
  atHalfSpeed('64KiB', 'records of 1 KiB in batches of 64 KiB', kib64),
  atHalfSpeed('1MiB', 'records of 1 KiB in batches of 1 MiB', mib1),
  atHalfSpeed('64KiB-lz4', 'records of 1 KiB in lz4 batches of 64 KiB', { ...kib64, compression: 'lz4' }),
  atHalfSpeed('64KiB-zstd', 'records of 1 KiB in zstd batches of 64 KiB', { ...kib64, compression: 'zstd' }),
  {
    ...single200,
    name: 'shards-200B',
    title: 'produce single records over 64 connections, with 1, 2 and 4 shards',
    connections: 64,
    acrossShards: true,
  },
  {
    ...base,
    ...kib64,
    name: 'shards-64KiB',
    title: 'produce batches of 64 KiB over 64 connections, with 1, 2 and 4 shards',
    connections: 64,
    acrossShards: true,
  },
  {
    ...single200,
    ...ownPartitions,
    name: 'shards-own-200B',
    title: 'produce single records over 8 connections, each to a partition of its own, with 1, 2 and 4 shards',
  },
  {
    ...produce16,
    ...ownPartitions,
    name: 'shards-own-16KiB',
    title: 'produce batches of 16 KiB over 8 connections, each to a partition of its own, with 1, 2 and 4 shards',
  },
];

const stateRows: readonly StateRow[] = [
  {
    kind: 'state',
    name: 'start',
    title: 'start of the built package with existing data, until it answers Metadata',
    state: 'start',
    count: 0,
    repetitions: 5,
  },
  { kind: 'state', name: 'rest', title: 'an idle broker', state: 'rest', count: 0, repetitions: 2 },
  {
    kind: 'state',
    name: 'idle-5000',
    title: '1 000 and 5 000 idle connections',
    state: 'idle-connections',
    count: 5000,
    repetitions: 2,
  },
  {
    kind: 'state',
    name: 'partitions-5000',
    title: 'a topic with 5 000 partitions: create it, write to each partition once, restart the broker',
    state: 'partitions',
    count: 5000,
    repetitions: 1,
  },
  {
    kind: 'state',
    name: 'partitions-20000',
    title: 'the same with 20 000 partitions, or as many as the limit of open files allows',
    state: 'partitions',
    count: 20_000,
    repetitions: 1,
    settings: ['millrace.partitions.max=32768'],
  },
  {
    kind: 'state',
    name: 'commands',
    title: 'millrace produce and consume with 2 000 000 lines of 100 B, beside kcat; millrace topic list',
    state: 'commands',
    count: 2_000_000,
    repetitions: 3,
  },
  {
    kind: 'state',
    name: 'group-join',
    title: '100 members join a group at once and share 1 000 partitions',
    state: 'group-join',
    count: 100,
    repetitions: 3,
  },
  {
    kind: 'state',
    name: 'group-heartbeats',
    title: '10 000 members in 100 groups send a heartbeat every 3 s',
    state: 'heartbeats',
    count: 10_000,
    repetitions: 1,
  },
  {
    kind: 'state',
    name: 'group-commits',
    title: '16 members commit the offset of one partition, again and again',
    state: 'offset-commits',
    count: 1,
    repetitions: 2,
  },
  {
    kind: 'state',
    name: 'groups-10000',
    title: '10 000 groups without members that have 10 offsets each, and a restart with 1 000 000 offsets',
    state: 'idle-groups',
    count: 10_000,
    repetitions: 1,
  },
  {
    kind: 'state',
    name: 'group-assigned',
    title: 'group.protocol=consumer: heartbeats of 10 000 members, and 1 000 members that share 10 000 partitions',
    state: 'assigned-groups',
    shards: 1,
    count: 10_000,
    repetitions: 1,
  },
  {
    kind: 'state',
    name: 'retention',
    title: '2 000 messages of 1 KiB per second, while 1 000 segments are removed, and beside 100 new ones per second',
    state: 'retention',
    count: 1000,
    repetitions: 3,
  },
  {
    kind: 'state',
    name: 'compaction',
    title: 'compaction of 400 MB, alone and beside 2 000 messages of 1 KiB per second',
    state: 'compaction',
    count: 400,
    repetitions: 3,
  },
  {
    kind: 'state',
    name: 'quorum',
    title: 'three controllers that agree on changes of a setting, until one is killed',
    state: 'quorum',
    count: 3,
    repetitions: 3,
  },
  {
    kind: 'state',
    name: 'replication',
    title: 'three brokers with a replica of each record each, until the leader is killed',
    state: 'replication',
    count: 3,
    repetitions: 1,
  },
  {
    kind: 'state',
    name: 'transactions',
    title: '64 producers whose transactions write 100 B to 1 or to 100 partitions, on one broker and on three',
    state: 'transactions',
    count: 64,
    repetitions: 1,
  },
  {
    kind: 'state',
    name: 'secured',
    title: 'produce and fetch over TLS with SCRAM and 10 000 ACLs, and latency beside new connections',
    state: 'secured',
    count: 10_000,
    repetitions: 1,
  },
  {
    kind: 'state',
    name: 'replicas-10000',
    title: 'three brokers with replicas of 1 000 and of 10 000 partitions, which one broker leads until it is killed',
    state: 'replicas',
    count: 10_000,
    repetitions: 1,
  },
  {
    kind: 'state',
    name: 'topics-1000',
    title: 'three brokers on which 10 clients create 1 000 topics with 10 partitions and 3 replicas each',
    state: 'topics',
    count: 1000,
    repetitions: 1,
  },
  {
    kind: 'state',
    name: 'cluster-100000',
    title: 'clusters with 30 000 and with 100 000 partitions, of which a broker that is restarted hosts 10 000',
    state: 'elsewhere',
    count: 100_000,
    repetitions: 1,
  },
  {
    kind: 'state',
    name: 'observed',
    title: 'the HTTP side: its memory, produce beside scrapes, and a scrape of 10 000 partitions and 1 000 groups',
    state: 'observed',
    count: 10_000,
    repetitions: 1,
  },
  {
    kind: 'state',
    name: 'console',
    title: 'the responses of the JSON API with 10 000 topics and 10 000 groups',
    state: 'console',
    count: 10_000,
    repetitions: 1,
  },
  {
    kind: 'state',
    name: 'growth',
    title: 'CPU time for each topic, partition, connection, group and member, when there are ten times as many',
    state: 'growth',
    count: 10,
    repetitions: 1,
  },
  {
    kind: 'state',
    name: 'memory',
    title: 'memory after half a second of every load, with 2 shards',
    state: 'loaded',
    count: 2,
    repetitions: 1,
  },
];

const queuesRow: StateRow = {
  kind: 'state',
  name: 'queues',
  title: 'a share group of 1, 16 or 200 consumers accepts records of 100 B from one partition, by batch or one by one',
  state: 'queues',
  count: 200,
  repetitions: 1,
};

export const benchRows: readonly BenchRow[] = [...loadRows, ...stateRows];

/** Rows of `--quick`: small and large requests, produce and fetch. */
export const quickRows: readonly LoadRow[] = [single200, produce16, fetch16, produceMib];

/** Returns the usual rows and every combination of their parameters. */
export function fullRows(): readonly BenchRow[] {
  const rows: BenchRow[] = [...benchRows, queuesRow];
  const shapes = [
    ['200B', single],
    ['16KiB', kib16],
    ['64KiB', kib64],
    ['1MiB', mib1],
  ] as const;
  for (const [size, shape] of shapes) {
    for (const partitions of [1, 16]) {
      for (const connections of [1, 4, 64]) {
        for (const acks of [1, -1]) {
          for (const compression of ['none', 'lz4', 'zstd'] as const) {
            const name = `all-produce-${size}-${partitions}p-${connections}c-acks${acks}-${compression}`;
            rows.push({ ...base, ...shape, name, title: '', partitions, connections, acks, compression });
          }
        }
      }
    }
  }
  for (const [size, fetchBytes] of [
    ['16KiB', 16_384],
    ['1MiB', 1 << 20],
  ] as const) {
    for (const partitions of [1, 16]) {
      for (const connections of [1, 4, 64]) {
        const name = `${size}-${partitions}p-${connections}c`;
        const inFlight = fetchBytes > 65_536 ? 1 : 5;
        // A quarter of a GiB in total, so that all of it stays in the page cache.
        const fetch = {
          ...catchUp,
          partitions,
          connections,
          fetchBytes,
          inFlight,
          partitionBytes: (256 << 20) / partitions,
        };
        rows.push({ ...base, ...fetch, name: `all-fetch-${name}`, title: '' });
        const shape = fetchBytes > 65_536 ? mib1 : kib16;
        const tail = { ...shape, workload: 'tail', partitions, connections, inFlight: 1 } as const;
        // Each consumer counts the records of its partition, so only one producer may write there.
        if (connections <= partitions) rows.push({ ...base, ...tail, name: `all-tail-${name}`, title: '' });
      }
    }
  }
  return rows;
}
