import type { Runtime } from './runtime.ts';
import { sleepOn } from './sleep.ts';
import { afterContinuations, type TimerHandle } from './timers.ts';

/** The period of raft's ticks, of which the periods of most other work are multiples. */
const beatMs = 100;
/** The system's timers count whole milliseconds, and so may seem early by a finer clock. */
const roundingMs = 2;
/** Shorter sleeps are pauses between the attempts of a call, for which a beat would be a long delay. */
const leastSharedSleepMs = 300;

interface Series {
  readonly periodMs: number;
  readonly callback: () => void;
  dueMs: number;
}

/**
 * The runtime with timers that wake the thread once for all periodic work whose period is a multiple of 100 ms. In an idle process, waking
 * up costs more than that work. The pauses of loops share the beat too, if they are such a multiple and at least 300 ms.
 *
 * A round may come up to one beat late, as the first usually does. A round never comes early, because leases rely on the time between ticks.
 */
export function withSharedBeat(runtime: Runtime): Runtime {
  const { clock, timers } = runtime;
  const all = new Set<Series>();
  let beats: TimerHandle | undefined;
  const beat = (): void => {
    const nowMs = clock.monotonicMs();
    for (const series of all) {
      if (nowMs < series.dueMs - roundingMs) continue;
      series.dueMs = nowMs + series.periodMs;
      series.callback();
    }
  };
  const every = (periodMs: number, callback: () => void): TimerHandle => {
    if (periodMs < beatMs || periodMs % beatMs !== 0) return timers.every(periodMs, callback);
    const series = { periodMs, callback, dueMs: clock.monotonicMs() + periodMs };
    all.add(series);
    beats ??= timers.every(beatMs, beat);
    return {
      cancel: () => {
        if (!all.delete(series) || all.size > 0) return;
        beats?.cancel();
        beats = undefined;
      },
    };
  };
  const afterOnBeat = (delayMs: number, callback: () => void): TimerHandle => {
    const rounds = every(delayMs, () => {
      rounds.cancel();
      callback();
    });
    return rounds;
  };
  return {
    ...runtime,
    timers: {
      every,
      after: (delayMs, callback) => timers.after(delayMs, callback),
      defer: (callback) => timers.defer(callback),
      afterContinuations: (callback) => afterContinuations(timers, callback),
      sleep: (delayMs, signal) =>
        delayMs >= leastSharedSleepMs && delayMs % beatMs === 0 && beats !== undefined
          ? sleepOn(afterOnBeat, delayMs, signal)
          : timers.sleep(delayMs, signal),
    },
  };
}
