import type { Runtime, TimerHandle } from '@flotilla/runtime';
import type { CpuGauge } from './cpu-gauge.ts';

const windowMs = 1_000;
/** A quota's period is mostly that of the ticks, which then all come on time. So a process that may be held up is sampled more often. */
const finePeriodMs = 25;
const busyShare = 0.03;
const lateShare = 0.2;
/** In a bad window, at least this share of the time was withheld. */
const badShare = 0.5;

/**
 * Finds the time in which the thread had a timer to run, and the process used no CPU time. A thread that is merely busy has none. A thread that
 * waits for a disk has, so this is a reason for a suspicion, and no proof.
 */
export class WithheldTime {
  /** The latest windows in a row that were bad. */
  badWindows = 0;
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #gauge: CpuGauge;
  readonly #tickMs: number;
  #fine: TimerHandle | undefined;
  #last: { readonly atMs: number; readonly usedMs: number } | undefined;
  #window = { ms: 0, usedMs: 0, withheldMs: 0 };

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>, gauge: CpuGauge, tickMs: number) {
    this.#runtime = runtime;
    this.#gauge = gauge;
    this.#tickMs = tickMs;
  }

  tick(): void {
    if (this.#fine === undefined) this.#sample(this.#tickMs);
  }

  /** Forgets all, and samples nothing until the next tick. */
  stop(): void {
    this.#sampleFinely(false);
    this.#last = undefined;
    this.#window = { ms: 0, usedMs: 0, withheldMs: 0 };
    this.badWindows = 0;
  }

  #sample(periodMs: number): void {
    const [last, window] = [this.#last, this.#window];
    const now = { atMs: this.#runtime.clock.monotonicMs(), usedMs: this.#gauge.usedMs() };
    this.#last = now;
    if (last === undefined) return;
    const [ms, usedMs] = [now.atMs - last.atMs, now.usedMs - last.usedMs];
    window.ms += ms;
    window.usedMs += usedMs;
    window.withheldMs += Math.max(0, ms - periodMs - usedMs);
    if (window.ms < windowMs) return;
    this.#window = { ms: 0, usedMs: 0, withheldMs: 0 };
    this.badWindows = window.withheldMs >= badShare * window.ms ? this.badWindows + 1 : 0;
    this.#sampleFinely(window.usedMs >= busyShare * window.ms || window.withheldMs >= lateShare * window.ms);
  }

  #sampleFinely(isWanted: boolean): void {
    if (isWanted) {
      this.#fine ??= this.#runtime.timers.every(finePeriodMs, () => this.#sample(finePeriodMs));
    } else {
      this.#fine?.cancel();
      this.#fine = undefined;
    }
  }
}
