import { type Runtime, type SimulatedRuntime, sleepOn, type TimerHandle, type Timers } from '@flotilla/runtime';

/**
 * The runtime of a node whose monotonic clock, and timers with it, run at `rate()` times the world's speed. The rate may
 * change at any time; a timer that is armed follows the change after its own delay at the latest.
 */
export function withClockRate(runtime: SimulatedRuntime, rate: () => number): Runtime {
  const { clock, timers } = runtime;
  let readAtMs = clock.monotonicMs();
  let shownMs = readAtMs;
  let present = rate();
  const monotonicMs = (): number => {
    const nowMs = clock.monotonicMs();
    shownMs += (nowMs - readAtMs) * present;
    readAtMs = nowMs;
    present = rate();
    return shownMs;
  };
  const after: Timers['after'] = (delayMs, callback) => afterAt(timers, rate, delayMs, callback);
  return {
    ...runtime,
    clock: { monotonicMs, wallMs: () => clock.wallMs() },
    timers: {
      after,
      every: (periodMs, callback) => everyAt(timers, rate, periodMs, callback),
      defer: (callback) => timers.defer(callback),
      sleep: (delayMs, signal) => sleepOn(after, delayMs, signal),
    },
  };
}

/**
 * A timer that reads the clock's rate again after each `delayMs` of the world's time. If it read the rate only once, a timer that was armed
 * at a tenth of the speed would wait ten times its delay, even if the clock had long returned to its normal speed.
 */
function afterAt(timers: Timers, rate: () => number, delayMs: number, callback: () => void): TimerHandle {
  const arm = (leftMs: number): TimerHandle => {
    const passingMs = delayMs * rate();
    if (leftMs <= passingMs) return timers.after(leftMs / rate(), callback);
    return timers.after(delayMs, () => {
      timer = arm(leftMs - passingMs);
    });
  };
  let timer = arm(delayMs);
  return { cancel: () => timer.cancel() };
}

/** A periodic timer that follows the rate from one round to the next. */
function everyAt(timers: Timers, rate: () => number, periodMs: number, callback: () => void): TimerHandle {
  let present = rate();
  const round = (): void => {
    if (rate() !== present) {
      present = rate();
      timer.cancel();
      timer = timers.every(periodMs / present, round);
    }
    callback();
  };
  let timer = timers.every(periodMs / present, round);
  return { cancel: () => timer.cancel() };
}
