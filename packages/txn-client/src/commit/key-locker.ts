import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import { compareKeys, keyText } from '@flotilla/region';
import type { ClientDependencies } from '../client/client-dependencies.ts';
import { type GroupAnswer, type PlacedKey, routable } from '../client/region-requests.ts';
import type { ReservedKey } from '../client/shared-lock-waits.ts';
import { lostTo } from '../contention/contention-errors.ts';
import type { Reservation } from '../contention/reservation.ts';
import { reservationIn, yieldToReservation } from '../contention/reservation-wait.ts';
import { TransactionError } from '../input/transaction-error.ts';
import type { CallTime } from '../time/call-time.ts';
import type { HeldLocks } from './held-locks.ts';
import { KeyWait } from './key-wait.ts';
import { refusalOf } from './prewriter.ts';
import { undo } from './undo.ts';

/** What the locking of keys needs of its transaction. */
export interface LockingTransaction {
  readonly locks: HeldLocks;
  /** The reservation under which the transaction runs again, if it does. */
  readonly reservation: Reservation | undefined;
  /** Whether the newest values are wanted, whatever the snapshot has. */
  readonly takesNewest?: true;
  /** How long a transaction that may run again waits for another's reservation; not at all unless given. */
  readonly reservationPatienceMs?: number | undefined;
  hasRead(): boolean;
  mayRunAgain(): boolean;
  /** @throws {TransactionError} once the transaction has ended, or has tried to commit. */
  checkOpen(): void;
  /** Makes the snapshot include a commit of a key that is locked now, or else ends the transaction. */
  catchUp(commit: bigint, key: Uint8Array): Promise<void>;
}

/** Takes the value of a key that is locked now; `undefined` for an absent one. */
export type TakeValue = (key: Uint8Array, value: Uint8Array | undefined) => Promise<void> | undefined;

/** Each lock of a request holds a copy of the primary key, which may have 8 KiB. */
const maxKeysPerRequest = 256;

/**
 * Locks the keys of one `getForUpdate` or `getManyForUpdate`, region after region in the order of the keys.
 *
 * A key may have changed since the snapshot. The transaction's first call then begins the transaction anew, as long as it holds no lock. The
 * rest of that call, and a run under a reservation, take the newest value and have the snapshot catch up. Any other call has a conflict.
 */
export class KeyLocker {
  /** Whether a key may be locked although no answer has said so. */
  hasLostAnswer = false;
  readonly #tx: LockingTransaction;
  readonly #isFirst: boolean;
  readonly #time: CallTime;
  readonly #deps: ClientDependencies;
  #keysPerRequest = maxKeysPerRequest;

  constructor(tx: LockingTransaction, isFirst: boolean, time: CallTime, deps: ClientDependencies) {
    this.#tx = tx;
    this.#isFirst = isFirst;
    this.#time = time;
    this.#deps = deps;
  }

  /** Resolves with the values, in the order of `keys`. */
  async lock(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    const values = new Map<string, Uint8Array | undefined>();
    await this.lockEach(keys, (key, value) => void values.set(keyText(key), value));
    return keys.map((key) => values.get(keyText(key)));
  }

