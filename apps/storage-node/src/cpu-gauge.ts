import type { CpuGauge } from '@flotilla/raftstore';
import { nextTurn, type Runtime } from '@flotilla/runtime';

/** The gauge of this process; `undefined` where the runtime tells no CPU time. */
export function cpuGaugeOf({ clock, cpuMicros, timers }: Runtime): CpuGauge | undefined {
  if (cpuMicros === undefined) return undefined;
  const usedMs = (): number => cpuMicros() / 1_000;
  return {
    usedMs,
    async probe(ms, isBlocking) {
      const [beganMs, usedBeforeMs] = [clock.monotonicMs(), usedMs()];
      // An event loop with a deferred task does not sleep.
      while (clock.monotonicMs() - beganMs < ms) if (!isBlocking) await nextTurn(timers);
      return Math.min(1, (usedMs() - usedBeforeMs) / (clock.monotonicMs() - beganMs));
    },
  };
}
