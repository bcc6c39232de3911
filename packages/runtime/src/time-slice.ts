import type { Runtime } from './runtime.ts';
import { nextTurn } from './timers.ts';

/** Long work as a generator that yields wherever other work may run. */
export type Steps<Result> = Generator<void, Result>;

/** Runs all steps at once. */
export function runSteps<Result>(steps: Steps<Result>): Result {
  let step = steps.next();
  while (step.done !== true) step = steps.next();
  return step.value;
}

/** The time for which one piece of work may hold its thread. It begins when it is made, and again after each pause. */
export class TimeSlice {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #lengthMs: number;
  #endsMs = 0;

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>, lengthMs = 2) {
    this.#runtime = runtime;
    this.#lengthMs = lengthMs;
    this.begin();
  }

  get isOver(): boolean {
    return this.#runtime.clock.monotonicMs() >= this.#endsMs;
  }

  /** For work that has just waited for something else. */
  begin(): void {
    this.#endsMs = this.#runtime.clock.monotonicMs() + this.#lengthMs;
  }

  /** Lets the event loop turn once. */
  async pause(): Promise<void> {
    await nextTurn(this.#runtime.timers);
    this.begin();
  }

  /** Runs all steps, with a pause whenever the slice is over. */
  async run<Result>(steps: Steps<Result>): Promise<Result> {
    let step = steps.next();
    for (; step.done !== true; step = steps.next()) if (this.isOver) await this.pause();
    return step.value;
  }
}
