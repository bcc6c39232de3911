// Answers the requests by which a transaction takes, renews and releases its claim.
import { kvrpcpb } from '@flotilla/protocol';
import type { Timers } from '@flotilla/runtime';
import { holdsKey } from '@flotilla/txn-format';
import type { ClaimPart, RegionClaim } from './claims/region-claim.ts';
import { lockedError, maxKeyErrors } from './key-error.ts';
import { checkRegion } from './region-check.ts';
import { contextOf, type RegionSteps } from './region-steps.ts';
import type { RequestScope } from './request-scope.ts';

type Request = kvrpcpb.ClaimKeysRequest;
type Response = kvrpcpb.ClaimKeysResponse;

/** A claim ends this long after its last request, and the time for which its client may be busy. So a dead client's claim ends too. */
const leaseMs = 1_000;
const maxBusyMs = 600_000;
/** A claim looks at no more locks in a range. One that it misses may cost a run. */
const maxRangeLocks = 4_096;

const { create } = kvrpcpb.ClaimKeysResponse;

/** Waits for a claim's turn, and then for the locks on its keys and in its ranges. */
export async function answerClaim(request: Request, steps: RegionSteps): Promise<Response> {
  const { busyMs = 0, overrulesAfterMs, ranges, readKeys, releases, renews, writtenKeys } = request;
  const { claims, runtime } = steps;
  const context = contextOf(request);
  const entered = checkRegion(steps.storage, context, { keys: [...writtenKeys, ...readKeys], ranges });
  if (entered.type === 'refused') return create({ regionError: entered.error });
  const known = claims.of(request) ?? (releases || renews ? claims.withPart(request) : undefined);
  const isNew = known?.state !== 'overruled' && known?.parts.has(request.part) !== true;
  const joins = isNew && !releases && !renews && writtenKeys.length + readKeys.length + ranges.length > 0;
  const claim = joins ? claims.join(context, request) : known;
  // A store without room keeps nothing, and lets the transaction run.
  if (claim === undefined) return create({ isHeld: true });
  if (joins) steps.hits.reservations += 1;
  const part = claim.parts.get(request.part);
  claim.asking += 1;
  claim.lease?.cancel();
  try {
    if (request.passedLock !== undefined) claim.letPass([request.passedLock]);
    let response = create({ isHeld: part?.place.isHeld !== false });
    if (part !== undefined && !releases && !renews && claim.state === 'live') {
      if (overrulesAfterMs !== undefined && !part.place.isHeld) claims.overruleFor(claim, part, overrulesAfterMs);
      if (!part.place.isHeld) await within(runtime.timers, request.waitMs, part.place.turn);
      response = part.place.isHeld ? await awaitLocks(request, claim, part, steps) : create();
    }
    // The client asks again in the region that has the keys now, and would not release a place in this line.
    if (response.regionError?.epochNotMatch !== undefined) claims.end(claim);
    if (claims.hasFollowers(claim)) claim.noteInTheWay();
    const isOverruled = claim.state === 'overruled' || undefined;
    const isAborted = steps.notes.isAbortOrdered(claim.age) || undefined;
    return { ...response, isOverruled, isAborted, inTheWayMs: Math.floor(claim.inTheWayMs) || undefined };
  } finally {
    claim.asking -= 1;
    if (releases) claims.end(claim);
    const lastsMs = leaseMs + (part?.isGranted !== false ? Math.min(busyMs, maxBusyMs) : 0);
    if (claim.asking === 0 && claim.state !== 'ended')
      claim.lease = runtime.timers.after(lastsMs, () => claims.end(claim));
  }
}

/** A run that began beside a lock would lose again. The latches let the writes pass that were under way before the claim was held. */
async function awaitLocks(
  request: Request,
  claim: RegionClaim,
  part: ClaimPart,
  steps: RegionSteps,
): Promise<Response> {
  const { clock } = steps.runtime;
  const endMs = clock.monotonicMs() + request.lockWaitMs;
  const inRanges = request.ranges.length === 0 ? [] : await keysInUse(request, part, steps);
  const keys = [...request.writtenKeys, ...request.readKeys, ...inRanges];
  const decide = (scope: RequestScope): Response => {
    const errors = locksOn(keys, request.writtenKeys.length, scope);
    part.isGranted = errors.length === 0;
    claim.letPass(errors.flatMap(({ locked }) => locked?.lockVersion ?? []));
    return create({ isHeld: claim.state === 'live', errors });
  };
  while (true) {
    const response = await steps.change(request, create, { keys, isGroup: true, decide, isFinal: () => true });
    const lock = response.errors[0]?.locked;
    const leftMs = Math.floor(endMs - clock.monotonicMs());
    if (lock === undefined || leftMs <= 0 || claim.state !== 'live') return response;
    await steps.waiters.wait(contextOf(request), lock, leftMs);
  }
}

/** The keys in a part's ranges that are locked, or may be by a step under way. If the region refuses, it refuses the step that follows too. */
async function keysInUse(request: Request, part: ClaimPart, steps: RegionSteps): Promise<Uint8Array[]> {
  const view = steps.storage.view(contextOf(request));
  if (view.type === 'refused') return [];
  const locked = steps.knowledge.memory(view.value).locked.names();
  const keys: Uint8Array[] = (locked ?? steps.latches.names())
    .filter((name) => part.keys.ranges.some(({ end, start }) => name >= start && (end === undefined || name < end)))
    .slice(0, maxRangeLocks)
    .map((name) => Buffer.from(name, 'latin1'))
    .filter((key) => holdsKey(view.value, key));
  if (locked !== undefined) return keys;
  for (const range of request.ranges) {
    const { locks } = await steps.findLocks(contextOf(request), { ...range, limit: maxRangeLocks - keys.length });
    for (const { key } of locks) keys.push(key);
  }
  return keys;
}

/**
 * The locks that would spoil the claim's run, where the first `written` keys are written. A key that is only read may stay locked for update,
 * since the claim keeps the lock's holder from writing the key.
 */
function locksOn(keys: readonly Uint8Array[], written: number, scope: RequestScope): kvrpcpb.KeyError[] {
  const errors: kvrpcpb.KeyError[] = [];
  for (const [at, key] of keys.entries()) {
    const { lock } = scope.records(key);
    const isInTheWay = at < written || lock?.kind === 'put' || lock?.kind === 'delete';
    if (lock !== undefined && isInTheWay && errors.push(lockedError(key, lock)) === maxKeyErrors) break;
  }
  return errors;
}

function within(timers: Timers, waitMs: number, awaited: Promise<void>): Promise<void> {
  return new Promise((resolve) => {
    const timer = timers.after(waitMs, resolve);
    void awaited.then(() => {
      timer.cancel();
      resolve();
    });
  });
}
