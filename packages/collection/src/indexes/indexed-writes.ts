// Sends a single write to the leader, or runs it as a transaction. In a collection with indexes the leader decides only if its region holds
// all rows. All other writes are transactions, which get their rows at the commit. Writes behind a fence are transactions too, since only a
// commit checks a fence.
import { kvrpcpb } from '@flotilla/protocol';
import type { CallTime } from '@flotilla/txn-client';
import { TransactionError, toTransactionError } from '@flotilla/txn-client';
import { type Decision, mayMeanAbsence } from '@flotilla/txn-format';
import { type EntryWrite, type WrittenEntry, writeEntry } from '../entries/entry-calls.ts';
import type { EntryChange } from '../entries/entry-change.ts';
import type { LeftEntry } from '../entries/update-lines.ts';
import { writeFencesOf } from '../entries/write-fence.ts';
import type { IndexDependencies } from './index-dependencies.ts';
import { decisionOn, outcomeOf, timeFor, writeWithPrecondition } from './precondition-write.ts';

/** How a single write is decided. `schemaVersion` has the leader write the rows of that version too. */
type WritePath =
  | { readonly type: 'leader'; readonly schemaVersion: bigint | undefined }
  | { readonly type: 'precondition' | 'transaction' };

/**
 * Why an earlier path has written nothing.
 *
 * - `indexes`: the leader has told of indexes that the client did not know.
 * - `obstacle`: a lock, a taken unique field or a changed entry was in the way, the rows were too much work for the leader, or the leader's
 *   refusal of a patch leaves its cause open.
 */
type Setback = 'indexes' | 'obstacle';

/**
 * Chooses the path of a single write. The first row that fits counts. No path is tried twice.
 *
 * | case                                                         | path                              | in                  |
 * | ------------------------------------------------------------ | --------------------------------- | ------------------- |
 * | behind a write fence, or after an obstacle                   | an ordinary transaction           | this file           |
 * | no setback, and no index is known                            | the leader decides                | `entry-calls.ts`    |
 * | no setback, and one region holds the entries and their rows  | the leader decides, with the rows | `entry-calls.ts`    |
 * | the client has a write id                                    | a transaction without a snapshot  | `precondition-write.ts` |
 * | otherwise                                                    | an ordinary transaction           | this file           |
 */
function writePathOf(deps: IndexDependencies, { key, value }: EntryWrite, setback: Setback | undefined): WritePath {
  if (setback === 'obstacle' || writeFencesOf(deps).length > 0) return { type: 'transaction' };
  if (setback === undefined) {
    const schemaVersion = deps.indexes.versionForLeader(key, value?.length ?? 0);
    if (schemaVersion !== undefined || !deps.indexes.covers(key)) return { type: 'leader', schemaVersion };
  }
  return { type: deps.leaderTimestamps.hasWriteId ? 'precondition' : 'transaction' };
}

/** As `writeEntry`, for a collection with or without indexes. `seen` is the entry as the caller has just read it. */
export function writeAnyEntry(
  deps: IndexDependencies,
  write: EntryWrite,
  time: CallTime,
  seen?: LeftEntry,
  setback?: Setback,
): Promise<WrittenEntry> {
  const path = writePathOf(deps, write, setback);
  switch (path.type) {
    case 'leader':
      return writeEntry(deps, write, time, path.schemaVersion).then(
        (written) => (needsTransaction(written) ? writeAnyEntry(deps, write, time, seen, 'obstacle') : written),
        async (error: unknown) => {
          if (!(await deps.indexes.learnFrom(error, time))) throw error;
          return writeAnyEntry(deps, write, time, seen, 'indexes');
        },
      );
    case 'precondition':
      return writeWithPrecondition(deps, kvrpcpb.WriteEntryRequest.create(write), time, seen).then(
        (written) => written ?? writeAnyEntry(deps, write, time, seen, 'obstacle'),
      );
    case 'transaction':
      return writeInTransaction(deps, kvrpcpb.WriteEntryRequest.create(write), time, setback === 'obstacle');
  }
}

function needsTransaction({ answer }: WrittenEntry): boolean {
  return answer.needsTransaction === true || mayMeanAbsence(answer.refusedPatch);
}

/** Changes an entry in a transaction, and resolves with the stored value beside the outcome. */
export async function changeInTransaction(
  deps: IndexDependencies,
  key: Uint8Array,
  change: EntryChange,
  time: CallTime,
): Promise<WrittenEntry & { readonly value: Uint8Array | undefined }> {
  const { isWritten, tx, value } = await deps.transactAside(
    async (tx) => {
      const entries = tx.entries();
      const [pair] = await (await entries.reader()).readPairs([key]);
      const value = await change(pair);
      const isWritten = value !== undefined || pair !== undefined;
      if (isWritten) entries.write(key, value);
      return { tx, value, isWritten };
    },
    time,
    { attempts: Number.MAX_SAFE_INTEGER },
  );
  return { ...outcomeOf({}, isWritten ? tx.committed : undefined), value };
}

/** Applies the rule that a leader has for the write. */
async function writeInTransaction(
  deps: IndexDependencies,
  request: kvrpcpb.WriteEntryRequest,
  time: CallTime,
  hasObstacle: boolean,
): Promise<WrittenEntry> {
  const { hasCondition, key, op, value } = request;
  const isBlind = op === kvrpcpb.EntryOp.PutEntry && !hasCondition;
  const running = deps.transactAside(
    async (tx) => {
      const entries = tx.entries();
      // The obstacle would fail a precondition too.
      if (hasObstacle) tx.forgoPreconditions();
      let decision: Decision = { write: value };
      if (!isBlind) {
        const reading = (await entries.reader()).readPairs([key]);
        const [[pair], nowMs] = await Promise.all([reading, timeFor(deps, request, time)]);
        decision = decisionOn(request, pair, nowMs);
      }
      const { write: effect } = decision;
      if (effect !== undefined) entries.write(key, typeof effect === 'string' ? undefined : effect);
      return { tx, decision };
    },
    time,
    { attempts: Number.MAX_SAFE_INTEGER },
  );
  const { decision, tx } = await running.catch((error: unknown) => {
    // For a single write, `conflict` means a condition that has failed.
    if (!(error instanceof TransactionError && error.isLostRace)) throw error;
    // A commit that got no answer counts as a conflict only so that it is run again.
    if (error.cause !== undefined && toTransactionError(error.cause).code === 'unavailable')
      throw new TransactionError('unavailable', error.message, { cause: error });
    throw new TransactionError('lockTimeout', `others kept changing the key: ${error.message}`, { cause: error });
  });
  return outcomeOf(decision, decision.write === undefined ? undefined : tx.committed);
}
