// What each write to an entry of a collection does, given the entry as it is. A leader decides by these rules, and so does
// a client where the collection has indexes.
import { kvrpcpb } from '@flotilla/protocol';
import { contentOf, expiryOf, numberIn, storedValue, withFixedExpiry } from './entry-value.ts';
import { applyPatch, type Patched, type Sum, zeroFor } from './patches/patch.ts';
import { patchStored } from './patches/stored-patch.ts';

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
  const { hasCondition, ifCommitTs, ifStartTs, key, op, value } = request;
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
    if (op === EntryOp.PatchEntry) return patch(live, request, nowMs);
    const wanted = expiryOf(withFixedExpiry(value, nowMs));
    if (op === EntryOp.TouchEntry) return { write: live && storedValue(contentOf(live.value), wanted) };
    return increment(live, request, live === undefined ? wanted : expiryOf(live.value));
  };
}

/** The patch that `increment` is, applied to a value. An absent one is `undefined`, and counts as 0. */
export function incremented<Amount extends number | bigint>(
  present: unknown,
  by: Amount,
  bounds: Pick<Sum, 'min' | 'max'> | undefined,
): Patched<Amount> {
  const sums = [{ path: '', by, min: bounds?.min, max: bounds?.max }];
  return applyPatch(present, { sums, initial: zeroFor(sums) }) as Patched<Amount>;
}

/** Removes an entry that has expired. */
export const expiryRule: Rule = (read, nowMs) => {
  const stored = read();
  return { write: stored !== undefined && hasExpired(stored, nowMs) ? 'expire' : undefined };
};

function increment(
  live: StoredEntry | undefined,
  { bounds, increment: by }: kvrpcpb.WriteEntryRequest,
  expiresAtMs: number | undefined,
): Decision {
  const { refusal, value: number } = incremented(live && numberIn(live.value), by, bounds);
  if (refusal === undefined) return { write: storedValue(String(number), expiresAtMs), answer: { number } };
  if (refusal.beyond !== undefined) return { answer: { isOutOfBounds: true, number: refusal.beyond.value } };
  return { answer: { error: kvrpcpb.KeyError.create({ abort: refusal.reason }) } };
}

function patch(
  live: StoredEntry | undefined,
  { key, value: sent }: kvrpcpb.WriteEntryRequest,
  nowMs: number,
): Decision {
  const { refusal, value } = patchStored(live?.value, sent);
  if (refusal !== undefined) return { answer: { refusedPatch: { ...refusal, key } } };
  const write = withFixedExpiry(value, nowMs);
  return { write, answer: { patched: write } };
}

function hasExpired({ value }: StoredEntry, nowMs: number): boolean {
  return (expiryOf(value) ?? Number.POSITIVE_INFINITY) <= nowMs;
}
