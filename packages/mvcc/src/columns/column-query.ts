import { assert } from '@flotilla/runtime';
import { hasParts, type PushdownSelection } from '@flotilla/txn-format';
import type { Chunk } from './chunk.ts';
import { type Column, withUnusualCells } from './column.ts';
import { type ColumnFilter, columnFilterOf, type UseColumn } from './column-filter.ts';
import { type ColumnSource, nameOfSource } from './column-source.ts';
import { type ColumnAdder, columnAdderOf } from './column-totals.ts';

/** The cells that a query works on without a look at the clock. The slowest tests take half a microsecond for one. */
const cellsPerStep = 12_288;
/** A chunk that is made again keeps the columns of earlier queries, up to this number. */
const maxKeptColumns = 16;

/** The condition and the totals of one request, for columns. */
export class ColumnQuery {
  /** The sources that the query needs, by their names. */
  readonly sources = new Map<string, ColumnSource>();
  readonly filter: ColumnFilter;
  /** `undefined` for a query that returns the matching pairs. */
  readonly add: ColumnAdder | undefined;
  readonly rowsPerStep: number;
  /** The names of the fields by which the query groups. */
  readonly #grouped: readonly string[];

  constructor({ totals, where }: PushdownSelection) {
    let uses = 0;
    const use: UseColumn = (source) => {
      const name = nameOfSource(source);
      this.sources.set(name, source);
      uses += 1;
      return (chunk) => columnOf(chunk, name);
    };
    this.filter = where === undefined ? (_chunk, slots) => slots : columnFilterOf(where, use);
    // Even a condition without a path fails for a value that cannot be decoded, which only a column of values tells.
    if (where !== undefined && uses === 0) use({ type: 'field', path: '' });
    this.add = totals && columnAdderOf(totals, use);
    this.#grouped = (totals?.spec.groupBy ?? []).flatMap(({ by, of }) =>
      by === 'value' && typeof of === 'string' ? nameOfSource({ type: 'field', path: of }) : [],
    );
    this.rowsPerStep = Math.ceil(cellsPerStep / Math.max(1, uses));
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
