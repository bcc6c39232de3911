import { assertDelay } from './delay.ts';
import { type LoopTimer, realNextTick, realTimers, type TimerSource } from './real-timers.ts';
import { sleepOn } from './sleep.ts';
import type { TimerHandle, Timers } from './timers.ts';

/** The longest delay `setTimeout` takes; a longer one would fire at once. */
const longestTimeoutMs = 2 ** 31 - 1;

const globalTimers: TimerSource = globalThis as TimerSource<NodeJS.Timeout>;

/** How timers are made. */
export interface SystemTimerOptions {
  /** When true, a pending timer alone does not keep the process alive. */
  readonly unref?: boolean;
  /** Where `after` and `every` come from: unless given, the global functions as they are at each call, which a test may fake. */
  readonly source?: TimerSource;
}

/** The timers of this process. */
export function createSystemTimers({ source = globalTimers, unref = false }: SystemTimerOptions = {}): Timers {
  const after = (delayMs: number, callback: () => void): TimerHandle => {
    assertDelay(delayMs, 0);
    // Rounded up because setTimeout cuts fractions off, and would fire early.
    let leftMs = Math.ceil(delayMs);
    let isKept = !unref;
    let timer: LoopTimer;
    const arm = (): void => {
      const legMs = Math.min(leftMs, longestTimeoutMs);
      leftMs -= legMs;
      timer = source.setTimeout(leftMs === 0 ? callback : arm, legMs);
      if (!isKept) timer.unref();
    };
    arm();
    return {
      cancel: () => source.clearTimeout(timer),
      keepAlive(keeps) {
        isKept = keeps;
        setKept(timer, keeps);
      },
    };
  };
  return {
    after,
    every: (periodMs, callback) => {
      assertDelay(periodMs, 1);
      const timer = source.setInterval(callback, Math.min(Math.ceil(periodMs), longestTimeoutMs));
      if (unref) timer.unref();
      return { cancel: () => source.clearInterval(timer), keepAlive: (keeps) => setKept(timer, keeps) };
    },
    defer: (callback) => {
      realTimers.setImmediate(callback);
    },
    afterContinuations: (callback) => {
      // Node empties the queue of continuations before it runs a tick that one of them has added.
      void settled.then(() => realNextTick(callback));
    },
    sleep: (delayMs, signal) => sleepOn(after, delayMs, signal),
  };
}

const settled = Promise.resolve();

function setKept(timer: LoopTimer, isKept: boolean): void {
  if (isKept) timer.ref();
  else timer.unref();
}
