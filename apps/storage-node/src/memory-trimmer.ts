// LevelDB's compactions and the collection of old versions allocate much for a moment. glibc keeps what they free in the middle of its
// arenas, which is a fifth of a node's memory under a light load. So a node that has time to spare has those pages given back.
import type { Runtime, TimerHandle } from '@flotilla/runtime';
import { type CLibrary, loadCLibrary } from './c-library.ts';
import { cpuMsOfProcess, watchLoad } from './process-load.ts';

/** The resident memory may grow by so many bytes before it is trimmed again. */
const growthBytes = 16 * 1024 * 1024;
/** What has made the memory grow is often freed only after the trim, and the resident memory does not show that. So a second trim follows. */
const secondTrimAfterMs = 20_000;
/** `malloc_trim` leaves the free end of each thread's arena alone. `free` gives that back from this size on, in the place of up to 64 MiB. */
const trimThresholdBytes = 2 * 1024 * 1024;
/** glibc's `M_TRIM_THRESHOLD`. */
const trimThresholdOption = -1;

/** The memory of a process, and the process's use of the processor. */
export interface TrimmedMemory {
  residentBytes(): number;
  cpuMs(): number;
  /** Gives the allocator's free pages back to the system. @throws {Error} with another C library than glibc, or without the addon. */
  trim(): void;
}

/** The memory of this process; `undefined` on a system that cannot trim it. The first trim loads the addon, which an idle node never needs. */
export function ownMemory(): TrimmedMemory | undefined {
  if (process.platform !== 'linux') return undefined;
  let library: CLibrary | undefined;
  const trim = (): void => {
    if (library === undefined) {
      library = loadCLibrary();
      if (library === undefined) throw new Error('the addon ffi-rs cannot be loaded');
      library('mallopt', ['int', 'int'], [trimThresholdOption, trimThresholdBytes]);
    }
    library('malloc_trim', ['size'], [0]);
  };
  return { residentBytes: process.memoryUsage.rss, cpuMs: cpuMsOfProcess, trim };
}

/** Trims the memory whenever it has grown, while the load is light. */
export function keepMemoryTrimmed(memory: TrimmedMemory, runtime: Runtime): TimerHandle {
  let leastBytes = memory.residentBytes();
  let secondTrimAtMs = Number.POSITIVE_INFINITY;
  const looks = watchLoad(memory, runtime, (load) => {
    const bytes = memory.residentBytes();
    leastBytes = Math.min(leastBytes, bytes);
    const nowMs = runtime.clock.monotonicMs();
    const hasGrown = bytes - leastBytes > growthBytes;
    if (load !== 'light' || !(hasGrown || nowMs >= secondTrimAtMs)) return;
    secondTrimAtMs = hasGrown ? nowMs + secondTrimAfterMs : Number.POSITIVE_INFINITY;
    try {
      memory.trim();
      leastBytes = memory.residentBytes();
    } catch (error) {
      looks.cancel();
      runtime.logger.debug('this C library gives no memory back on request', { error });
    }
  });
  return looks;
}
