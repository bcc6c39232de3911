import type { errorpb, flotillapb, kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import { assert, clientOf, noteWait, type Runtime } from '@flotilla/runtime';
import { type ReservationPlace, ReservationQueue, type ReservedKeys } from '@flotilla/txn-format';
import type { TakenKey } from '../records/record-changes.ts';
import { RegionReservation, type ReservationPart } from './region-reservation.ts';

interface RegionReservations {
  readonly queue: ReservationQueue;
  /** The live and the overruled reservations, by their ids. */
  readonly byId: Map<number, RegionReservation>;
}

/** What a request that writes or locks keys says of reservations. A request that says nothing is kept out by every reservation. */
export interface Writer {
  readonly context: kvrpcpb.Context | undefined;
  readonly claimId?: number | undefined;
  readonly startVersion?: bigint | undefined;
  /** Whether the writer has waited for most of its time, and ends the reservations in its way. */
  readonly overrules?: boolean | undefined;
}

/** A key that a writer cannot have, and the reservation that keeps it. */
export interface KeptKey {
  readonly key: Uint8Array;
  readonly reservation: RegionReservation;
}

/** Commits the expiry of entries. */
type Expire = (context: kvrpcpb.Context, keys: readonly Uint8Array[]) => Promise<unknown>;

/**
 * Writers wait in the store for a reservation that is younger than this. After twice this time, a client's admission takes their requests
 * for stuck.
 */
const briefMs = 100;
/** Writers that wait at their clients have half of a reservation's time to come back, and at most this long. */
const maxReturnMs = 250;
/** The sweeper comes back for further entries by itself. */
const maxExpired = 1_024;
/** The memory of all reservations of a store. A key counts as its own bytes and `bytesPerKey`. */
const maxBytes = 64 * 1024 * 1024;
const bytesPerKey = 200;

/**
 * The reservations of transactions that have lost a run, for the regions that a store leads. Reservations get their keys in the order of
 * their age, and `RegionSteps.change` keeps every other writer from the keys of a held reservation.
 *
 * A reservation that ends stays in the wait queue until the writers that have waited for it have had their turn. So waiting reservations
 * keep no writer out for good.
 *
 * Reservations only decide who goes first. They are neither logged nor confirmed, and a reservation that is lost costs its transaction a run.
 */
export class KeyReservations {
  readonly #runtime: Runtime;
  readonly #expire: Expire;
  /** Only regions that have reservations. */
  readonly #regions = new Map<number, RegionReservations>();
  /** The live reservations, by their names. */
  readonly #live = new Map<string, RegionReservation>();
  /** Invariant: the sum of the reservations that have not ended, and at most `maxBytes`. */
  #bytes = 0;
  #joined = 0;
  #isClosed = false;

  constructor(runtime: Runtime, expire: Expire) {
    this.#runtime = runtime;
    this.#expire = expire;
  }

  get heldCount(): number {
    return [...this.#live.values()].filter(({ isHeld }) => isHeld).length;
  }

  live(): RegionReservation[] {
    return [...this.#live.values()];
  }

  /** The writers that wait for a reservation, and the reservations that wait in line for one of the keys that it writes. */
  waitersOf(reservation: RegionReservation): flotillapb.KeyWaiter[] {
    const waiters = reservation.waiting.list();
    if (!this.hasFollowers(reservation)) return waiters;
    const written = new Set([...reservation.parts.values()].flatMap(({ keys }) => keys.written));
    for (const other of this.#regions.get(reservation.context.regionId)?.byId.values() ?? []) {
      const open = other.state === 'live' ? [...other.parts.values()].filter(({ place }) => !place.isHeld) : [];
      const name = open.flatMap(({ keys }) => [...keys.written, ...keys.read]).find((one) => written.has(one));
      if (name === undefined || other === reservation) continue;
      const key = Buffer.from(name, 'latin1');
      waiters.push({ client: clientOf(other.context), key, waitedMs: Math.round(other.inLineMs), idleMs: 0 });
    }
    return waiters;
  }

  /** Whether a region has reservations, which is rare. */
  hasAny(regionId: number): boolean {
    return this.#regions.size > 0 && this.#regions.has(regionId);
  }

  /** The reservation that a request names as its own. */
  of({ claimId = 0, context }: Writer): RegionReservation | undefined {
    return this.#regions.get(context?.regionId ?? 0)?.byId.get(claimId);
  }

  /**
   * The reservation that has a request's part, in whichever region. After a split, the part's first key may lead to another region than the
   * reservation's.
   */
  withPart({ claimId, part }: kvrpcpb.ClaimKeysRequest): RegionReservation | undefined {
    for (const { byId } of this.#regions.values()) {
      const reservation = byId.get(claimId);
      if (reservation?.parts.has(part)) return reservation;
    }
    return undefined;
  }

  /** The first of some keys that a reservation keeps from a writer. A writer that overrules ends such reservations instead. */
  firstKept(regionId: number, keys: readonly TakenKey[], writer: Writer): KeptKey | undefined {
    if (!this.hasAny(regionId)) return undefined;
    for (const { key, lock, name } of keys) {
      for (const { reservation, place } of this.#holdersOf(regionId, name)) {
        if (reservation.id === writer.claimId || reservation.letsPass(writer.startVersion)) continue;
        // The writer has locked the key for update, and the reservation may be about to wait for that lock.
        if (lock !== undefined && !reservation.isGranted(place)) continue;
        if (writer.overrules !== true) return { key, reservation };
        this.end(reservation, 'overruled');
      }
    }
    return undefined;
  }

  /**
   * Lets a refused writer wait for a young reservation, and try `again`. Resolves with the last answer, which may still be a reservation's
   * refusal.
   */
  async retryBriefly<Response extends { readonly regionError: errorpb.Error | undefined }>(
    refused: Response,
    context: kvrpcpb.Context,
    again: () => Promise<Response>,
  ): Promise<Response> {
    const { maxExecutionDurationMs } = context;
    noteWait(context);
    const { clock } = this.#runtime;
    // A wait until the caller's deadline would leave the outcome of its write unknown.
    const endMs = clock.monotonicMs() + Math.min(briefMs, (maxExecutionDurationMs || Number.POSITIVE_INFINITY) / 4);
    const met: RegionReservation[] = [];
    let onAnswer = (): void => {};
    const answered = new Promise<void>((resolve) => {
      onAnswer = resolve;
    });
    try {
      for (let response = refused; ; response = await again()) {
        const { claim: name, claimedKey } = response.regionError?.serverIsBusy ?? {};
        if (name === undefined || claimedKey === undefined) return response;
        const reservation = this.#live.get(name);
        const waitMs = Math.min(endMs - clock.monotonicMs(), briefMs - (reservation?.heldMs ?? 0));
        if (reservation === undefined && waitMs > 0) continue;
        if (reservation === undefined) return response;
        met.push(reservation);
        reservation.writers.add(answered);
        if (waitMs > 0 && (await reservation.awaitChange(context, claimedKey, waitMs))) continue;
        reservation.hasSentAway = true;
        return response;
      }
    } finally {
      for (const { writers } of met) writers.delete(answered);
      onAnswer();
    }
  }

  /** Waits for the reservation that a refusal has named. Resolves with whether the reservation is still in the way. */
  async awaitEnd({ claim: reservation = '', context, key, waitMs }: kvrpcpb.AwaitUnlockRequest): Promise<boolean> {
    return (await this.#live.get(reservation)?.awaitChange(context, key, waitMs)) === false;
  }

  /** Has an entry expire as soon as the reservation that keeps it has ended. */
  putOffExpiry({ reservation, key }: KeptKey): void {
    if (reservation.expired.size < maxExpired) reservation.expired.set(keyText(key), key);
  }

  /**
   * Whether a transaction may commit although an entry that it has read has expired. While reservations put the expiry off, some readers have seen
   * the entry and others have not. So only one of them may commit: the one whose reservation is the oldest.
   */
  outlastsExpiry(reader: Writer, key: Uint8Array): boolean {
    const holders = this.#holdersOf(reader.context?.regionId ?? 0, keyText(key));
    const [oldest] = holders.filter(({ reservation }) => reservation.mayOutlastExpiry);
    if (oldest === undefined || oldest.reservation.id !== reader.claimId) return false;
    for (const { reservation } of holders) reservation.mayOutlastExpiry = reservation === oldest.reservation;
    return true;
  }

  /** Adds a request's part to its reservation, which may be new. Returns `undefined` if the store has no room. */
  join(context: kvrpcpb.Context, request: kvrpcpb.ClaimKeysRequest): RegionReservation | undefined {
    const { age, claimId, part, ranges, readKeys, writtenKeys } = request;
    const { regionId } = context;
    const named = [...writtenKeys, ...readKeys, ...ranges.flatMap(({ endKey, startKey }) => [startKey, endKey])];
    const bytes = named.reduce((sum, { length }) => sum + length + bytesPerKey, 8 * bytesPerKey);
    if (this.#bytes + bytes > maxBytes || this.#isClosed) return undefined;
    const region: RegionReservations = this.#regions.get(regionId) ?? {
      queue: new ReservationQueue(),
      byId: new Map(),
    };
    this.#joined += 1;
    const reservation =
      this.of(request) ?? new RegionReservation(request, `${regionId} ${this.#joined}`, context, this.#runtime);
    assert(reservation.state === 'live', 'only a live reservation grows');
    const keys = reservedKeysOf(request);
    reservation.parts.set(part, { keys, place: placeIn(region.queue, age, reservation, keys), isGranted: false });
    reservation.bytes += bytes;
    this.#bytes += bytes;
    region.byId.set(claimId, reservation);
    this.#regions.set(regionId, region);
    this.#live.set(reservation.name, reservation);
    return reservation;
  }

  /** Ends the reservations before a waiting part that have been held for `heldMs`. If there were any, the part goes first. */
  overruleFor(reservation: RegionReservation, part: ReservationPart, heldMs: number): void {
    const { byId, queue } = this.#regions.get(reservation.context.regionId) as RegionReservations;
    const ahead = queue.holdersAheadOf(part.place).flatMap(({ owner }) => byId.get(owner) ?? []);
    const long = ahead.filter((other) => other.isHeld && other.heldMs >= heldMs);
    if (long.length === 0) return;
    const former = part.place;
    part.place = placeIn(queue, 0n, reservation, part.keys);
    queue.leave(former);
    for (const other of long) {
      other.hasSentAway = false;
      this.end(other, 'overruled');
    }
  }

  /** Whether other reservations wait in line for this one. */
  hasFollowers({ context, parts }: RegionReservation): boolean {
    const queue = this.#regions.get(context.regionId)?.queue;
    return [...parts.values()].some(({ place }) => place.isHeld && queue?.hasFollowers(place));
  }

  /** Lets writers have a reservation's keys at once, and the next reservations after them. */
  end(reservation: RegionReservation | undefined, state: 'ended' | 'overruled' = 'ended'): void {
    if (reservation === undefined || reservation.state === 'ended') return;
    const { regionId } = reservation.context;
    const region = this.#regions.get(regionId) as RegionReservations;
    const wasLive = this.#live.delete(reservation.name);
    reservation.state = state;
    if (state === 'ended') {
      reservation.lease?.cancel();
      region.byId.delete(reservation.id);
      this.#bytes -= reservation.bytes;
      assert(this.#bytes >= 0, 'a reservation ends once');
    }
    const leave = (): void => {
      if (wasLive) for (const { place } of reservation.parts.values()) region.queue.leave(place);
      if (region.byId.size + region.queue.size === 0 && this.#regions.get(regionId) === region)
        this.#regions.delete(regionId);
    };
    const turns = wasLive && !this.#isClosed ? this.#turnsAfter(reservation) : [];
    reservation.wake();
    if (turns.length === 0) leave();
    else void Promise.allSettled(turns).then(leave);
  }

  /** Ends all reservations in a region that the store no longer leads, so that those who wait find the new leader. */
  forget(regionId: number): void {
    for (const reservation of [...(this.#regions.get(regionId)?.byId.values() ?? [])]) this.end(reservation);
    this.#regions.delete(regionId);
  }

  close(): void {
    this.#isClosed = true;
    for (const regionId of [...this.#regions.keys()]) this.forget(regionId);
  }

  /** What has to happen between a reservation and the next. */
  #turnsAfter({ context, expired, hasSentAway, heldMs, writers }: RegionReservation): Promise<unknown>[] {
    const turns: Promise<unknown>[] = [...writers];
    // Not in this turn, which may be in the middle of another step's decision.
    if (expired.size > 0) turns.push(Promise.resolve().then(() => this.#expire(context, [...expired.values()])));
    if (hasSentAway) turns.push(this.#runtime.timers.sleep(Math.min(maxReturnMs, heldMs / 2)));
    return turns;
  }

  /** The live reservations that hold the key with this `keyText`. */
  #holdersOf(
    regionId: number,
    name: string,
  ): { readonly reservation: RegionReservation; readonly place: ReservationPlace }[] {
    const region = this.#regions.get(regionId);
    const holders = [];
    for (const place of region?.queue.holdersOf(name) ?? []) {
      const reservation = region?.byId.get(place.owner);
      if (reservation?.state === 'live') holders.push({ reservation, place });
    }
    return holders;
  }
}

function placeIn(
  queue: ReservationQueue,
  age: bigint,
  reservation: RegionReservation,
  keys: ReservedKeys,
): ReservationPlace {
  const place = queue.join(age, reservation.id, keys);
  void place.turn.then(() => place.isHeld && reservation.noteHeld());
  return place;
}

function reservedKeysOf({ ranges, readKeys, writtenKeys }: kvrpcpb.ClaimKeysRequest): ReservedKeys {
  const written = new Set(writtenKeys.map(keyText));
  return {
    written: [...written].sort(),
    read: [...new Set(readKeys.map(keyText))].filter((name) => !written.has(name)),
    ranges: ranges.map(({ endKey, startKey }) => ({ start: keyText(startKey), end: keyText(endKey) || undefined })),
  };
}
