import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import { resourceLimits } from 'node:worker_threads';

const mib = 1024 * 1024;
/** What a node needs of the old generation without any keys. */
const reservedMib = 48;
const leastMib = 4;

/** Bytes of this thread's heap for the index of coordination. A quarter of what is free stays for requests and for the garbage collector. */
export function coordinationHeapBytes(): number {
  return Math.floor(mib * Math.max(leastMib, 0.75 * (oldGenerationMib() - reservedMib)));
}

/**
 * The room for objects that stay. V8 tells only the limit of both generations together, and the young one's share depends on the version
 * of Node, the machine's memory, flags, and a worker's resource limits. Flags hold for all threads, and override resource limits.
 */
function oldGenerationMib(): number {
  const limit = getHeapStatistics().heap_size_limit / mib;
  const memory = Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY) / mib;
  const percentage = flag('max-old-space-size-percentage');
  const old = percentage === undefined ? flag('max-old-space-size') : (memory * percentage) / 100;
  if (old !== undefined && old < limit) return old;
  const semiSpace = flag('max-semi-space-size');
  if (semiSpace !== undefined) return limit - youngGenerationMib(semiSpace);
  // A worker may not see the flags, so a default counts only if the rest of the limit has the size of a young generation.
  const { maxOldGenerationSizeMb, maxYoungGenerationSizeMb } = resourceLimits;
  const defaults = maxOldGenerationSizeMb === undefined ? [4_096, 2_048, memory / 2] : [maxOldGenerationSizeMb];
  const fitting = defaults.find((size) => {
    const rest = Math.round(limit - size);
    const isPlausible = maxOldGenerationSizeMb !== undefined || rest < size / 4;
    return isPlausible && rest > 0 && rest === youngGenerationMib(rest / 3);
  });
  if (fitting !== undefined) return fitting;
  // Left to itself, V8 gives the young generation less than a sixth.
  return (
    limit - (maxYoungGenerationSizeMb === undefined ? limit / 6 : youngGenerationMib(maxYoungGenerationSizeMb / 3))
  );
}

/** Two semi-spaces and as much as one for large objects. V8 rounds a semi-space up to a power of two. */
function youngGenerationMib(semiSpaceMib: number): number {
  return 3 * 2 ** Math.ceil(Math.log2(semiSpaceMib));
}

/** The last value of a flag of V8, which takes `_` for `-`, and 0 for its default. */
function flag(name: string): number | undefined {
  const flags = [process.env['NODE_OPTIONS'], ...process.execArgv].join(' ').replaceAll('_', '-');
  return Number([...flags.matchAll(new RegExp(`-${name}[= ]"?([\\d.]+)`, 'g'))].at(-1)?.[1]) || undefined;
}
