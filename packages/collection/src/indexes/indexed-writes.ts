// The writes that a leader decides by itself in other collections. With indexes they are transactions, which get their rows at the commit.
// Behind a fence they are transactions too, since only a commit checks one.
import { kvrpcpb } from '@flotilla/protocol';
import { successorOf } from '@flotilla/region';
import type { BytePair, CallTime } from '@flotilla/txn-client';
import { TransactionError } from '@flotilla/txn-client';
import { ruleOf, stamped } from '@flotilla/txn-format';
import { type CollectionCallOptions, invalid } from '../call-options.ts';
import type { StoredRange } from '../entries/collection-shape.ts';
import { type EntryWrite, type WrittenEntry, writeEntry } from '../entries/entry-calls.ts';
import { visitEntries } from '../entries/entry-ranges.ts';
import { mismatchIn } from '../entries/index-mismatch.ts';
import { withinTime } from '../entries/timed-call.ts';
import { writeFencesOf } from '../entries/write-fence.ts';
import type { IndexDependencies } from './index-dependencies.ts';

const clearedPerTransaction = 256;

/** As `writeEntry`, for a collection with or without indexes. */
export function writeAnyEntry(deps: IndexDependencies, write: EntryWrite, time: CallTime): Promise<WrittenEntry> {
  const transact = () => writeInTransaction(deps, write, time);
  if (deps.indexes.covers(write.key) || writeFencesOf(deps).length > 0) return transact();
  return writeEntry(deps, write, time).catch(async (error: unknown) => {
    if (!(await deps.indexes.learnFrom(error, time))) throw error;
    return transact();
  });
}

/** Deletes the entries of a range of a collection with or without indexes, and resolves with their number. */
export async function clearAnyEntries(
  deps: IndexDependencies,
  range: StoredRange,
  options: CollectionCallOptions,
): Promise<number> {
  if (!deps.indexes.covers(range.start) && writeFencesOf(deps).length === 0) {
    try {
      return await visitEntries(deps, range, true, options);
    } catch (error) {
      if (mismatchIn(error) === undefined) throw error;
      await withinTime(deps, options, (time) => deps.indexes.learnFrom(error, time));
    }
  }
  const upTo = await withinTime(deps, options, (time) => time.timestamp(deps.timestamps));
  let count = 0;
  for (let start: Uint8Array | undefined = range.start; start !== undefined; ) {
    const rest = { ...range, start, keysOnly: true };
    const step: { readonly deleted: number; readonly last: BytePair | undefined } = await deps.transact(async (tx) => {
      const entries = tx.entries();
      const pairs: BytePair[] = [];
      for await (const pair of (await entries.reader()).scanPairs(rest, clearedPerTransaction)) pairs.push(pair);
      // What was written after the call began stays, as without indexes.
      const older = pairs.filter(({ commitTs = 0n }) => commitTs <= upTo);
      for (const { key } of older) entries.write(key, undefined);
      return { deleted: older.length, last: pairs[clearedPerTransaction - 1] };
    }, options);
    count += step.deleted;
    start = step.last && successorOf(step.last.key);
  }
  return count;
}

/** Applies the rule that a leader has for the write. */
async function writeInTransaction(deps: IndexDependencies, write: EntryWrite, time: CallTime): Promise<WrittenEntry> {
  const request = kvrpcpb.WriteEntryRequest.create(write);
  const { hasCondition, key, op, value } = request;
  const isBlind = op === kvrpcpb.EntryOp.PutEntry && !hasCondition;
  const running = deps.transactAside(
    async (tx) => {
      const entries = tx.entries();
      if (isBlind) {
        entries.write(key, value);
        return { tx, isWritten: true };
      }
      // A read gives no expired entry, so the rule needs the time only for a time to live.
      const [[pair], nowMs] = await Promise.all([
        (await entries.reader()).readPairs([key]),
        stamped(value, 0) === value ? 0 : deps.indexes.leaderTimeMs(key, time),
      ]);
      const stored = pair && { value: pair.value, commit: pair.commitTs ?? 0n, start: pair.startTs ?? 0n };
      const { answer, write: effect } = ruleOf(request)(() => stored, nowMs);
      if (answer?.error !== undefined) throw invalid(`increment: ${answer.error.abort}`);
      if (effect !== undefined) entries.write(key, typeof effect === 'string' ? undefined : effect);
      return { tx, answer, isWritten: effect !== undefined };
    },
    { signal: time.options.signal, timeoutMs: Math.max(1, time.remainingMs), attempts: Number.MAX_SAFE_INTEGER },
  );
  const { answer, isWritten, tx } = await running.catch((error: unknown) => {
    // For a single write, `conflict` means a condition that has failed.
    if (!(error instanceof TransactionError && error.isRetryable)) throw error;
    throw new TransactionError('lockTimeout', `others kept changing the key: ${error.message}`, { cause: error });
  });
  const { commit = 0n, start = 0n } = tx.committed ?? {};
  return {
    answer: kvrpcpb.WriteEntryResponse.create({ ...answer, commitTs: isWritten ? commit : 0n }),
    startTs: start,
  };
}
