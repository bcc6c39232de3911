// A run of a backfill reads many entries in one snapshot, sorts their rows, and hands them to the leaders a page at a time. Sorted, a page lies
// in one region and in a narrow range, so that it takes one command and mostly one read.
import { collectionPrefix, compareKeys, keyOfText, keyText } from '@flotilla/region';
import { runBounded } from '@flotilla/runtime';
import {
  type Backfill,
  type IndexedEntry,
  type IndexRows,
  indexedEntry,
  type RowTraits,
  RowWorkError,
  type StoredPair,
  unnotedTraitsOf,
} from '@flotilla/txn-format';
import type { Finding } from './backfill.ts';
import type { ConfinedSnapshot } from './confined-collection.ts';
import { RowSorter } from './row-sorter.ts';

/** A run whose rows are written, except those of some entries. */
export interface FilledRun extends Finding {
  /** The stored keys of the entries whose rows only a transaction can decide. */
  readonly left: readonly Uint8Array[];
}

/** A run ends with the entry that reaches one of these. */
export interface RunLimits {
  readonly entries: number;
  readonly bytes: number;
}

/** The memory of a left entry beside its key. */
const bytesPerLeftEntry = 128;
const maxPage = { rows: 2_048, bytes: 512 * 1024 };
/** The leader works on one page while another is replicated. */
const pagesAtOnce = 2;

/**
 * Fills in the rows of the entries behind `from`. Resolves with `undefined` if `goesOn` says no. That hears how many of the run's entries the work
 * so far is worth: reading an entry counts as one half, and writing its rows as the other.
 */
export async function fillRun(
  snapshot: ConfinedSnapshot,
  rows: IndexRows,
  from: Backfill | undefined,
  limits: RunLimits,
  goesOn: (done: number) => Promise<boolean>,
): Promise<FilledRun | undefined> {
  const run = new Run(rows);
  let next: Backfill | undefined;
  for await (const page of snapshot.scanEntries(from?.after, limits.entries)) {
    for (const pair of page) {
      run.add(pair);
      if (run.entries < limits.entries && run.bytes < limits.bytes) continue;
      const after = pair.key.subarray(collectionPrefix(rows.collection).length);
      next = { indexId: rows.index.id, after, entries: (from?.entries ?? 0) + run.entries };
      break;
    }
    if (next !== undefined) break;
    if (!(await goesOn(run.entries / 2))) return undefined;
  }
  let isWhole = true;
  let written = 0;
  await runBounded(run.pages(), pagesAtOnce, async (page) => {
    const left = await snapshot.fillRows(page);
    for (const { value } of left) run.leave(rows.entryKeyOf(value));
    written += page.length;
    if (!(await goesOn((run.entries * (1 + written / run.rowCount)) / 2))) isWhole = false;
    return isWhole;
  });
  return isWhole ? { next, traits: run.traits, left: [...run.left].sort().map(keyOfText) } : undefined;
}

/** The rows of a run's entries. */
class Run {
  /** By their `keyText`. */
  readonly left = new Set<string>();
  entries = 0;
  traits: RowTraits | undefined;
  readonly #rows: IndexRows;
  readonly #sorter: RowSorter;
  #leftBytes = 0;

  constructor(rows: IndexRows) {
    this.#rows = rows;
    this.#sorter = new RowSorter(rows.prefix);
  }

  get rowCount(): number {
    return this.#sorter.count;
  }

  get bytes(): number {
    return this.#sorter.bytes + this.#leftBytes;
  }

  add(pair: StoredPair): void {
    const rows = this.#rows;
    const entry = decodedEntry(pair);
    const own = rows.rowsOf(entry);
    const isRefused = entry === undefined || rows.flawOf(own) !== undefined || rows.refuses(entry);
    const traits = unnotedTraitsOf(rows, own);
    if (traits !== undefined) this.traits = { ...this.traits, ...traits };
    this.entries += 1;
    // A row with a variant may belong at its spare key.
    if (isRefused || (rows.index.unique && own.some(({ variant }) => variant !== ''))) {
      this.#leftBytes += bytesPerLeftEntry + pair.key.length;
      this.leave(pair.key);
    } else for (const row of own) this.#sorter.add(row);
  }

  leave(entryKey: Uint8Array): void {
    this.left.add(keyText(entryKey));
  }

  /** Of the entries that share a row of a unique index, all but the first are left. */
  *pages(): Generator<StoredPair[]> {
    let page: StoredPair[] = [];
    let bytes = 0;
    let last: Uint8Array | undefined;
    for (const row of this.#sorter.sorted()) {
      if (last !== undefined && compareKeys(row.key, last) === 0) {
        this.leave(this.#rows.entryKeyOf(row.value));
        continue;
      }
      last = row.key;
      page.push(row);
      bytes += row.key.length + row.value.length;
      if (page.length < maxPage.rows && bytes < maxPage.bytes) continue;
      yield page;
      [page, bytes] = [[], 0];
    }
    if (page.length > 0) yield page;
  }
}

/** `undefined` for a value that cannot be decoded. The transaction that takes its entry records the failure of the build. */
function decodedEntry(pair: StoredPair): IndexedEntry | undefined {
  try {
    return indexedEntry(pair);
  } catch (error) {
    if (!(error instanceof RowWorkError)) throw error;
    return undefined;
  }
}
