import { during } from '@flotilla/client';
import type { kvrpcpb } from '@flotilla/protocol';
import type { ClientDependencies } from '../client/client-dependencies.ts';
import { lockedBy } from '../contention/contention-errors.ts';
import { lockTimeout, yieldTo } from '../contention/lock-wait.ts';
import { Reservation } from '../contention/reservation.ts';
import { TransactionError } from '../input/transaction-error.ts';
import type { CallTime } from '../time/call-time.ts';
import type { HeldLocks } from './held-locks.ts';

/**
 * The wait of one `getForUpdate` for its keys. A transaction that holds nothing waits in line, so that a release wakes only the oldest. Any other
 * waits for the lock itself, since it has to look for a deadlock.
 */
export class KeyWait {
  readonly #keys: readonly Uint8Array[];
  readonly #locks: Pick<HeldLocks, 'primary' | 'start'>;
  readonly #ofRun: Reservation | undefined;
  readonly #deps: ClientDependencies;
  readonly #age: bigint;
  /** The reservation of these keys alone, from the first wait on. */
  #own: Reservation | undefined;
  #waitsInLine: boolean;
  /** The region in which the latest request ends the reservation; 0 for none. */
  #regionId = 0;

  /** `ofRun` is the reservation under which the transaction runs again, if it does. */
  constructor(
    keys: readonly Uint8Array[],
    locks: Pick<HeldLocks, 'primary' | 'start'>,
    ofRun: Reservation | undefined,
    deps: ClientDependencies,
  ) {
    this.#keys = keys;
    this.#locks = locks;
    this.#ofRun = ofRun;
    this.#deps = deps;
    this.#age = locks.start;
    this.#waitsInLine = locks.primary === undefined && ofRun?.id === undefined;
  }

  /** What a request for some of the locks says of reservations. */
  fieldsFor({ regionId }: kvrpcpb.Context, keys: readonly Uint8Array[]): Partial<kvrpcpb.PessimisticLockRequest> {
    const isLast = keys.at(-1) === this.#keys.at(-1);
    this.#regionId = isLast ? regionId : 0;
    const own = this.#own?.id;
    return {
      claimId: own ?? this.#ofRun?.id,
      endsClaim: (own !== undefined && isLast) || undefined,
      givesWay: this.#waitsInLine || undefined,
    };
  }

  /**
   * Resolves when the lock is to be asked for again. Without `lock`, another reservation has the key.
   *
   * @throws {TransactionError} with code `lockTimeout`, `deadlock` or `cancelled`.
   */
  async behind(lock: kvrpcpb.LockInfo | undefined, time: CallTime): Promise<void> {
    if (this.#waitsInLine) {
      this.#own ??= new Reservation(this.#age, this.#deps).add({ written: this.#keys });
      const outcome = await during('lock', this.#own.take(time)).catch((error: unknown) => {
        // The deadline has cut a request off behind other reservations.
        if (error instanceof TransactionError && error.code === 'conflict') return 'late';
        throw error;
      });
      if (outcome === 'held') return;
      if (outcome === 'late' && lock !== undefined) throw lockTimeout(lock, this.#deps, time);
      if (outcome === 'late')
        throw time.named(lockedBy('older transactions', this.#keys[0] as Uint8Array, undefined, time.spentMs));
      this.#own.release();
      this.#waitsInLine = false;
    }
    const { primary, start } = this.#locks;
    if (lock !== undefined) await yieldTo([lock], { start, primary }, this.#deps, time);
  }

  /** Notes that the lock has taken the place of the reservation. */
  noteLocked(): void {
    this.#waitsInLine = false;
    this.#own?.noteEnded(this.#regionId);
    this.#own?.prolong();
  }

  end(): void {
    this.#own?.release();
  }
}
