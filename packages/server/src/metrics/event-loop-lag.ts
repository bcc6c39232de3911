import { createHistogram } from 'node:perf_hooks';
import type { Runtime, TimerHandle } from '@flotilla/runtime';

/** The statistics that prom-client reports of the lag. */
export type LagStatistic = 'min' | 'max' | 'mean' | 'stddev' | 'p50' | 'p90' | 'p99';

/** The time between samples. A sample includes it, as with Node's `monitorEventLoopDelay`, so that a loop without lag reads 10 ms. */
const busyPeriodMs = 10;
/** Waking a hundred times a second would be much of what an idle node does. */
const idlePeriodMs = 100;
/** The process counts as busy when it has used more than this share of a core in the latest second. */
const busyShare = 0.1;
const judgeEveryMs = 1_000;

/** Samples how late the event loop runs a timer. A hold that begins in an idle process may read up to 100 ms shorter than it was. */
export class EventLoopLag {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #samples = createHistogram();
  readonly #timers: readonly TimerHandle[];
  /** The frequent sampling, which takes the place of the other while the process is busy. */
  #whileBusy: TimerHandle | undefined;
  #sampledAtMs: number;

  /** `cpuMs` tells the CPU time that the process has used. */
  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>, cpuMs: () => number) {
    const { clock, timers } = runtime;
    this.#runtime = runtime;
    this.#sampledAtMs = clock.monotonicMs();
    this.#setBusy(true);
    let usedMs = cpuMs();
    this.#timers = [
      timers.every(idlePeriodMs, () => {
        if (this.#whileBusy === undefined) this.#sample(idlePeriodMs);
      }),
      timers.every(judgeEveryMs, () => {
        const beforeMs = usedMs;
        usedMs = cpuMs();
        this.#setBusy(usedMs - beforeMs > busyShare * judgeEveryMs);
      }),
    ];
  }

  /** The statistics of the samples since the last call, in seconds. */
  take(): Record<LagStatistic, number> {
    const samples = this.#samples;
    const seconds = (nanoseconds: number): number => (samples.count === 0 ? 0 : nanoseconds / 1e9);
    const taken = {
      min: seconds(samples.min),
      max: seconds(samples.max),
      mean: seconds(samples.mean),
      stddev: seconds(samples.stddev),
      p50: seconds(samples.percentile(50)),
      p90: seconds(samples.percentile(90)),
      p99: seconds(samples.percentile(99)),
    };
    samples.reset();
    return taken;
  }

  close(): void {
    for (const timer of this.#timers) timer.cancel();
    this.#setBusy(false);
  }

  #setBusy(isBusy: boolean): void {
    if (isBusy) {
      this.#whileBusy ??= this.#runtime.timers.every(busyPeriodMs, () => this.#sample(busyPeriodMs));
    } else {
      this.#whileBusy?.cancel();
      this.#whileBusy = undefined;
    }
  }

  #sample(periodMs: number): void {
    const nowMs = this.#runtime.clock.monotonicMs();
    const lateMs = Math.max(0, nowMs - this.#sampledAtMs - periodMs);
    this.#sampledAtMs = nowMs;
    this.#samples.record(Math.round((busyPeriodMs + lateMs) * 1e6));
  }
}
