import { assert } from '@flotilla/runtime';
import { hasParts, type PushdownSelection } from '@flotilla/txn-format';
import type { Chunk } from './chunk.ts';
import { type Column, withUnusualCells } from './column.ts';
import { type ColumnFilter, columnFilterOf, type UseColumn } from './column-filter.ts';
import { type ColumnSource, nameOfSource } from './column-source.ts';
import { type ColumnAdder, columnAdderOf } from './column-totals.ts';
import { fieldsInArrayOf } from './held-value.ts';

/** A chunk that is made again keeps the columns of earlier queries, up to this number. */
const maxKeptColumns = 16;

/** The condition and the totals of one request, for columns. */
export class ColumnQuery {
  /** The sources that the query needs, by their names. */
  readonly sources = new Map<string, ColumnSource>();
  readonly filter: ColumnFilter;
  /** `undefined` for a query that returns the matching pairs. */
  readonly add: ColumnAdder | undefined;
  /** How often the query looks at each field of a column, by the column's name. */
  readonly #looks = new Map<string, number>();
  /** The names of the fields by which the query groups. */
  readonly #grouped: readonly string[];

  constructor({ totals, where }: PushdownSelection) {
    const use: UseColumn = (source, comparisons = 1) => {
      const name = nameOfSource(source);
      this.sources.set(name, source);
      this.#looks.set(name, comparisons + (this.#looks.get(name) ?? 0));
      return (chunk) => columnOf(chunk, name);
    };
    this.filter = where === undefined ? (_chunk, slots) => slots : columnFilterOf(where, use);
    // Even a condition without a path fails for a value that cannot be decoded, which only a column of values tells.
    if (where !== undefined && this.sources.size === 0) use({ type: 'field', path: '' });
    this.add = totals && columnAdderOf(totals, use);
    this.#grouped = (totals?.spec.groupBy ?? []).flatMap(({ by, of }) =>
      by === 'value' && typeof of === 'string' ? nameOfSource({ type: 'field', path: of }) : [],
    );
  }

  /** How many of these rows, from the first on or in reverse from the last, take about so many looks at a field. At least one. */
  rowsWithin(mostLooks: number, chunk: Chunk, slots: Uint16Array, isReverse: boolean): number {
    const uses = Array.from(this.#looks, ([name, looks]) => ({ column: columnOf(chunk, name), looks }));
    const looksPerRow = uses.reduce((sum, { looks }) => sum + looks, 0) || 1;
    const withArrays = uses.filter(({ column }) => column.arrayFields > 0);
    if (withArrays.length === 0) return Math.ceil(mostLooks / looksPerRow);
    const looksInArrays = withArrays.reduce((sum, { column, looks }) => sum + looks * column.arrayFields, 0);
    if (looksPerRow * slots.length + looksInArrays <= mostLooks) return slots.length;
    let rows = 0;
    for (let left = mostLooks; left > 0 && rows < slots.length; rows += 1) {
      const slot = slots[isReverse ? slots.length - 1 - rows : rows] as number;
      left -= looksPerRow;
      for (const { column, looks } of withArrays)
        left -= looks * Math.max(0, fieldsInArrayOf(column.sizes[column.codes[slot] as number] as number) - 1);
    }
    return Math.max(1, rows);
  }

  isServedBy(chunk: Chunk): boolean {
    return this.sources.keys().every((name) => chunk.column(name) !== undefined);
  }

  /** The columns whose unusual cells send a row to the row path. Only a row tells which of its fields belong to an element that it is grouped by. */
  columnsIn(chunk: Chunk): Column[] {
    return Array.from(this.sources.keys(), (name) =>
      this.#grouped.includes(name) ? withUnusualCells(columnOf(chunk, name), hasParts) : columnOf(chunk, name),
    );
  }

  /** The sources for chunks that replace these. The query's own come first, so that the longest unused ones are the first to go. */
  sourcesBeside(replaced: readonly Chunk[]): ColumnSource[] {
    const sources = new Map(this.sources);
    for (const { names, sources: earlier } of new Set(replaced.map(({ reader }) => reader))) {
      for (const [at, name] of names.entries())
        if (sources.size < maxKeptColumns) sources.set(name, earlier[at] as ColumnSource);
    }
    return [...sources.values()];
  }
}

function columnOf(chunk: Chunk, name: string): Column {
  const column = chunk.column(name);
  assert(column !== undefined, 'a query runs only on chunks that have its columns');
  return column;
}
