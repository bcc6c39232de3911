import type { Clock } from '@flotilla/runtime';

/**
 * The regions whose leaders have lately refused an operator. Whoever planned that operator would plan it again at once, so it
 * leaves the region alone for a while. Others, such as repairs after a refused merge, need not wait.
 */
export class RefusalPauses {
  readonly #clock: Clock;
  readonly #pauseMs: () => number;
  /** When each pause began, by region and source, the oldest first. */
  readonly #sinceMs = new Map<string, number>();

  constructor(clock: Clock, pauseMs: () => number) {
    this.#clock = clock;
    this.#pauseMs = pauseMs;
  }

  begin(regionId: number, source: string): void {
    this.#forgetEnded();
    const name = `${regionId} ${source}`;
    this.#sinceMs.delete(name);
    this.#sinceMs.set(name, this.#clock.monotonicMs());
  }

  has(regionId: number, source: string): boolean {
    this.#forgetEnded();
    return this.#sinceMs.has(`${regionId} ${source}`);
  }

  #forgetEnded(): void {
    for (const [name, sinceMs] of this.#sinceMs) {
      if (this.#clock.monotonicMs() - sinceMs < this.#pauseMs()) return;
      this.#sinceMs.delete(name);
    }
  }
}
