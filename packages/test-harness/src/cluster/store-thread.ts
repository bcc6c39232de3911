import { assert, type Timers } from '@flotilla/runtime';

/** What a {@link StoreThread} does to its process. */
export interface ThreadControls {
  /** Holds back the process's timers and all that arrives. */
  hold(): void;
  release(): void;
}

/**
 * The one thread of a store's process. Code takes no virtual time, so the thread pays for the work of each turn of its event loop
 * afterwards, by standing still. Raft's ticks and messages wait meanwhile, as they do behind real work.
 *
 * Invariant: the process is held exactly while it is paused or pays.
 */
export class StoreThread {
  readonly #timers: Timers;
  readonly #controls: ThreadControls;
  #owedMs = 0;
  #isPaying = false;
  #isPaused = false;
  #isOver = false;

  /** `timers` are those of the world, which go on while the process is held. */
  constructor(timers: Timers, controls: ThreadControls) {
    this.#timers = timers;
    this.#controls = controls;
  }

  /** Adds work to the present turn. */
  spend(ms: number): void {
    assert(ms >= 0 && Number.isFinite(ms), 'work takes a finite time that is not negative', { ms });
    if (ms === 0) return;
    // The turn ends with the tasks that have been deferred so far.
    if (this.#owedMs === 0 && !this.#isPaying) this.#timers.defer(() => this.#pay());
    this.#owedMs += ms;
  }

  pause(): void {
    this.#isPaused = true;
    this.#controls.hold();
  }

  resume(): void {
    this.#isPaused = false;
    if (!this.#isPaying) this.#controls.release();
  }

  /** The process ends, and owes nothing any more. */
  end(): void {
    const wasPaying = this.#isPaying;
    this.#isOver = true;
    this.#isPaying = false;
    if (wasPaying && !this.#isPaused) this.#controls.release();
  }

  #pay(): void {
    if (this.#isOver) return;
    this.#isPaying = this.#owedMs > 0;
    if (this.#isPaying) {
      this.#controls.hold();
      this.#timers.after(this.#owedMs, () => this.#pay());
      this.#owedMs = 0;
    } else if (!this.#isPaused) this.#controls.release();
  }
}
