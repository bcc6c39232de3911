import { during } from '@flotilla/client';
import type { kvrpcpb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import type { ClientDependencies } from '../client/client-dependencies.ts';
import { TransactionError } from '../input/transaction-error.ts';
import type { CallTime } from '../time/call-time.ts';
import { lockTimeout, yieldTo } from './lock-wait.ts';
import { Reservation } from './reservation.ts';

/** A write waits for the locks of this many transactions before it joins the wait queue. */
const patientLocks = 2;
/** Turns are taken one by one. The rest of a burst gets through together, as the writers that have waited for one of these reservations. */
const maxTurns = 32;

/** How many turns each client has taken and not ended. */
const turnsOf = new WeakMap<object, number>();

/**
 * The wait of a patch or an increment that commits in one request, and holds no lock. Those who lock a busy key hand it to each other in line,
 * so a write that only tried again would never find it free. After a few locks it therefore waits in the same wait queue.
 *
 * It takes no lock in its turn. That lock would send the next writes into the wait queue too, and they would never share a step again.
 */
export class KeyTurn {
  readonly #start: bigint;
  readonly #deps: ClientDependencies;
  readonly #holders = new Set<bigint>();
  #turn: { readonly reservation: Reservation; readonly key: Uint8Array; isGranted: boolean } | undefined;

  constructor(start: bigint, deps: ClientDependencies) {
    this.#start = start;
    this.#deps = deps;
  }

  /** The id of the reservation by which the leader keeps the key for this write, while it does. */
  get claimId(): number | undefined {
    return this.#turn?.isGranted ? this.#turn.reservation.id : undefined;
  }

  /** Notes a lock that is in the way, and tells whether the write has waited for enough of them. */
  isDueAt({ lockVersion }: kvrpcpb.LockInfo): boolean {
    return this.#holders.add(lockVersion).size > patientLocks;
  }

  /**
   * Resolves when the write is to be sent again. Whatever the outcome, the caller has to `end` the turn.
   *
   * @throws {TransactionError} with code `lockTimeout` or `cancelled`.
   */
  async behind(lock: kvrpcpb.LockInfo, time: CallTime): Promise<void> {
    const deps = this.#deps;
    // A turn outlasts the wait for another of the write's keys. Its reservation soon ends by itself, so this closes no circle for long.
    const keepsTurn = this.#turn?.reservation.id !== undefined && compareKeys(this.#turn.key, lock.key) !== 0;
    if (!keepsTurn) this.end();
    const turns = turnsOf.get(deps.resolver) ?? 0;
    if (!this.isDueAt(lock) || keepsTurn || turns >= maxTurns)
      return yieldTo([lock], { start: this.#start, primary: undefined }, deps, time);
    turnsOf.set(deps.resolver, turns + 1);
    const turn = {
      reservation: new Reservation(this.#start, deps).add({ written: [lock.key] }),
      key: lock.key,
      isGranted: false,
    };
    this.#turn = turn;
    const outcome = await during('lock', turn.reservation.take(time)).catch((error: unknown) => {
      // The deadline has cut a request off behind other reservations.
      if (error instanceof TransactionError && error.code === 'conflict') return 'late';
      throw error;
    });
    if (outcome === 'late' || time.isTooLateToAsk) throw lockTimeout(lock, deps, time);
    turn.isGranted = outcome === 'held';
    if (outcome === 'held') return;
    this.end();
    await yieldTo([lock], { start: this.#start, primary: undefined }, deps, time);
  }

  end(): void {
    if (this.#turn === undefined) return;
    const { resolver } = this.#deps;
    this.#turn.reservation.release();
    this.#turn = undefined;
    turnsOf.set(resolver, (turnsOf.get(resolver) as number) - 1);
  }
}
