// A start or a burst of work leaves V8 with a young generation of 32 MB and more, and with much garbage. V8 gives that memory back by itself
// only 100 s later, because it judges from the latest collections whether a program is idle, and an idle program has none. In its memory
// saver mode V8 begins within seconds. It works in small steps then, whereas a forced collection would hold the node up.
import type { TimerHandle, Timers } from '@flotilla/runtime';

/** The process, as far as it is watched and changed. */
export interface WatchedProcess {
  /** The version of V8, such as `13.6.233`. */
  readonly v8Version: string;
  /** The CPU time that all threads have used. */
  readonly cpuMs: () => number;
  readonly setV8Flag: (flag: string) => void;
}

const judgeEveryMs = 2_000;
/** The process counts as busy when it has used more than this share of a core since it was last judged. */
const busyShare = 0.15;
/** The rounds without work after which it counts as idle. */
const quietRounds = 3;
/** V8 looks every 8 s whether to give memory back. Left in the mode, it would make a full collection every half minute. */
const savingRounds = 15;
/** The V8 of Node 24. Earlier ones may not know the flag, and would say so on standard error. */
const leastV8Version = 13;

/** Has V8 favour memory over speed for half a minute whenever the process has turned idle. The flag holds for the whole process, so this is for programs only. */
export function saveMemoryWhileIdle(
  { cpuMs, setV8Flag, v8Version }: WatchedProcess,
  timers: Timers,
): TimerHandle | undefined {
  if (Number.parseInt(v8Version, 10) < leastV8Version) return undefined;
  let usedMs = cpuMs();
  let quiet = 0;
  const isSaving = (): boolean => quiet >= quietRounds && quiet < quietRounds + savingRounds;
  return timers.every(judgeEveryMs, () => {
    const [beforeMs, wasSaving] = [usedMs, isSaving()];
    usedMs = cpuMs();
    quiet = usedMs - beforeMs > busyShare * judgeEveryMs ? 0 : quiet + 1;
    if (isSaving() !== wasSaving) setV8Flag(wasSaving ? '--no-memory-saver-mode' : '--memory-saver-mode');
  });
}
