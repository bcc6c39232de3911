import type { Random, Timers } from '@flotilla/runtime';
import type { LinkFaults } from './in-process-network.ts';

/** The dependencies of a {@link ClientLink}. */
export interface ClientLinkOptions {
  /** The client's timers. */
  readonly timers: Timers;
  /** Timers that go on when the client has died, as its operating system does. */
  readonly systemTimers?: Timers | undefined;
  /** Virtual time. */
  readonly nowMs: () => number;
  readonly random: Random;
  /** The faults of the links between clients and stores as they are now. */
  readonly faults: () => LinkFaults;
}

/** Carries messages between a client and stores in virtual time, late or not at all. */
export class ClientLink {
  readonly #options: ClientLinkOptions;

  constructor(options: ClientLinkOptions) {
    this.#options = options;
  }

  /** Carries one message, which arrives no earlier than `notBeforeMs`. Returns the time at which `arrive`, or else `lost`, is called. */
  carry(arrive: () => void, lost: () => void, notBeforeMs = 0): number {
    return this.#carryBy(this.#options.timers, arrive, lost, notBeforeMs);
  }

  /** Carries the end of a connection, which a store learns of in any case. */
  carryEnd(arrive: () => void): void {
    this.#carryBy(this.#options.systemTimers ?? this.#options.timers, arrive, arrive, 0);
  }

  #carryBy(timers: Timers, arrive: () => void, lost: () => void, notBeforeMs: number): number {
    const { faults, nowMs, random } = this.#options;
    const { drop, minDelayMs, maxDelayMs } = faults();
    const delayMs = maxDelayMs > minDelayMs ? minDelayMs + random.fraction() * (maxDelayMs - minDelayMs) : minDelayMs;
    const isLost = drop > 0 && random.fraction() < drop;
    const atMs = Math.max(nowMs() + delayMs, notBeforeMs);
    timers.after(atMs - nowMs(), isLost ? lost : arrive);
    return atMs;
  }
}
