import { kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import { assert, type TimerHandle, TransientMap } from '@flotilla/runtime';
import { clusterKeyOf, msBetween } from '@flotilla/txn-format';
import type { KeyRecords } from './records/key-records.ts';
import type { RegionSteps } from './region-steps.ts';
import type { RegionOutcome } from './region-storage.ts';

interface Reservation {
  readonly start: bigint;
  readonly keys: readonly Pick<KeyRecords, 'key' | 'name'>[];
  readonly bytes: number;
  readonly timer: TimerHandle;
}

/** Others wait this long for a client that has died with a reservation. */
const reservedMs = 1_000;
/** What a reserved key costs beside its own bytes. */
const keyBytes = 100;

const { create } = kvrpcpb.ReserveKeysResponse;

/**
 * Lets transactions queue for contended keys before they write anything. A transaction that loses in one region has otherwise locked
 * its keys in the others, and has to roll them back.
 *
 * This is an optimisation alone. A reservation is neither logged nor confirmed, and no prewrite heeds it.
 */
export class KeyReservations {
  readonly #steps: RegionSteps;
  /** By the `keyText` of each key. */
  readonly #reserved = new TransientMap<string, Reservation>();
  /** Invariant: the sum of the reservations that have not ended, and at most `reservedBytes`. */
  #bytes = 0;
  #isClosed = false;

  constructor(steps: RegionSteps) {
    this.#steps = steps;
  }

  /** Takes all keys of a request at once, and holds none of them while it waits. */
  async answer(request: kvrpcpb.ReserveKeysRequest): Promise<kvrpcpb.ReserveKeysResponse> {
    const { releases, startVersion: start, waitMs } = request;
    const { runtime, waiters } = this.#steps;
    let entered = this.#enter(request);
    if (entered.type === 'refused') return create({ regionError: entered.error });
    // A repeated request does not wait for its first copy.
    for (const { name } of entered.value.flat()) this.#endOf(name, start);
    if (releases) return create();
    const endMs = runtime.clock.monotonicMs() + waitMs;
    /** A lock that outlasts half of the wait may be that of a client that has died. The prewrite finds out. */
    let heedsLocks = true;
    for (let hasWaited = false; ; hasWaited = true) {
      const regions = entered.value;
      const all = regions.flat();
      const reserved = all.find(({ name }) => this.#reserved.has(name))?.key;
      let locked: Uint8Array | undefined;
      if (reserved === undefined) {
        locked = heedsLocks ? all.find((records) => isBeingCommitted(records, start))?.key : undefined;
        if (locked === undefined) {
          const changed = all.find(({ newest }) => newest.commit > start);
          const changedKey = changed === undefined ? 0 : positionOf(changed.key, request) + 1;
          for (const region of regions) this.#reserve(region, start);
          return create({ isReserved: true, changedKey, commitVersion: changed?.newest.commit ?? 0n, hasWaited });
        }
      }
      const nowMs = runtime.clock.monotonicMs();
      if (nowMs >= endMs || this.#isClosed) return create({ hasWaited: true });
      const limitMs = Math.min(endMs - nowMs, locked === undefined ? waitMs : waitMs / 2);
      await waiters.wait(clusterKeyOf((reserved ?? locked) as Uint8Array), Math.ceil(limitMs));
      if (locked !== undefined && runtime.clock.monotonicMs() - nowMs >= waitMs / 2 - 1) heedsLocks = false;
      entered = this.#enter(request);
      if (entered.type === 'refused') return create({ regionError: entered.error });
    }
  }

  /** Ends the reservations that hold any of some keys. */
  end(keys: readonly Uint8Array[]): void {
    for (const key of keys) if (this.#reserved.size > 0) this.#endOf(keyText(key));
  }

  close(): void {
    this.#isClosed = true;
    for (const reservation of new Set(this.#reserved.values())) this.#end(reservation);
  }

  /** The keys' records, by region. A further region that refuses its keys is left out: the client only believes that this store leads it. */
  #enter(request: kvrpcpb.ReserveKeysRequest): RegionOutcome<KeyRecords[][]> {
    const regions: KeyRecords[][] = [];
    for (const region of [request, ...request.further]) {
      const view = this.#steps.enter(region, { keys: region.keys });
      if (view.type === 'refused') {
        if (region === request) return view;
        continue;
      }
      const scope = this.#steps.scopeOf(view.value);
      regions.push(region.keys.map((key) => scope.records(key)));
    }
    return { type: 'done', value: regions };
  }

  /** Reserves the keys that one prewrite will take. A store without room reserves nothing, and lets the transaction go on. */
  #reserve(region: readonly KeyRecords[], start: bigint): void {
    const { hits, limits, runtime } = this.#steps;
    const bytes = region.reduce((sum, { key }) => sum + key.length + keyBytes, 0);
    if (bytes === 0 || this.#bytes + bytes > limits.reservedBytes || this.#isClosed) return;
    const keys = region.map(({ key, name }) => ({ key, name }));
    const timer = runtime.timers.after(reservedMs, () => this.#end(reservation));
    const reservation: Reservation = { start, keys, bytes, timer };
    for (const { name } of keys) this.#reserved.set(name, reservation);
    this.#bytes += bytes;
    hits.reservations += 1;
  }

  /** Ends the reservation of a key; with `start`, only that of this transaction. */
  #endOf(name: string, start?: bigint): void {
    const reservation = this.#reserved.get(name);
    if (reservation !== undefined && (start ?? reservation.start) === reservation.start) this.#end(reservation);
  }

  #end({ bytes, keys, timer }: Reservation): void {
    timer.cancel();
    this.#bytes -= bytes;
    assert(this.#bytes >= 0, 'a reservation ends once');
    for (const { key, name } of keys) {
      this.#reserved.delete(name);
      this.#steps.waiters.wake(clusterKeyOf(key));
    }
  }
}

/** The position of a key among those of all regions of a request. */
function positionOf(key: Uint8Array, request: kvrpcpb.ReserveKeysRequest): number {
  return [request, ...request.further].flatMap(({ keys }) => keys).indexOf(key);
}

/** Whether a key has the lock of a commit whose ttl was not over at `start`. Any other lock is left to the prewrite, which finds out about its transaction. */
function isBeingCommitted({ lock }: KeyRecords, start: bigint): boolean {
  return lock !== undefined && lock.kind !== 'pessimistic' && msBetween(lock.start, start) < lock.ttl;
}
