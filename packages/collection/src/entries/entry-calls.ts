// The two calls on a single key. Each is one request to the key's leader, unless a transaction's lock or reservation is in the way. A write
// for which the leader fetches no timestamp asks the scheduler first.
import { currentCall } from '@flotilla/client';
import { weightOf } from '@flotilla/client/routing';
import { flotillapb, kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { textOfRepetitionFailure } from '@flotilla/runtime';
import {
  type BytePair,
  type CallTime,
  type ClientDependencies,
  KeyTurn,
  reservationIn,
  TransactionError,
  yieldTo,
  yieldToReservation,
} from '@flotilla/txn-client';
import { clusterKeyOf, leaderTimestamp, maxTimestamp, snapshotTooOld } from '@flotilla/txn-format';
import { invalid } from '../call-options.ts';
import { mismatchIn } from './index-mismatch.ts';
import { freshReader } from './timed-call.ts';

/** A write as its caller describes it. */
export type EntryWrite = Partial<kvrpcpb.WriteEntryRequest> & { readonly key: Uint8Array };

/** The leader's answer to a write, and the timestamp that identifies the write. */
export interface WrittenEntry {
  readonly answer: kvrpcpb.WriteEntryResponse;
  readonly startTs: bigint;
}

const { kvWriteEntry } = flotillapb.Transactions;
const { IncrementEntry, PatchEntry } = kvrpcpb.EntryOp;

function leftToTransaction(): kvrpcpb.WriteEntryResponse {
  return kvrpcpb.WriteEntryResponse.create({ needsTransaction: true });
}

/** Reads the latest state of a key, which needs no timestamp. An unconfirmed read may be stale, and is good only for a precondition. */
export function readEntry(
  deps: ClientDependencies,
  key: Uint8Array,
  time: CallTime,
  isUnconfirmed?: true,
): Promise<BytePair | undefined> {
  const build = (context: kvrpcpb.Context) =>
    kvrpcpb.GetRequest.create({ context, key, version: maxTimestamp, isUnconfirmed });
  const asked = deps.requests.byClusterKey('get', clusterKeyOf(key), tinykvpb.TinyKv.kvGet, build, time.options);
  return asked.then(({ response: { commitTs, error, notFound, startTs, value } }) => {
    if (error !== undefined) return freshReader(deps, time).then((reader) => reader.getPair(key, time));
    if (notFound) return undefined;
    currentCall()?.noteExamined(1);
    return { key, value, commitTs, startTs };
  });
}

/**
 * Joins the client's other writers of a key in their wait. The store would only tell of the lock or reservation again, and thousands of such requests
 * would delay the writes to other keys. Resolves as `yieldToReservation`.
 */
function awaitKnownObstacle(deps: ClientDependencies, key: Uint8Array, time: CallTime) {
  const { waits } = deps.resolver;
  const lock = waits.lockOf(key);
  if (lock !== undefined && time.waitLeftMs > 0)
    return yieldTo([lock], { start: 0n, primary: undefined }, deps, time).then(() => undefined);
  const reserved = waits.reservationOf(key);
  return reserved && yieldToReservation(reserved, deps, time);
}

/** A write that has met a lock. Only a patch and an increment have a turn. */
interface LockedOut {
  readonly indexGeneration: bigint | undefined;
  readonly isRepeated: boolean;
  readonly startTs: bigint;
  readonly turn: KeyTurn | undefined;
}

/**
 * Resolves with whether the write is to be sent again. One with rows would overrule their reservations too, so it takes its turn as a
 * transaction.
 */
async function awaitLock(deps: ClientDependencies, lock: kvrpcpb.LockInfo, write: LockedOut, time: CallTime) {
  const { indexGeneration, isRepeated, startTs, turn } = write;
  if (turn !== undefined && indexGeneration === undefined) await turn.behind(lock, time);
  else if (!isRepeated && turn?.isDueAt(lock)) return false;
  else await yieldTo([lock], { start: startTs, primary: undefined }, deps, time);
  return true;
}

function unknownOutcome(cause: unknown): TransactionError {
  const text = `the write was sent and no answer came; it may or may not have been applied (${textOfRepetitionFailure(cause as Error)})`;
  return new TransactionError('outcomeUnknown', text, { cause });
}

/**
 * Has the key's leader decide a write, exactly once: a request whose answer was lost is repeated under the same start timestamp.
 * With `indexGeneration` the leader writes the rows of that schema version too, or answers with `needsTransaction`.
 *
 * @throws {TransactionError} with code `outcomeUnknown` if the time ends before such a repetition is answered.
 */
export async function writeEntry(
  deps: ClientDependencies,
  write: EntryWrite,
  time: CallTime,
  indexGeneration?: bigint,
): Promise<WrittenEntry> {
  const waiting = awaitKnownObstacle(deps, write.key, time);
  let overrules = waiting && (await waiting);
  let writeId = deps.leaderTimestamps.takeWriteIdFor(write.key)?.start;
  let startTs = writeId ?? 0n;
  // With a timestamp of its own, the write would overtake the writes with ids before it. So that timestamp serves as its id.
  let needsWriteId = writeId === undefined && deps.leaderTimestamps.areWriteIdsInUse;
  let isRepeated = false;
  let turn: KeyTurn | undefined;
  const onUnknownOutcome = (): void => {
    isRepeated = true;
  };
  const sent = kvrpcpb.WriteEntryRequest.create(write);
  const { key, value } = sent;
  // Spelled out, because spreading `write` would take a fifth of the client's time.
  const build = (context: kvrpcpb.Context): kvrpcpb.WriteEntryRequest => {
    // A leader fetches a timestamp for each repetition.
    const hasWriteId = writeId !== undefined && !isRepeated;
    const { bounds, hasCondition, ifCommitTs, ifStartTs, increment, op } = sent;
    return {
      context,
      key,
      startTs: hasWriteId ? leaderTimestamp : startTs,
      nameTs: hasWriteId ? writeId : undefined,
      isRepeated,
      op,
      value,
      increment,
      hasCondition,
      ifCommitTs,
      ifStartTs,
      indexGeneration,
      // A single write cannot name a reservation. In its turn, the one that it overrules is its own.
      overrules: turn?.claimId === undefined ? overrules : true,
      bounds,
    };
  };
  const clusterKey = clusterKeyOf(key);
  const weight = weightOf(1, value.length);
  const send = () =>
    deps.requests.byClusterKey('write', clusterKey, kvWriteEntry, build, time.options, onUnknownOutcome, weight);
  try {
    while (true) {
      if (!isRepeated && writeId === undefined) startTs = await deps.leaderTimestamps.fetchFor(key, time);
      if (needsWriteId) writeId = startTs;
      needsWriteId = false;
      const asked = send();
      const hadWriteId = writeId !== undefined;
      let answer: kvrpcpb.WriteEntryResponse;
      try {
        answer = (await asked).response;
      } catch (cause) {
        const reserved = reservationIn(cause);
        if (reserved === undefined) throw cause;
        overrules = await yieldToReservation(reserved, deps, time);
        continue;
      }
      writeId = undefined;
      const { error } = answer;
      if (!error) return { answer, startTs };
      if (error.locked !== undefined) {
        if (write.op === PatchEntry || write.op === IncrementEntry) turn ??= new KeyTurn(startTs, deps);
        if (await awaitLock(deps, error.locked, { indexGeneration, isRepeated, startTs, turn }, time)) continue;
        return { answer: leftToTransaction(), startTs };
      }
      if (error.abort.startsWith(snapshotTooOld)) {
        deps.leaderTimestamps.dropWriteIds();
        if (hadWriteId && !isRepeated) continue;
        throw new TransactionError('snapshotExpired', error.abort);
      }
      isRepeated = false;
      if (error.abort !== '') throw invalid(`increment: ${error.abort}`);
    }
  } catch (cause) {
    // A store refuses a repetition for the sake of indexes only after it has made sure that no copy is applied.
    throw !isRepeated || mismatchIn(cause) !== undefined ? cause : unknownOutcome(cause);
  } finally {
    turn?.end();
  }
}
