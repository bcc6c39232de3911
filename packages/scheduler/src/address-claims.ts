// A store keeps its address for as long as it sends heartbeats. Another store gets the address once the holder is known to be gone from it.
//
// Silence alone takes `storeDisconnectedAfterMs` to show, which a node with a new disk, or two that have swapped addresses, should not
// have to wait for. So the process at the address is asked first. Only where nobody tells does the holder's next heartbeat decide.
import type { metapb } from '@flotilla/protocol';
import type { Clock } from '@flotilla/runtime';
import { SchedulerError } from '@flotilla/scheduler-client';

/** Resolves with the store that serves at an address, 0 for a process without one, and `undefined` if nobody tells. Never rejects. */
export type StoreFinder = (address: string) => Promise<number | undefined>;

/** The store that has an address. */
export interface AddressHolder {
  readonly storeId: number;
  /** When it has last registered or sent a heartbeat, or else when this scheduler began to listen. In monotonic milliseconds. */
  readonly heardAtMs: number;
}

/** Judges the registrations of stores at the addresses of others. */
export class AddressClaims {
  readonly #clock: Clock;
  readonly #silenceMs: number;
  /** The claims that wait for a heartbeat of the holder, by the id of the newcomer. */
  readonly #waiting = new Map<number, { readonly holderId: number; readonly sinceMs: number }>();

  /** A holder that has been silent for `silenceMs` is gone. */
  constructor(clock: Clock, silenceMs: number) {
    this.#clock = clock;
    this.#silenceMs = silenceMs;
  }

  /**
   * Returns if the newcomer may have the address. `foundId` is what a `StoreFinder` has said of the address.
   *
   * @throws {SchedulerError} with code `impossible` if the holder is alive, and `unavailable` while that is not known.
   */
  judge({ address, id }: metapb.Store, holder: AddressHolder, foundId: number | undefined): void {
    const nowMs = this.#clock.monotonicMs();
    const earlier = this.#waiting.get(id);
    this.#waiting.delete(id);
    const isAlive = foundId === holder.storeId;
    if (!isAlive && (foundId !== undefined || nowMs - holder.heardAtMs > this.#silenceMs)) return;
    // A claim is decided within the time of silence, so an older one is of a process that has given up.
    const isRepeated = earlier?.holderId === holder.storeId && nowMs - earlier.sinceMs <= this.#silenceMs;
    const sinceMs = isRepeated ? earlier.sinceMs : nowMs;
    if (isAlive || holder.heardAtMs > sinceMs) {
      const message = `store ${id} cannot have the address ${address}, because store ${holder.storeId} is alive at it; give each node an address of its own (--advertise)`;
      throw new SchedulerError('impossible', message);
    }
    this.#waiting.set(id, { holderId: holder.storeId, sinceMs });
    const message = `store ${id} gets the address ${address} once store ${holder.storeId}, which has it, has been silent for ${this.#silenceMs} ms`;
    throw new SchedulerError('unavailable', message);
  }
}