  /** Hands each value to `take` before further keys are locked, so that only one answer's values are in memory. */
  async lockEach(keys: readonly Uint8Array[], take: TakeValue): Promise<void> {
    const sorted = [...keys].sort(compareKeys);
    const placed = sorted.map((key) => routable({ key }));
    const wait = new KeyWait(sorted, this.#tx.locks, this.#tx.reservation, this.#deps);
    try {
      for (let from = 0; from < placed.length;) {
        const { items, response } = await this.#lockSome(placed.slice(from, from + maxKeysPerRequest), wait);
        const locked = items.map(({ key }) => key);
        wait.noteLocked();
        this.#keep(locked);
        if (response.newestCommitTs) await this.#tx.catchUp(response.newestCommitTs, locked[0] as Uint8Array);
        for (const [at, { isFound, value }] of response.values.entries()) {
          const taking = take(locked[at] as Uint8Array, isFound ? value : undefined);
          if (taking !== undefined) await taking;
        }
        from += items.length;
      }
    } finally {
      wait.end();
    }
  }

  /** Locks the first keys, as far as one region and one answer have them. */
  async #lockSome(open: readonly PlacedKey[], wait: KeyWait) {
    const [tx, time] = [this.#tx, this.#time];
    let overrules: true | undefined;
    for (let conflicts = 0; ;) {
      if (this.#mayBeginAnew) await this.#beginAnew();
      tx.checkOpen();
      let answer: GroupAnswer<PlacedKey, kvrpcpb.PessimisticLockResponse>;
      try {
        answer = await this.#ask(open.slice(0, this.#keysPerRequest), wait, overrules);
      } catch (cause) {
        const reserved = reservationIn(cause);
        if (reserved === undefined) throw cause;
        overrules = await this.#waitFor(reserved);
        continue;
      }
      const [error] = answer.response.errors;
      if (error === undefined) return answer;
      if (error.locked !== undefined || error.takenKey !== undefined) await wait.behind(error.locked, time);
      else if (error.conflict !== undefined && this.#mayBeginAnew) {
        // One of several busy keys would nearly always change between the new start and the lock.
        conflicts += open.length;
        if (conflicts > 2) await wait.behind(undefined, time);
      } else if (error.abort !== '' && answer.items.length > 1) {
        // The values may be too large for one answer.
        this.#keysPerRequest = Math.ceil(answer.items.length / 4);
      } else throw refusalOf(error);
    }
  }

  /** Others wait as long for the keys that this run has, so a run that can be repeated gives way. */
  async #waitFor(reserved: ReservedKey): Promise<true | undefined> {
    const [tx, time] = [this.#tx, this.#time];
    const wait = (mostMs: number) => yieldToReservation(reserved, this.#deps, time, { mayHaveLocks: true, mostMs });
    if (!tx.mayRunAgain()) return wait(time.waitLeftMs);
    if (tx.reservationPatienceMs === undefined) throw lostTo(reserved.key);
    return wait(Math.min(tx.reservationPatienceMs, time.waitLeftMs)).catch((error: TransactionError) => {
      throw error.code === 'lockTimeout' ? lostTo(reserved.key) : error;
    });
  }

  /** The error for a failure of `lock`. After a lost answer the transaction has to end: a prewrite would take an unknown lock for its own work. */
  explain(cause: unknown, key: Uint8Array | undefined): TransactionError {
    const error = this.#time.explain(cause);
    if (!this.hasLostAnswer || error.code !== 'lockTimeout') return error;
    const text = `the answer to a request for a lock was lost (${error.message})`;
    return new TransactionError('conflict', text, { key, cause });
  }

  #ask(open: readonly PlacedKey[], wait: KeyWait, overrules: true | undefined) {
    const { reservation, locks } = this.#tx;
    const catchesUp = !this.#mayBeginAnew && (reservation !== undefined || (this.#isFirst && locks.hasKeysForUpdate));
    const build = (items: readonly PlacedKey[], context: kvrpcpb.Context) => {
      const keys = items.map(({ key }) => key);
      return kvrpcpb.PessimisticLockRequest.create({
        context,
        ...wait.fieldsFor(context, keys),
        keys,
        primaryLock: locks.primary ?? (keys[0] as Uint8Array),
        startVersion: locks.start,
        lockTtl: locks.ttlMs(),
        forUpdateTs: locks.start,
        returnValues: true,
        overrules,
        takesNewest: catchesUp || this.#tx.takesNewest,
      });
    };
    const onUnknownOutcome = (): void => {
      this.hasLostAnswer = true;
    };
    const request = { name: 'lock', method: flotillapb.Transactions.kvPessimisticLock, build, onUnknownOutcome };
    return this.#deps.requests.group(open, request, this.#time.options);
  }

  #keep(locked: readonly Uint8Array[]): void {
    const { reservation, locks } = this.#tx;
    try {
      this.#tx.checkOpen();
    } catch (error) {
      // The transaction has ended or tried to commit meanwhile, without knowing of these locks.
      const keys = locked.filter((key) => !locks.isLockedForUpdate(key));
      const givenUp = { start: locks.start, keys, isPrewritten: false, hasConflict: false };
      const [primary] = keys;
      if (primary !== undefined) this.#deps.inBackground(() => undo({ ...givenUp, primary }, this.#deps));
      throw error;
    }
    for (const key of locked) locks.addForUpdate(key);
    locks.keepAlive();
    reservation?.prolong();
  }

  get #mayBeginAnew(): boolean {
    return this.#isFirst && !this.#tx.hasRead();
  }

  /** Moves the start to now, unless another call has begun to read the snapshot, or to commit. */
  async #beginAnew(): Promise<void> {
    const startMs = this.#deps.runtime.clock.monotonicMs();
    const start = await this.#time.timestamp(this.#deps.timestamps);
    if (this.#mayBeginAnew && this.#tx.locks.isOpen) this.#tx.locks.moveStart(start, startMs);
  }
}
