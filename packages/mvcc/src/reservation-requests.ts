// Answers the requests by which a transaction takes, renews and releases its reservation.
import { kvrpcpb } from '@flotilla/protocol';
import type { Timers } from '@flotilla/runtime';
import { holdsKey } from '@flotilla/txn-format';
import { lockedError, maxKeyErrors } from './key-error.ts';
import { checkRegion } from './region-check.ts';
import { contextOf, type RegionSteps } from './region-steps.ts';
import type { RequestScope } from './request-scope.ts';
import type { RegionReservation, ReservationPart } from './reservations/region-reservation.ts';

type Request = kvrpcpb.ClaimKeysRequest;
type Response = kvrpcpb.ClaimKeysResponse;

/** A reservation ends this long after its last request, and the time for which its client may be busy. So a dead client's reservation ends too. */
const leaseMs = 1_000;
const maxBusyMs = 600_000;
/** A reservation looks at no more locks in a range. One that it misses may cost a run. */
const maxRangeLocks = 4_096;

const { create } = kvrpcpb.ClaimKeysResponse;

/** Waits for a reservation's turn, and then for the locks on its keys and in its ranges. */
export async function answerReservation(request: Request, steps: RegionSteps): Promise<Response> {
  const { busyMs = 0, overrulesAfterMs, ranges, readKeys, releases, renews, writtenKeys } = request;
  const { reservations, runtime } = steps;
  const context = contextOf(request);
  const entered = checkRegion(steps.storage, context, { keys: [...writtenKeys, ...readKeys], ranges });
  if (entered.type === 'refused') return create({ regionError: entered.error });
  const known = reservations.of(request) ?? (releases || renews ? reservations.withPart(request) : undefined);
  const isNew = known?.state !== 'overruled' && known?.parts.has(request.part) !== true;
  const joins = isNew && !releases && !renews && writtenKeys.length + readKeys.length + ranges.length > 0;
  const reservation = joins ? reservations.join(context, request) : known;
  // A store without room keeps nothing, and lets the transaction run.
  if (reservation === undefined) return create({ isHeld: true });
  if (joins) steps.hits.reservations += 1;
  const part = reservation.parts.get(request.part);
  reservation.asking += 1;
  reservation.lease?.cancel();
  try {
    if (request.passedLock !== undefined) reservation.letPass([request.passedLock]);
    let response = create({ isHeld: part?.place.isHeld !== false });
    if (part !== undefined && !releases && !renews && reservation.state === 'live') {
      if (overrulesAfterMs !== undefined && !part.place.isHeld)
        reservations.overruleFor(reservation, part, overrulesAfterMs);
      if (!part.place.isHeld) await within(runtime.timers, request.waitMs, part.place.turn);
      response = part.place.isHeld ? await awaitLocks(request, reservation, part, steps) : create();
    }
    // The client asks again in the region that has the keys now, and would not release a place in this wait queue.
    if (response.regionError?.epochNotMatch !== undefined) reservations.end(reservation);
    if (reservations.hasFollowers(reservation)) reservation.noteInTheWay();
    const isOverruled = reservation.state === 'overruled' || undefined;
    const isAborted = steps.notes.isAbortOrdered(reservation.age) || undefined;
    return { ...response, isOverruled, isAborted, inTheWayMs: Math.floor(reservation.inTheWayMs) || undefined };
  } finally {
    reservation.asking -= 1;
    if (releases) reservations.end(reservation);
    const lastsMs = leaseMs + (part?.isGranted !== false ? Math.min(busyMs, maxBusyMs) : 0);
    if (reservation.asking === 0 && reservation.state !== 'ended')
      reservation.lease = runtime.timers.after(lastsMs, () => reservations.end(reservation));
  }
}

/** A run that began beside a lock would lose again. The latches let the writes pass that were under way before the reservation was held. */
async function awaitLocks(
  request: Request,
  reservation: RegionReservation,
  part: ReservationPart,
  steps: RegionSteps,
): Promise<Response> {
  const { clock } = steps.runtime;
  const endMs = clock.monotonicMs() + request.lockWaitMs;
  const inRanges = request.ranges.length === 0 ? [] : await keysInUse(request, part, steps);
  const keys = [...request.writtenKeys, ...request.readKeys, ...inRanges];
  const decide = (scope: RequestScope): Response => {
    const errors = locksOn(keys, request.writtenKeys.length, scope);
    part.isGranted = errors.length === 0;
    reservation.letPass(errors.flatMap(({ locked }) => locked?.lockVersion ?? []));
    return create({ isHeld: reservation.state === 'live', errors });
  };
  while (true) {
    const response = await steps.change(request, create, { keys, hasEntered: true, decide, isFinal: () => true });
    const lock = response.errors[0]?.locked;
    const leftMs = Math.floor(endMs - clock.monotonicMs());
    if (lock === undefined || leftMs <= 0 || reservation.state !== 'live') return response;
    await steps.waiters.wait(contextOf(request), lock, leftMs);
  }
}

/** The keys in a part's ranges that are locked, or may be by a step under way. If the region refuses, it refuses the step that follows too. */
async function keysInUse(request: Request, part: ReservationPart, steps: RegionSteps): Promise<Uint8Array[]> {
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
 * The locks that would spoil the reservation's run, where the first `written` keys are written. A key that is only read may stay locked for update,
 * since the reservation keeps the lock's holder from writing the key.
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
