import type { Runtime, TimerHandle } from '@flotilla/runtime';

const lookEveryMs = 2_000;
/** A process that uses more of a core has no time to spare. */
const busyCores = 0.5;
/** A collection of old versions or a compaction keeps a lightly loaded node busy for less than this. */
const burstMs = 30_000;

/** A `burst` is a heavy load that has only just begun. */
export type ProcessLoad = 'light' | 'burst' | 'heavy';

/** The CPU time of all threads of this process so far. */
export function cpuMsOfProcess(): number {
  const { system, user } = process.cpuUsage();
  return (system + user) / 1_000;
}

/** Tells `look` every few seconds what the process's load has been since the last time. */
export function watchLoad(
  use: { cpuMs(): number },
  { clock, timers }: Runtime,
  look: (load: ProcessLoad) => void,
): TimerHandle {
  let last = { atMs: clock.monotonicMs(), cpuMs: use.cpuMs() };
  let lightAtMs = last.atMs;
  return timers.every(lookEveryMs, () => {
    const now = { atMs: clock.monotonicMs(), cpuMs: use.cpuMs() };
    const isLight = now.cpuMs - last.cpuMs <= busyCores * (now.atMs - last.atMs);
    last = now;
    if (isLight) lightAtMs = now.atMs;
    look(isLight ? 'light' : now.atMs - lightAtMs < burstMs ? 'burst' : 'heavy');
  });
}
