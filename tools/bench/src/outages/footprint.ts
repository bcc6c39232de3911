import { lstatSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Child } from '../cluster/child.ts';

const sampleMs = 500;

/** The most that any one node has needed. */
export interface Footprint {
  /** Resident memory without the pages of mapped files. */
  readonly memoryBytes: number;
  /** The disk at its fullest, beyond the larger of what the node had at the beginning and at the end. */
  readonly spareBytes: number;
}

/** A running node. */
export interface WatchedNode {
  readonly child: Child;
  readonly directory: string;
}

/** Samples the nodes until the signal. A node that starts meanwhile counts from its first sample. */
export async function watchFootprint(nodes: () => readonly WatchedNode[], signal: AbortSignal): Promise<Footprint> {
  const disks = new Map<string, { first: number; most: number; last: number }>();
  let memoryBytes = 0;
  for (let isLast = false; !isLast;) {
    await sleep(disks.size === 0 ? 0 : sampleMs);
    isLast = signal.aborted;
    for (const { child, directory } of nodes()) {
      memoryBytes = Math.max(memoryBytes, child.usage?.anonymousBytes ?? 0);
      const last = diskBytesOf(directory, new Set());
      const { first = last, most = last } = disks.get(directory) ?? {};
      disks.set(directory, { first, most: Math.max(most, last), last });
    }
  }
  const spares = Array.from(disks.values(), ({ first, last, most }) => most - Math.max(first, last));
  return { memoryBytes, spareBytes: Math.max(0, ...spares) };
}

/** Counts as `du` does: a file with several names counts once. Files vanish meanwhile. */
function diskBytesOf(path: string, seen: Set<number>): number {
  try {
    const file = lstatSync(path);
    if (file.isDirectory())
      return readdirSync(path).reduce((sum, name) => sum + diskBytesOf(join(path, name), seen), 0);
    if (seen.has(file.ino)) return 0;
    seen.add(file.ino);
    return 512 * file.blocks;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return 0;
    throw error;
  }
}
