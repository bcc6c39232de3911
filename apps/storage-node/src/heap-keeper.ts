// V8 lets the old generation grow to four times its live objects before it collects, and the dead objects keep their buffers for as long.
// That suits a heavy load. Under a light one it takes a quarter of an hour, and doubles a node's memory. So a node that has time to
// spare asks for a collection much sooner. It also does so in a short burst, since V8 and glibc keep much of what a process has once needed.
import { getHeapSpaceStatistics } from 'node:v8';
import { measureMemory } from 'node:vm';
import type { Runtime, TimerHandle } from '@flotilla/runtime';
import { cpuMsOfProcess, watchLoad } from './process-load.ts';

/** The old generation may grow by so many bytes, or by this share if that is more. */
const growth = {
  light: { bytes: 4 * 1024 * 1024, share: 0.1 },
  burst: { bytes: 16 * 1024 * 1024, share: 0.4 },
} as const;

/** The heap of a process, and the process's use of the processor. */
export interface KeptHeap {
  oldBytes(): number;
  /** The CPU time of all threads so far. */
  cpuMs(): number;
  /** Resolves after the next collection of the old generation, and brings one about if need be. */
  collect(): Promise<unknown>;
}

/** The heap of this thread. */
export const ownHeap: KeptHeap = {
  oldBytes() {
    const old = getHeapSpaceStatistics().filter(({ space_name: name }) => !name.startsWith('new_'));
    return old.reduce((sum, { space_used_size: bytes }) => sum + bytes, 0);
  },
  cpuMs: cpuMsOfProcess,
  // Of Node's calls, only this one leads to an incremental collection without a flag: V8 begins one at once.
  // Its first use warns that it is experimental, which would be a stray line in the log.
  async collect() {
    const { emitWarning } = process;
    process.emitWarning = () => {};
    try {
      return measureMemory({ execution: 'eager' });
    } finally {
      process.emitWarning = emitWarning;
    }
  },
};

/** Keeps the heap close to its live objects while the load is light. Only a program that owns its process should do so. */
export function keepHeapSmall(heap: KeptHeap, runtime: Runtime): TimerHandle {
  let leastBytes = Number.POSITIVE_INFINITY;
  let isCollecting = false;
  const collect = async (): Promise<void> => {
    isCollecting = true;
    try {
      await heap.collect();
      leastBytes = heap.oldBytes();
      isCollecting = false;
    } catch (error) {
      looks.cancel();
      runtime.logger.debug('this runtime takes no request to collect garbage', { error });
    }
  };
  const looks = watchLoad(heap, runtime, (load) => {
    if (isCollecting) return;
    const bytes = heap.oldBytes();
    leastBytes = Math.min(leastBytes, bytes);
    if (load === 'heavy') return;
    if (bytes - leastBytes > Math.max(growth[load].bytes, growth[load].share * leastBytes)) void collect();
  });
  return looks;
}
