// A single write to an indexed collection, as a transaction without a snapshot: it assumes the entry, and the prewrite checks that. A put
// of a new entry is one request. Any other write first looks at the entry, without a quorum, since the prewrite checks what it has seen.
import { kvrpcpb } from '@flotilla/protocol';
import { type BytePair, type CallTime, noteBasisOfWrite, TransactionError } from '@flotilla/txn-client';
import { type Decision, hasTimeToLive, ruleOf } from '@flotilla/txn-format';
import { invalid } from '../call-options.ts';
import { readEntry, type WrittenEntry } from '../entries/entry-calls.ts';
import type { LeftEntry } from '../entries/update-lines.ts';
import type { IndexDependencies } from './index-dependencies.ts';

/** One with a guess, and one after a look. Under contention an ordinary transaction does better, since it takes turns with others. */
const maxTries = 2;

/** The effect and the answer that a leader would give. A read gives no expired entry, so `nowMs` is needed only for a time to live. */
export function decisionOn(request: kvrpcpb.WriteEntryRequest, pair: BytePair | undefined, nowMs: number): Decision {
  const stored = pair && { value: pair.value, commit: pair.commitTs ?? 0n, start: pair.startTs ?? 0n };
  return ruleOf(request)(() => stored, nowMs);
}

/** The time that `decisionOn` needs for a request. */
export function timeFor(
  { indexes }: IndexDependencies,
  { key, value }: kvrpcpb.WriteEntryRequest,
  time: CallTime,
): number | Promise<number> {
  return hasTimeToLive(value) ? indexes.leaderTimeMs(key, time) : 0;
}

/**
 * The outcome of a write. `committed` is that of its transaction, if the decision has an effect.
 *
 * @throws {TransactionError} with code `invalidArgument` for an increment that is refused.
 */
export function outcomeOf(
  { answer }: Decision,
  committed?: { readonly commit: bigint; readonly start: bigint },
): WrittenEntry {
  if (answer?.error !== undefined) throw invalid(`increment: ${answer.error.abort}`);
  const commitTs = committed?.commit ?? 0n;
  return { answer: kvrpcpb.WriteEntryResponse.create({ ...answer, commitTs }), startTs: committed?.start ?? 0n };
}

/** Resolves with `undefined` if nothing was written, and an ordinary transaction has to decide. `seen` is the entry as the caller knows it. */
export async function writeWithPrecondition(
  deps: IndexDependencies,
  request: kvrpcpb.WriteEntryRequest,
  time: CallTime,
  seen: LeftEntry | undefined,
): Promise<WrittenEntry | undefined> {
  const { hasCondition, ifCommitTs, key, op } = request;
  const isPut = op === kvrpcpb.EntryOp.PutEntry;
  const look = async (): Promise<BytePair | undefined> => {
    const found = await readEntry(deps, key, time, true);
    if (isPut && !hasCondition) deps.indexes.noteFormer(key, found === undefined);
    return found;
  };
  const mayBeNew = isPut && (hasCondition ? ifCommitTs === 0n : deps.indexes.expectsNewEntry(key));
  const first = seen === undefined && !mayBeNew ? look() : seen?.pair;
  let [pair, nowMs] = await Promise.all([first, timeFor(deps, request, time)]);
  for (let tries = 1; ; tries += 1) {
    let decision = decisionOn(request, pair, nowMs);
    if (decision.write === undefined) {
      // No write will check this answer.
      pair = await readEntry(deps, key, time);
      decision = decisionOn(request, pair, nowMs);
    }
    if (decision.write === undefined) return outcomeOf(decision);
    const committed = await commitOver(deps, key, pair, decision.write, time);
    if (committed !== undefined) {
      // The transaction has noted an assumed version, but only the request tells whether its caller learns of an absence.
      if (pair === undefined) noteBasisOfWrite(deps.nearby.session.floor, request, committed.commit);
      return outcomeOf(decision, committed);
    }
    if (tries === maxTries) return undefined;
    const assumed = pair;
    pair = await look();
    // Then a row or a lock was in the way.
    if (pair?.commitTs === assumed?.commitTs) return undefined;
  }
}

/** Resolves with the timestamps of the commit; `undefined` if nothing was written. */
async function commitOver(
  deps: IndexDependencies,
  key: Uint8Array,
  pair: BytePair | undefined,
  effect: NonNullable<Decision['write']>,
  time: CallTime,
) {
  try {
    const { committed } = await deps.transactAside(
      async (tx) => {
        tx.addPrecondition(key, pair);
        tx.entries().write(key, typeof effect === 'string' ? undefined : effect);
        return tx;
      },
      time,
      { attempts: 1, beginsWithoutSnapshot: true },
    );
    return committed;
  } catch (error) {
    if (error instanceof TransactionError && error.isLostRace) return undefined;
    throw error;
  }
}
