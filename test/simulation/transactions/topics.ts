export interface Partition {
  readonly topic: string;
  readonly index: number;
}

/** Keeps all its records. Copiers read it. */
export const INPUT = 'input';
/** Is compacted. */
export const TABLE = 'table';
/** Loses its oldest segments to retention. */
export const RECENT = 'recent';
/** Is deleted and created again. */
export const SCRATCH = 'scratch';
/** Has unclean elections, and so no single committed log. */
export const UNCLEAN = 'unclean';

export const INPUTS: readonly Partition[] = [0, 1].map((index) => ({ topic: INPUT, index }));
export const PARTITIONS: readonly Partition[] = [
  ...INPUTS,
  ...[TABLE, RECENT, SCRATCH].map((topic) => ({ topic, index: 0 })),
];

export const nameOf = ({ topic, index }: Partition): string => `${topic}-${index}`;
