// The two calls on a single key. Each is one request to the key's leader, unless a transaction's lock or claim is in the way. A write for which the
// leader fetches no timestamp asks the scheduler first.
import { currentCall } from '@flotilla/client';
import { weightOf } from '@flotilla/client/routing';
import { flotillapb, kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { textOfRepetitionFailure } from '@flotilla/runtime';
import {
  type BytePair,
  type CallTime,
  type ClientDependencies,
  claimIn,
  KeyTurn,
  SnapshotReader,
  TransactionError,
  yieldTo,
  yieldToClaim,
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
const { IncrementEntry, PatchEntry, PutEntry } = kvrpcpb.EntryOp;

/**
 * Takes the place of a repeated patch at a node that has gone back to release 0.7. No entry meets the condition, so the leader only tells of
 * the commit of an earlier copy, or makes sure that there will be none.
 */
const askingForOutcome = { op: PutEntry, hasCondition: true, ifCommitTs: 0n, ifStartTs: 1n };

function leftToTransaction(): kvrpcpb.WriteEntryResponse {
  return kvrpcpb.WriteEntryResponse.create({ needsTransaction: true });
}

/** The answer to a patch, from that to `askingForOutcome`. */
async function outcomeOfPatch(
  deps: ClientDependencies,
  key: Uint8Array,
  { commitTs }: kvrpcpb.WriteEntryResponse,
  time: CallTime,
): Promise<kvrpcpb.WriteEntryResponse> {
  if (commitTs === 0n) return leftToTransaction();
  const patched = await new SnapshotReader(commitTs, deps).get(key, time);
  if (patched === undefined) throw new Error('the entry has expired since');
  return kvrpcpb.WriteEntryResponse.create({ commitTs, patched });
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
 * Joins the client's other writers of a key in their wait. The store would only tell of the lock or claim again, and thousands of such requests
 * would delay the writes to other keys. Resolves as `yieldToClaim`.
 */
function awaitKnownObstacle(deps: ClientDependencies, key: Uint8Array, time: CallTime) {
  const { waits } = deps.resolver;
  const lock = waits.lockOf(key);
  if (lock !== undefined && time.waitLeftMs > 0)
    return yieldTo([lock], { start: 0n, primary: undefined }, deps, time).then(() => undefined);
  const claimed = waits.claimOf(key);
  return claimed && yieldToClaim(claimed, deps, time);
}

/** A write that has met a lock. Only a patch and an increment have a turn. */
interface LockedOut {
  readonly indexGeneration: bigint | undefined;
  readonly isRepeated: boolean;
  readonly startTs: bigint;
  readonly turn: KeyTurn | undefined;
}

/** Resolves with whether the write is to be sent again. One with rows would overrule their claims too, so it takes its turn as a transaction. */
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
  let sent = kvrpcpb.WriteEntryRequest.create(write);
  const { key, value } = sent;
  // Spelled out, because spreading `write` would take a fifth of the client's time.
  const build = (context: kvrpcpb.Context): kvrpcpb.WriteEntryRequest => {
    // A store of any release fetches a timestamp for a repetition.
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
      // A single write cannot name a claim. In its turn, the one that it overrules is its own.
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
        const claimed = claimIn(cause);
        if (claimed !== undefined) overrules = await yieldToClaim(claimed, deps, time);
        else if (hadWriteId && deps.leaderTimestamps.noteRefusal(cause)) writeId = undefined;
        else if (isRepeated && sent.op === PatchEntry && deps.leaderTimestamps.noteRefusal(cause))
          sent = { ...sent, ...askingForOutcome };
        else throw cause;
        continue;
      }
      writeId = undefined;
      const { error } = answer;
      const hasAsked = write.op === PatchEntry && sent.op !== PatchEntry;
      if (!error) return { answer: hasAsked ? await outcomeOfPatch(deps, key, answer, time) : answer, startTs };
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
