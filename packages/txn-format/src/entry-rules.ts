// What each write to an entry of a collection does, given the entry as it is. A leader decides by these rules, and so does
// a client where the collection has indexes.
import { kvrpcpb } from '@flotilla/protocol';
import { contentOf, expiryOf, numberIn, storedValue, withFixedExpiry } from './entry-value.ts';

/** An entry as it is stored, with the timestamps of the write that made it. */
export interface StoredEntry {
  readonly value: Uint8Array;
  readonly commit: bigint;
  readonly start: bigint;
}

/** A write's effect, and its answer apart from the commit timestamp. */
export interface Decision {
  readonly write?: Uint8Array | 'delete' | 'expire' | undefined;
  readonly answer?: Partial<kvrpcpb.WriteEntryResponse> | undefined;
}

/** Decides a write. `stored` reads the entry, which may have expired. */
export type Rule = (stored: () => StoredEntry | undefined, nowMs: number) => Decision;

const { EntryOp } = kvrpcpb;

/** The rule of a client's request. */
export function ruleOf(request: kvrpcpb.WriteEntryRequest): Rule {
  const { bounds, ifCommitTs, ifStartTs, key, op, value } = request;
  const hasCondition = request.hasCondition && !(op === EntryOp.IncrementEntry && bounds !== undefined);
  return (read, nowMs) => {
    if (op === EntryOp.PutEntry && !hasCondition) return { write: withFixedExpiry(value, nowMs) };
    const stored = read();
    const live = stored !== undefined && hasExpired(stored, nowMs) ? undefined : stored;
    const expiry = live === stored ? undefined : 'expire';
    if (hasCondition && ((live?.commit ?? 0n) !== ifCommitTs || (live?.start ?? 0n) !== ifStartTs)) {
      const present =
        live && kvrpcpb.KvPair.create({ key, value: live.value, commitTs: live.commit, startTs: live.start });
      return { answer: { isConditionFailed: true, present } };
    }
    if (op === EntryOp.PutEntry) return { write: withFixedExpiry(value, nowMs) };
    if (op === EntryOp.DeleteEntry) return { write: live === undefined ? expiry : 'delete' };
    const wanted = expiryOf(withFixedExpiry(value, nowMs));
    if (op === EntryOp.TouchEntry) return { write: live && storedValue(contentOf(live.value), wanted) };
    return increment(live, request, live === undefined ? wanted : expiryOf(live.value));
  };
}

/**
 * The fields that give an increment its bounds. `ruleOf` takes the bounds in the place of the condition. A store before release 0.7 sees only
 * the condition, which no entry meets, and so cannot apply the increment without its bounds.
 */
export function fieldsOfBounds(bounds: kvrpcpb.SumBounds): Partial<kvrpcpb.WriteEntryRequest> {
  return { bounds, hasCondition: true, ifCommitTs: 0n, ifStartTs: 1n };
}

/** Whether an increment may leave this sum. */
export function isWithinBounds(sum: number, { max, min }: kvrpcpb.SumBounds): boolean {
  return min <= sum && sum <= max;
}

/** Removes an entry that has expired. */
export const expiryRule: Rule = (read, nowMs) => {
  const stored = read();
  return { write: stored !== undefined && hasExpired(stored, nowMs) ? 'expire' : undefined };
};

/** Deletes an entry unless it was written after a timestamp, so that a late copy of the request harms nothing. */
export function clearingRule(upTo: bigint): Rule {
  return (read) => {
    const stored = read();
    return { write: stored !== undefined && stored.commit <= upTo ? 'delete' : undefined };
  };
}

function increment(
  live: StoredEntry | undefined,
  { bounds, increment: by }: kvrpcpb.WriteEntryRequest,
  expiresAtMs: number | undefined,
): Decision {
  const before = live === undefined ? 0 : numberIn(live.value);
  if (Number.isNaN(before)) return refusal("the key's value is not a number");
  const number = before + by;
  if (bounds !== undefined && !isWithinBounds(number, bounds))
    return { answer: { isOutOfBounds: true, number: before } };
  if (!(Math.abs(number) <= Number.MAX_SAFE_INTEGER)) {
    return refusal('the sum would lie beyond ±(2^53 − 1), where numbers are not exact');
  }
  return { write: storedValue(String(number), expiresAtMs), answer: { number } };
}

function refusal(abort: string): Decision {
  return { answer: { error: kvrpcpb.KeyError.create({ abort }) } };
}

function hasExpired({ value }: StoredEntry, nowMs: number): boolean {
  return (expiryOf(value) ?? Number.POSITIVE_INFINITY) <= nowMs;
}
