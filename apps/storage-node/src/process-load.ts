import type { Runtime, TimerHandle } from '@flotilla/runtime';

const lookEveryMs = 5_000;
/** A process that uses more of a core has no time to spare. */
const busyCores = 0.5;

/** The CPU time of all threads of this process so far. */
export function cpuMsOfProcess(): number {
  const { system, user } = process.cpuUsage();
  return (system + user) / 1_000;
}

/** Tells `look` every few seconds whether the process's load has been light since the last time. */
export function watchLoad(
  use: { cpuMs(): number },
  { clock, timers }: Runtime,
  look: (isLight: boolean) => void,
): TimerHandle {
  let last = { atMs: clock.monotonicMs(), cpuMs: use.cpuMs() };
  return timers.every(lookEveryMs, () => {
    const now = { atMs: clock.monotonicMs(), cpuMs: use.cpuMs() };
    const isLight = now.cpuMs - last.cpuMs <= busyCores * (now.atMs - last.atMs);
    last = now;
    look(isLight);
  });
}
