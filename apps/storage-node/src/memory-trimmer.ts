// LevelDB's compactions and the collection of old versions allocate much for a moment. glibc keeps what they free in the middle of its
// arenas, which is a fifth of a node's memory under a light load. So a node that has time to spare has those pages given back.
import type { Runtime, TimerHandle } from '@flotilla/runtime';
import { type CLibrary, loadCLibrary } from './c-library.ts';
import { cpuMsOfProcess, watchLoad } from './process-load.ts';

/** The resident memory may grow by so many bytes before it is trimmed again. */
const growthBytes = 16 * 1024 * 1024;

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
    library ??= loadCLibrary();
    if (library === undefined) throw new Error('the addon ffi-rs cannot be loaded');
    library('malloc_trim', ['size'], [0]);
  };
  return { residentBytes: process.memoryUsage.rss, cpuMs: cpuMsOfProcess, trim };
}

/** Trims the memory whenever it has grown, while the load is light. */
export function keepMemoryTrimmed(memory: TrimmedMemory, runtime: Runtime): TimerHandle {
  let leastBytes = memory.residentBytes();
  const looks = watchLoad(memory, runtime, (isLight) => {
    const bytes = memory.residentBytes();
    leastBytes = Math.min(leastBytes, bytes);
    if (!isLight || bytes - leastBytes <= growthBytes) return;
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
