// What a column holds of each entry. A source does not depend on the arguments of a query, so other arguments find the same columns.
import { isIndexKey } from '@flotilla/region';
import {
  comparedContent,
  contentStartOf,
  type Grouping,
  groupReaderOf,
  hasOrdinaryYear,
  RowWorkError,
  rowFieldsReaderOf,
  timeOfField,
  valueReaders,
} from '@flotilla/txn-format';
import { unusual } from './column.ts';
import { elementCellReaderOf, type Reading } from './element-cells.ts';

/** Plain data, so that a worker can be given one. */
export type ColumnSource =
  /** What a path reaches. A `time` has a Date wherever that compares with times as the field does, which spares each query the parsing. */
  | { readonly type: 'field' | 'time'; readonly path: string }
  /** The fields that a `has` or a `record` reads in the elements at a path. */
  | ({ readonly type: 'elements' } & Reading)
  /** The group of an entry, such as its day. */
  | { readonly type: 'group'; readonly grouping: Grouping };

type CellReader = (key: Uint8Array, value: unknown) => unknown;

/** All chunks share the reader of a grouping, which remembers the offsets of its zone. */
const groupReaders = new Map<string, CellReader>();
const maxGroupReaders = 16;

/** A text that only equal sources share. */
export function nameOfSource(source: ColumnSource): string {
  if (source.type === 'elements') return JSON.stringify(source);
  return source.type === 'group' ? JSON.stringify(source.grouping) : `${source.type} ${source.path}`;
}

/** Gives the cells of an entry for some sources, and decodes the entry once for all of them. */
export class RowReader {
  readonly sources: readonly ColumnSource[];
  readonly names: readonly string[];
  /** Whether a cell needs more of an entry than its key. */
  readonly needsValues: boolean;
  readonly #readers: readonly CellReader[];
  readonly #narrower = new Map<string, RowReader>();
  #rowFieldsOf: ((rowKey: Uint8Array) => unknown[]) | undefined;

  constructor(sources: readonly ColumnSource[]) {
    this.sources = sources;
    this.names = sources.map(nameOfSource);
    this.#readers = sources.map(cellReaderOf);
    this.needsValues = sources.some((source) => source.type !== 'group' || typeof source.grouping.of === 'string');
  }

  /** The reader of all other sources, which the chunks of this reader share. */
  without(name: string): RowReader {
    const at = this.names.indexOf(name);
    return this.#narrower.getOrInsertComputed(name, () => new RowReader(this.sources.toSpliced(at, 1)));
  }

  cellsOf(key: Uint8Array, stored: Uint8Array): unknown[] {
    const value = this.needsValues ? this.#valueOf(key, stored) : null;
    // A value that cannot be decoded meets no condition, not even a negated one.
    return this.#readers.map((read) => (value === undefined ? unusual : read(key, value)));
  }

  /** The value of an index's row is the list of its fields. One that the row does not tell is a symbol, and so an unusual cell. */
  #valueOf(key: Uint8Array, stored: Uint8Array): unknown {
    if (!isIndexKey(key)) return decodedOrLeft(stored);
    this.#rowFieldsOf ??= rowFieldsReaderOf(this.sources.flatMap((source) => ('path' in source ? source.path : [])));
    return this.#rowFieldsOf(key);
  }
}

/** A value that fails to decode is left to the row path, where it fails only the queries whose range holds it. */
function decodedOrLeft(stored: Uint8Array): unknown {
  try {
    return comparedContent(stored, contentStartOf(stored));
  } catch (error) {
    if (!(error instanceof RowWorkError)) throw error;
    return undefined;
  }
}

function cellReaderOf(source: ColumnSource): CellReader {
  if (source.type === 'group') {
    if (groupReaders.size >= maxGroupReaders) groupReaders.clear();
    return groupReaders.getOrInsertComputed(nameOfSource(source), () => groupCellReaderOf(source.grouping));
  }
  const read = source.type === 'elements' ? elementCellReaderOf(source) : valueReaders(source.path);
  return source.type !== 'time' ? (_key, value) => read(value) : (_key, value) => asDate(read(value));
}

/** A chunk has cells for all its rows, and only a query that selects a row may fail on it. */
function groupCellReaderOf(grouping: Grouping): CellReader {
  const groupOf = groupReaderOf(grouping);
  return (key, value) => {
    try {
      const group = groupOf(key, value);
      return group === undefined ? unusual : group;
    } catch (error) {
      if (error instanceof RowWorkError) return unusual;
      throw error;
    }
  };
}

function asDate(found: unknown): unknown {
  const time = timeOfField(found);
  const fitsDate = time !== undefined && time.nanos === 0 && hasOrdinaryYear(time.ms);
  return fitsDate ? new Date(time.ms) : found;
}
