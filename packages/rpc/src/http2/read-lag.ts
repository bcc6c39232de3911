import type { Timers } from '@flotilla/runtime';

const probeMs = 250;

/**
 * How long a client's requests wait in sockets before they are read. The answer to a ping comes behind all that the client had sent, so a
 * request that is read while a ping is unanswered is at least as old as that ping.
 */
export class ReadLag {
  readonly #ping: (onAnswer: () => void) => void;
  readonly #timers: Pick<Timers, 'after'>;
  #unanswered = 0;
  #isPausing = false;

  constructor(ping: (onAnswer: () => void) => void, timers: Pick<Timers, 'after'>) {
    this.#ping = ping;
    this.#timers = timers;
  }

  /** A lower bound. */
  get ms(): number {
    return Math.max(0, this.#unanswered - 1) * probeMs;
  }

  /** Takes in a new request. Pings go only to a client that is crowded or behind, and none to one that stands still. */
  noteRequest(isCrowded: boolean): void {
    if (this.#isPausing || !(isCrowded || this.#unanswered > 0)) return;
    this.#isPausing = true;
    this.#unanswered += 1;
    this.#ping(() => {
      this.#unanswered -= 1;
    });
    const pause = this.#timers.after(probeMs, () => {
      this.#isPausing = false;
    });
    pause.keepAlive?.(false);
  }
}
