// A leader whose region holds a collection's catalog, an entry and the entry's rows commits the rows together with a single write. The
// records are those that a transaction of one request would leave. The leader decides only the plain case. Whatever needs a wait, a look
// at another entry or a message for the user is left to a transaction of the client.
import type { RequestMeter } from '@flotilla/raftstore';
import { compareKeys } from '@flotilla/region';
import {
  addChangedRows,
  type ChangedRows,
  contentOf,
  type IndexedEntry,
  type IndexRows,
  indexedEntry,
  laterOf,
  maxTimestamp,
  type Row,
  RowWorkError,
  unnotedTraitsOf,
} from '@flotilla/txn-format';
import type { HeldKeys } from '../latches.ts';
import type { KeyRecords } from '../records/key-records.ts';
import type { RequestScope } from '../request-scope.ts';
import { spanOfKeys } from '../request-span.ts';

/** A change of a row, whose key is latched and not locked. A deletion has no value. */
export interface RowWrite {
  readonly records: KeyRecords;
  readonly value: Uint8Array | undefined;
}

/** The rows of a write, or who has to make the write: a later step, or a transaction. */
export type RowPlan = readonly RowWrite[] | 'later' | 'transaction';

/** What the step counts for working a row out, and for the stored value that a written row may move to the history. */
const bytesPerRow = 64;
const replacedBytes = 1_024;

/**
 * Works out the rows of the single writes and the patches of one step.
 *
 * Invariants: a row is planned again only once its earlier change is among the step's, and its first write is never left for a later step.
 */
export class StepRows {
  readonly #scope: RequestScope;
  readonly #held: HeldKeys;
  readonly #maxBytes: number;
  readonly #meter: RequestMeter | undefined;
  /** The `keyText` of the rows that the step has planned. */
  readonly #planned = new Set<string>();
  /** The bytes of each entry once for each index, and those of the rows. They bound both the step's work and its raft entry. */
  #bytes = 0;

  constructor(scope: RequestScope, held: HeldKeys, maxBytes: number, meter: RequestMeter | undefined) {
    this.#scope = scope;
    this.#held = held;
    this.#maxBytes = maxBytes;
    this.#meter = meter;
  }

  /**
   * Plans the change of an entry from one stored value to another, and latches the rows. `undefined` stands for an absent entry. A caller who
   * has the rows of `before` in each index passes them.
   */
  plan(
    { key, name }: KeyRecords,
    before: Uint8Array | undefined,
    after: Uint8Array | undefined,
    formerRows?: readonly (readonly Row[])[],
  ): RowPlan {
    const indexes = this.#scope.indexesOf(name);
    if (indexes === undefined || this.#maxBytes === 0) return 'transaction';
    const tooMuch = this.#bytes === 0 ? 'transaction' : 'later';
    if (!this.#spend(indexes.length * ((before?.length ?? 0) + (after?.length ?? 0)))) return tooMuch;
    const former = formerRows ? undefined : entryOf(key, before);
    const next = entryOf(key, after);
    if (former === 'transaction' || next === 'transaction') return 'transaction';
    const writes: RowWrite[] = [];
    for (let at = 0; at < indexes.length; at += 1) {
      const rows = indexes[at] as IndexRows;
      const change = { before: formerRows?.[at] ?? rows.rowsOf(former), after: rows.rowsOf(next) };
      if (!this.#spend(bytesOf(change.before) + bytesOf(change.after))) return tooMuch;
      if (rows.flawOf(change.after) !== undefined) return 'transaction';
      if (next !== undefined && rows.refuses(next)) return 'transaction';
      const changed: ChangedRows = { removed: [], added: [] };
      addChangedRows(changed, rows, change);
      if (unnotedTraitsOf(rows, changed.added) !== undefined) {
        // The transaction notes them in the catalog.
        this.#scope.forgetIndexes(name);
        return 'transaction';
      }
      const written = changed.removed.length + changed.added.length;
      if (!this.#spend(written * replacedBytes)) return tooMuch;
      const obstacle = this.#add(writes, rows, changed.removed, false) ?? this.#add(writes, rows, changed.added, true);
      if (obstacle !== undefined) return obstacle;
    }
    for (const { records } of writes) this.#planned.add(records.name);
    const rowKeys = () => writes.map(({ records }) => records.key);
    this.#meter?.noteCommit?.('transaction', 1 + writes.length, () => spanOfKeys(key, rowKeys()));
    return writes;
  }

  #add(writes: RowWrite[], rows: IndexRows, changed: readonly Row[], isAdded: boolean) {
    for (const row of changed) {
      if (this.#planned.has(row.name) && !this.#scope.hasChanged(row.name)) return 'later';
      if (row.variant !== '' || !this.#scope.holdsKey(row.key) || !this.#held.add(row.name)) return 'transaction';
      const records = this.#scope.currentRecords(row.key, row.name);
      if (records.lock !== undefined || (rows.index.unique && isOfOtherEntry(records, row))) return 'transaction';
      writes.push({ records, value: isAdded ? row.value : undefined });
    }
    return undefined;
  }

  #spend(bytes: number): boolean {
    this.#bytes += bytes;
    return this.#bytes <= this.#maxBytes;
  }
}

/** The latest among `commit` and the newest commits of some rows. */
export function newestCommitOf(rows: readonly RowWrite[], commit: bigint): bigint {
  return rows.reduce((latest, { records }) => laterOf(latest, records.newest.commit), commit);
}

/** What `StepRows` counts for the deletion of an entry with these rows in each index. */
export function bytesOfRemoval(valueBytes: number, rows: readonly (readonly Row[])[]): number {
  return rows.reduce((sum, some) => sum + valueBytes + bytesOf(some) + some.length * replacedBytes, 0);
}

function bytesOf(rows: readonly Row[]): number {
  let bytes = 0;
  for (const { key, value } of rows) bytes += bytesPerRow + key.length + value.length;
  return bytes;
}

/** Whether another entry's row is stored in a row's place. A long value is not read, and counts as another's. */
function isOfOtherEntry(records: KeyRecords, row: Row): boolean {
  const stored = records.newestDataUpTo(maxTimestamp)?.write;
  if (stored?.kind !== 'put') return false;
  return stored.value === undefined || compareKeys(contentOf(stored.value), contentOf(row.value)) !== 0;
}

/** A value that this leader cannot decode is left to the client, which either can or tells the user. */
function entryOf(key: Uint8Array, value: Uint8Array | undefined): IndexedEntry | 'transaction' | undefined {
  try {
    return value && indexedEntry({ key, value });
  } catch (error) {
    if (!(error instanceof RowWorkError)) throw error;
    return 'transaction';
  }
}
