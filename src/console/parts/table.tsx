/** Tables. A page of a list has at most 50 rows, however large the cluster is. */
import type { ComponentChildren as Children, VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';

import type { Page } from '../../admin/shapes/common.ts';
import { linkWith, type Parameters, refine, usePlace } from '../state/place.ts';
import { useQuery, useSettled } from '../state/query.ts';
import { Empty, Notice, Warnings } from './layout.tsx';
import { Loaded } from './loaded.tsx';
import { count } from './text.tsx';

const PAGE_ROWS = 50;
const EXCERPT_ROWS = 500;

export interface Column<Row> {
  /** Empty for a column of buttons. */
  readonly title: string;
  readonly cell: (row: Row) => Children;
  /** The field to sort by. */
  readonly sort?: string;
  /** Figures are aligned to the right, and sorted with the largest first. */
  readonly isFigure?: boolean;
  /** Whether a phone leaves the column out. The view of the row has its figures. */
  readonly isMinor?: boolean;
  /** Whether the names in its cells take more lines when the table would not fit otherwise. */
  readonly wraps?: boolean;
}

/** Makes the column of a numeric field, by which a list can be sorted. */
export function figure<Field extends string>(
  title: string,
  field: Field,
  format = count,
): Column<{ readonly [Name in Field]?: number | null | undefined }> {
  return { title, sort: field, isFigure: true, cell: (row) => format(row[field]) };
}

interface Common<Row> {
  /** A plural, such as `topics`. */
  readonly label: string;
  readonly columns: readonly Column<Row>[];
}

export function Table<Row>(props: Common<Row> & { rows: readonly Row[]; isSortable?: boolean }): VNode {
  const { label, columns, rows, isSortable } = props;
  return (
    <div class="table" role="group" aria-label={label} tabIndex={0}>
      <table>
        <thead>
          <tr>
            {columns.map((column) => (
              <Heading {...column} sort={isSortable ? column.sort : undefined} />
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr>
              {columns.map((column) => (
                <td class={classOf(column)}>{column.cell(row)}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** The result of a dry run. */
export function Excerpt<Row>({ rows, ...props }: Common<Row> & { rows: readonly Row[] }): VNode {
  if (rows.length === 0) return <Notice tone="good">No {props.label} are needed.</Notice>;
  return (
    <div class="field">
      <small role="status">
        Preview of the change
        {rows.length > EXCERPT_ROWS && ` (the first ${EXCERPT_ROWS} of ${count(rows.length)} ${props.label})`}:
      </small>
      <Table {...props} rows={rows.slice(0, EXCERPT_ROWS)} />
    </div>
  );
}

function classOf({ title, isFigure, isMinor, wraps }: Column<never>): string {
  return `${isFigure || !title ? 'figure' : ''} ${title ? '' : 'buttons'} ${isMinor ? 'minor' : ''} ${wraps ? 'wraps' : ''}`;
}

function Heading(column: Column<never>): VNode {
  const { title, sort, isFigure } = column;
  const { parameters } = usePlace();
  const isSorted = sort !== undefined && sort === parameters.sort;
  const isDescending = parameters.order === 'desc';
  const order = (isSorted ? !isDescending : isFigure) ? 'desc' : 'asc';
  const direction = isDescending ? 'descending' : 'ascending';
  return (
    <th class={classOf(column)} aria-sort={isSorted ? direction : undefined}>
      {sort ? (
        <a href={linkWith({ sort, order, page: undefined })}>{title}</a>
      ) : (
        title || <span class="unseen">Actions</span>
      )}
    </th>
  );
}

interface ListProps<Row> extends Common<Row> {
  /** Shown if there are no rows, even without a filter. */
  readonly empty?: VNode;
  /** Controls beside the filter. */
  readonly tools?: Children;
}

interface RemoteListProps<Row, Data> extends ListProps<Row> {
  readonly path: string;
  readonly parameters?: Parameters;
  readonly pauseMs?: number;
  /** Says what the response leaves out, apart from the parts of missing nodes. */
  readonly gapsOf?: (data: Data) => string[];
  /** Replaces `empty` while a node is missing or the response has a gap, because rows may be missing too. */
  readonly emptyIfIncomplete?: VNode;
}

/** A list that the API filters, sorts and pages. */
export function List<Row, Data extends Page<Row> = Page<Row>>(props: RemoteListProps<Row, Data>): VNode {
  const { empty, emptyIfIncomplete = empty, gapsOf } = props;
  const { filter, sort, order, offset } = useChoice();
  const query = useQuery<Data>(
    props.path,
    { ...props.parameters, filter, sort, order, offset, limit: PAGE_ROWS },
    { pauseMs: props.pauseMs },
  );
  return (
    <>
      <Toolbar {...props} />
      <Loaded query={query}>
        {(data) => {
          const gaps = gapsOf?.(data) ?? [];
          const isComplete = data.missing.length === 0 && gaps.length === 0;
          return (
            <>
              <Warnings of={gaps} />
              <Rows {...props} rows={data.items} total={data.total} empty={isComplete ? empty : emptyIfIncomplete} />
            </>
          );
        }}
      </Loaded>
    </>
  );
}

/** A list whose rows are all at hand. It has a filter if `textOf` says what that looks at. */
export function LocalList<Row>(props: ListProps<Row> & { rows: readonly Row[]; textOf?: (row: Row) => string }): VNode {
  const { filter = '', sort, order, offset } = useChoice();
  const rows = props.rows.filter((row) => props.textOf?.(row).toLowerCase().includes(filter.toLowerCase()) ?? true);
  if (sort !== undefined) {
    const keyOf = (row: Row): string | number => (row as Record<string, string | number | null>)[sort] ?? -Infinity;
    rows.sort((a, b) => (order === 'desc' ? -1 : 1) * (Number(keyOf(a) > keyOf(b)) - Number(keyOf(a) < keyOf(b))));
  }
  return (
    <>
      {props.textOf && <Toolbar {...props} />}
      <Rows {...props} rows={rows.slice(offset, offset + PAGE_ROWS)} total={rows.length} />
    </>
  );
}

function useChoice(): { filter?: string; sort?: string; order?: string; page: number; offset: number } {
  const { filter, sort, order, page: given = '' } = usePlace().parameters;
  const page = /^[1-9]\d{0,6}$/.test(given) ? Number(given) : 1;
  return { filter: filter?.trim(), sort, order, page, offset: (page - 1) * PAGE_ROWS };
}

function Toolbar({ label, tools }: { label: string; tools?: Children }): VNode {
  const { filter = '' } = usePlace().parameters;
  const [typed, setTyped] = useState(filter);
  const settled = useSettled(typed);
  useEffect(() => {
    if (settled !== filter) refine({ filter: settled || undefined });
  }, [settled]);
  useEffect(() => {
    if (settled !== filter) setTyped(filter);
  }, [filter]);
  const purpose = `Filter ${label}`;
  return (
    <div class="row toolbar">
      <input
        type="search"
        aria-label={purpose}
        placeholder={purpose}
        value={typed}
        onInput={(event) => setTyped(event.currentTarget.value)}
      />
      {tools}
    </div>
  );
}

function Rows<Row>(props: ListProps<Row> & { rows: readonly Row[]; total: number }): VNode {
  const { label, rows, total, empty } = props;
  const { filter, page, offset } = useChoice();
  if (total === 0 && !filter && empty) return empty;
  if (rows.length === 0) {
    return (
      <Empty title={`No ${label} ${total === 0 ? 'match' : 'on this page'}`}>
        <a href={linkWith({ filter: undefined, page: undefined })}>Show all {label}</a>
      </Empty>
    );
  }
  const last = Math.ceil(total / PAGE_ROWS);
  const steps = Object.entries({
    First: 1,
    Previous: Math.max(1, page - 1),
    Next: Math.min(last, page + 1),
    Last: last,
  });
  return (
    <>
      <Table {...props} isSortable />
      {last > 1 && (
        <nav class="row pager" aria-label="Pages">
          <span>
            {count(offset + 1)}–{count(offset + rows.length)} of {count(total)} {label}
          </span>
          {steps.map(([title, to]) => (
            <a class="button" href={linkWith({ page: to })} aria-disabled={to === page}>
              {title}
            </a>
          ))}
        </nav>
      )}
    </>
  );
}
