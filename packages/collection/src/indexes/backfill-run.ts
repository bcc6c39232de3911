// A run of a backfill reads many entries in one snapshot, sorts their rows, and hands them to the leaders a page at a time. Sorted, a page lies
// in one region and in a narrow range, so that it takes one command and mostly one read.
import { collectionPrefix, keyOfText, keyText } from '@flotilla/region';
import { runBounded } from '@flotilla/runtime';
import {
  type Backfill,
  type IndexRows,
  indexedEntry,
  type RowTraits,
  type StoredPair,
  unnotedTraitsOf,
} from '@flotilla/txn-format';
import type { Finding } from './backfill.ts';
import type { ConfinedSnapshot } from './confined-collection.ts';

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

/** A row as the `keyText` of its key and value, which takes half the memory of bytes. */
interface RowText {
  readonly name: string;
  readonly value: string;
}

/** The memory of a `RowText` beside its characters. */
const bytesPerRow = 128;
/** Rows are sorted in pieces between the pages of the scan, so that the last sort only merges and holds the thread up briefly. */
const rowsPerSort = 8_192;
const maxPage = { rows: 2_048, bytes: 512 * 1024 };
/** The leader works on one page while another is replicated. */
const pagesAtOnce = 2;

/** Fills in the rows of the entries behind `from`. Resolves with `undefined` if `goesOn` says no. */
export async function fillRun(
  snapshot: ConfinedSnapshot,
  rows: IndexRows,
  from: Backfill | undefined,
  limits: RunLimits,
  goesOn: () => Promise<boolean>,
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
    if (!(await goesOn())) return undefined;
  }
  let isWhole = true;
  await runBounded(run.takePages(), pagesAtOnce, async (page) => {
    if (!isWhole) return;
    const pairs = page.map(({ name, value }) => ({ key: keyOfText(name), value: keyOfText(value) }));
    const left = await snapshot.fillRows(pairs);
    for (const { value } of left) run.leave(rows.entryKeyOf(value));
    if (!(await goesOn())) isWhole = false;
  });
  return isWhole ? { next, traits: run.traits, left: [...run.left].sort().map(keyOfText) } : undefined;
}

/** The rows of a run's entries. */
class Run {
  /** By their `keyText`. */
  readonly left = new Set<string>();
  entries = 0;
  bytes = 0;
  traits: RowTraits | undefined;
  readonly #rows: IndexRows;
  readonly #sorted: RowText[][] = [];
  #unsorted: RowText[] = [];

  constructor(rows: IndexRows) {
    this.#rows = rows;
  }

  add(pair: StoredPair): void {
    const rows = this.#rows;
    const entry = indexedEntry(pair);
    const own = rows.rowsOf(entry);
    const isRefused = rows.flawOf(own) !== undefined || rows.arrayFieldsOf(entry).length > 0;
    const traits = unnotedTraitsOf(rows, own);
    if (traits !== undefined) this.traits = { ...this.traits, ...traits };
    this.entries += 1;
    // A row with a variant may belong at its spare key.
    if (isRefused || (rows.index.unique && own.some(({ variant }) => variant !== ''))) {
      this.bytes += bytesPerRow + pair.key.length;
      this.leave(pair.key);
      return;
    }
    for (const { name, value } of own) {
      this.#unsorted.push({ name, value: keyText(value) });
      this.bytes += bytesPerRow + name.length + value.length;
    }
    if (this.#unsorted.length < rowsPerSort) return;
    this.#sorted.push(this.#unsorted.sort(byName));
    this.#unsorted = [];
  }

  leave(entryKey: Uint8Array): void {
    this.left.add(keyText(entryKey));
  }

  /** Of the entries that share a row of a unique index, all but the first are left. */
  takePages(): RowText[][] {
    const pages: RowText[][] = [];
    let page: RowText[] = [];
    let bytes = 0;
    let last: string | undefined;
    for (const row of ([] as RowText[]).concat(...this.#sorted.splice(0), this.#unsorted.splice(0)).sort(byName)) {
      if (row.name === last) {
        this.leave(this.#rows.entryKeyOf(keyOfText(row.value)));
        continue;
      }
      last = row.name;
      if (page.length === 0) pages.push(page);
      page.push(row);
      bytes += row.name.length + row.value.length;
      if (page.length >= maxPage.rows || bytes >= maxPage.bytes) [page, bytes] = [[], 0];
    }
    return pages;
  }
}

function byName(left: RowText, right: RowText): number {
  return left.name < right.name ? -1 : left.name > right.name ? 1 : 0;
}
