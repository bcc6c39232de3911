import type { BytePair, PairReader } from '@flotilla/txn-client';
import {
  type Condition,
  type RowCondition,
  type RowSelection,
  RowWorkError,
  rowConditionOf,
} from '@flotilla/txn-format';
import { selectedPairs } from '../rows/selected-reads.ts';
import type { Selector } from '../rows/where.ts';
import { type EntryDecoder, entryGivenBy, type FoundEntry } from './found-entry.ts';
import type { FoundRow } from './row-pages.ts';

/** Gets from the rows of one lookup to their entries. The entry of a row that fails the lookup's condition is not read. */
export class RowReading {
  /** The part of the condition that the rows decide, as the stores take it. */
  readonly where: Condition | undefined;
  /** Whether nothing of the condition is left to ask of the entry of a certain row. */
  readonly isDecidedByRows: boolean;
  readonly #reader: PairReader;
  readonly #selection: RowSelection;
  readonly #shape: EntryDecoder;
  readonly #selector: Selector | undefined;
  readonly #condition: RowCondition | undefined;

  constructor(reader: PairReader, selection: RowSelection, shape: EntryDecoder, selector?: Selector) {
    this.#reader = reader;
    this.#selection = selection;
    this.#shape = shape;
    this.#selector = selector;
    this.#condition = selector?.condition && rowConditionOf(selection.rows, selector.condition);
    this.where = this.#condition?.where;
    this.isDecidedByRows = selector === undefined || this.#condition?.isWhole === true;
  }

  /** A certain row stands for an entry that meets `where`. A doubtful one has to be checked against its entry, and the others fail. */
  divide(found: readonly FoundRow[]): { certain: FoundRow[]; doubtful: FoundRow[] } {
    const certain: FoundRow[] = [];
    const doubtful: FoundRow[] = [];
    for (const row of found) {
      const meets = this.#meets(row);
      if (meets !== false) (meets === true && this.#selection.isCertain(row) ? certain : doubtful).push(row);
    }
    return { certain, doubtful };
  }

  /** The entries that rows give, in the order of the rows. Each is checked and decoded when the caller takes it. */
  async entriesOf(found: readonly FoundRow[]): Promise<Generator<FoundEntry, undefined>> {
    const [reader, selection, selector] = [this.#reader, this.#selection, this.#selector];
    const open = found.filter((row) => !selection.isRepeat(row) && this.#meets(row) !== false);
    const keys = open.map(({ value }) => selection.rows.entryKeyOf(value));
    const pairs =
      keys.length === 0 ? [] : await (selector ? selectedPairs(reader, keys, selector) : reader.readPairs(keys));
    return this.#entriesGivenBy(open, pairs);
  }

  /** `undefined` if only the entry can tell. That goes for a row that the condition refuses too, since it may have outlived its entry. */
  #meets({ key }: FoundRow): boolean | undefined {
    try {
      return this.#condition === undefined || this.#condition.test(key);
    } catch (error) {
      if (error instanceof RowWorkError) return undefined;
      throw error;
    }
  }

  *#entriesGivenBy(
    found: readonly FoundRow[],
    pairs: readonly (BytePair | undefined)[],
  ): Generator<FoundEntry, undefined> {
    for (let at = 0; at < found.length; at += 1) {
      const entry = entryGivenBy(found[at] as FoundRow, pairs[at], this.#selection, this.#shape);
      if (entry !== undefined) yield entry;
    }
  }
}
