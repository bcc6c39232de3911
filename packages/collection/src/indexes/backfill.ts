// The rows of a new index that the leaders have left to a transaction. Writers keep the index's rows meanwhile.
import { TransactionError } from '@flotilla/txn-client';
import {
  type Backfill,
  type BuildFailure,
  catalogLimits,
  type IndexRows,
  indexedEntry,
  isRebuild,
  type Row,
  type RowTraits,
  RowWorkError,
  type StoredIndex,
} from '@flotilla/txn-format';
import type { ConfinedTransaction } from './confined-collection.ts';
import { DuplicateError } from './duplicate-error.ts';
import { checkRows, rowsToWrite } from './index-row.ts';
import { IndexChanges, rowWrites } from './row-writes.ts';

/** What the entries of a step tell besides their rows. */
export interface Finding {
  /** `undefined` behind the last entry. */
  readonly next: Backfill | undefined;
  /** What the catalog has yet to note of the rows. */
  readonly traits: RowTraits | undefined;
}

/** A step ends with the entry that brings its rows to this multiple of its limit of entries. */
const rowsPerEntry = 4;

/** Works out the rows of the first of some entries, at least of one, as they are now. */
export async function leftStep(tx: ConfinedTransaction, rows: IndexRows, entryKeys: readonly Uint8Array[]) {
  try {
    const wanted: Row[] = [];
    let examined = 0;
    for (const pair of await tx.readPairs(entryKeys)) {
      if (wanted.length >= rowsPerEntry * entryKeys.length) break;
      const entry = pair && indexedEntry(pair);
      // Releases up to 0.8 have stored entries that writers now refuse, and those must not stop a rebuild.
      const own = entry === undefined || isRebuild(rows.index) ? rows.rowsOf(entry) : rowsToWrite(rows, entry);
      checkRows(rows, own);
      wanted.push(...own);
      examined += 1;
    }
    return { type: 'rows', writes: await writesOf(tx, rows, wanted), examined } as const;
  } catch (error) {
    return { type: 'failure', failure: failureOf(rows.index, error) } as const;
  }
}

/** An entry whose fields keep changing has its row from its writer, and would keep the backfill in conflict if the rows were not read. */
async function writesOf(tx: ConfinedTransaction, rows: IndexRows, wanted: readonly Row[]) {
  const stored = await tx.readPairs(wanted.map(({ key }) => key));
  const changes = new IndexChanges(rows);
  for (const [at, row] of wanted.entries()) {
    const value = stored[at]?.value;
    changes.add({ before: value === undefined ? [] : [{ ...row, value }], after: [row] });
  }
  const read = (keys: readonly Uint8Array[]) => tx.readPairs(keys);
  return rowWrites([changes], { read, preconditions: undefined });
}

/** Throws an error again unless it shows that the entries do not fit the index. */
function failureOf({ id }: StoredIndex, error: unknown): BuildFailure {
  const isMisfit =
    error instanceof RowWorkError ||
    (error instanceof TransactionError && ['duplicate', 'invalidArgument'].includes(error.code));
  if (!isMisfit) throw error;
  const message = error.message.slice(0, catalogLimits.messageLength);
  if (!(error instanceof DuplicateError)) return { id, message };
  const [first, second] = DuplicateError.storedKeysOf(error);
  return { id, message, keys: [Buffer.from(first).toString('base64'), Buffer.from(second).toString('base64')] };
}
