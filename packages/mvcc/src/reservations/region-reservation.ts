import { errorpb, type kvrpcpb } from '@flotilla/protocol';
import { clientOf, clientText, type Runtime, type TimerHandle } from '@flotilla/runtime';
import type { ReservationPlace, ReservedKeys } from '@flotilla/txn-format';
import { WaitingClients } from '../lock-diagnostics/waiting-clients.ts';

/** One part of a reservation, as one request has brought it. */
export interface ReservationPart {
  readonly keys: ReservedKeys;
  place: ReservationPlace;
  /** Whether the client was told that the part is held, and that no lock is in its way. */
  isGranted: boolean;
}

/** What one transaction reserves in one region, and who waits for that. */
export class RegionReservation {
  /** The client's secret, with which it renews and releases the reservation. */
  readonly id: number;
  /** Names the reservation to those who wait for it. */
  readonly name: string;
  /** The start timestamp of the transaction's first run, by which operators know the reservation. */
  readonly age: bigint;
  readonly context: kvrpcpb.Context;
  /** The writers that have waited for the reservation. */
  readonly waiting: WaitingClients;
  /** By their numbers. */
  readonly parts = new Map<number, ReservationPart>();
  /** Only a live reservation keeps writers out. An overruled one is remembered so that its client can be told. */
  state: 'live' | 'overruled' | 'ended' = 'live';
  bytes = 0;
  /** The client's requests that are being answered. Without one, `lease` runs. */
  asking = 0;
  lease: TimerHandle | undefined;
  /** The writers that wait in the store. Each promise resolves when its writer has been answered. */
  readonly writers = new Set<Promise<void>>();
  /** Whether a writer was told to wait at its client. */
  hasSentAway = false;
  /** The entries whose expiry the reservation has put off, by their `keyText`. */
  readonly expired = new Map<string, Uint8Array>();
  /** False once another transaction has committed over an expiry that both reservations put off. */
  mayOutlastExpiry = true;
  /** The start timestamps of the transactions whose locks the reservation waits for. */
  readonly #awaited = new Set<bigint>();
  readonly #wakers = new Set<(isWoken: boolean) => void>();
  readonly #runtime: Runtime;
  readonly #joinedAtMs: number;
  #heldSinceMs: number | undefined;
  #inTheWaySinceMs: number | undefined;

  constructor({ age, claimId }: kvrpcpb.ClaimKeysRequest, name: string, context: kvrpcpb.Context, runtime: Runtime) {
    this.id = claimId;
    this.age = age;
    this.waiting = new WaitingClients(runtime.clock);
    this.#joinedAtMs = runtime.clock.monotonicMs();
    this.name = name;
    this.context = context;
    this.#runtime = runtime;
  }

  get isHeld(): boolean {
    return this.state === 'live' && this.#heldSinceMs !== undefined;
  }

  get heldMs(): number {
    return this.#since(this.#heldSinceMs);
  }

  get inLineMs(): number {
    return this.#since(this.#joinedAtMs);
  }

  /** The time since the reservation first kept somebody waiting. */
  get inTheWayMs(): number {
    return this.#since(this.#inTheWaySinceMs);
  }

  noteHeld(): void {
    this.#heldSinceMs ??= this.#runtime.clock.monotonicMs();
  }

  noteInTheWay(): void {
    this.#inTheWaySinceMs ??= this.#runtime.clock.monotonicMs();
  }

  isGranted(place: ReservationPlace): boolean {
    return [...this.parts.values()].some((part) => part.place === place && part.isGranted);
  }

  /** Lets transactions finish whose locks the reservation waits for. If they waited for the reservation too, the waits would form a circle. */
  letPass(starts: readonly bigint[]): void {
    const { size } = this.#awaited;
    for (const start of starts) if (this.#awaited.size < maxAwaited) this.#awaited.add(start);
    if (this.#awaited.size > size) this.wake();
  }

  letsPass(start: bigint | undefined): boolean {
    return start !== undefined && this.#awaited.has(start);
  }

  /** The answer to a writer of `key`. */
  refusal(key: Uint8Array): errorpb.Error {
    this.noteInTheWay();
    const claimHolder = `transaction ${this.age} of ${clientText(clientOf(this.context))}, which has had its claim for ${Math.round(this.heldMs)} ms`;
    return errorpb.Error.create({
      message: 'a transaction that has lost a run has the key to itself',
      serverIsBusy: errorpb.ServerIsBusy.create({
        reason: 'key is claimed',
        claim: this.name,
        claimedKey: key,
        claimHolder,
      }),
    });
  }

  /** Lets a writer of `key` wait. Resolves with true when it should try again, or with false after `waitMs`. */
  awaitChange(context: kvrpcpb.Context | undefined, key: Uint8Array, waitMs: number): Promise<boolean> {
    const noteEnd = this.waiting.begin(clientOf(context), key);
    return new Promise((resolve) => {
      const finish = (isWoken: boolean): void => {
        timer.cancel();
        noteEnd();
        this.#wakers.delete(finish);
        resolve(isWoken);
      };
      const timer = this.#runtime.timers.after(waitMs, () => finish(false));
      this.#wakers.add(finish);
    });
  }

  wake(): void {
    for (const finish of [...this.#wakers]) finish(true);
  }

  #since(startMs: number | undefined): number {
    return startMs === undefined ? 0 : this.#runtime.clock.monotonicMs() - startMs;
  }
}

/** Bounds the memory that a client can take by naming transactions. */
const maxAwaited = 256;
