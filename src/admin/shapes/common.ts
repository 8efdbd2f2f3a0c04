import * as v from 'valibot';

export const wholeNumber = (min: number, max: number) =>
  v.pipe(v.number(), v.integer(), v.minValue(min), v.maxValue(max));
/** The number of a partition, or the id of a node. */
export const index = wholeNumber(0, 2 ** 31 - 1);
/** Milliseconds since 1970, up to the year 2286. A time in microseconds would be later than all records, and select them all. */
export const moment = wholeNumber(0, 10 ** 13 - 1);
/** An offset, or the timestamp of a record. */
export const position = wholeNumber(0, Number.MAX_SAFE_INTEGER);
/** Null while it is not known. */
export const figure = v.nullable(v.number());

/** A node whose part an answer lacks. */
export const missingNode = v.object({ nodeId: v.number(), why: v.string() });
export type MissingNode = v.InferOutput<typeof missingNode>;

/** One page of a list. `total` counts the items of all pages that pass the filter. */
export interface Page<Item> {
  items: Item[];
  total: number;
  missing: MissingNode[];
}

export const pageOf = <Item>(item: v.GenericSchema<unknown, Item>) =>
  v.object({ items: v.array(item), total: v.number(), missing: v.array(missingNode) });

/** A leader epoch, or -1 for none. */
export const epoch = wholeNumber(-1, 2 ** 31 - 1);
