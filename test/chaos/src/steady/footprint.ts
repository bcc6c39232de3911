import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

/** What a node takes of its machine, in megabytes. */
export interface Footprint {
  readonly resident: number;
  readonly heap: number;
  readonly directory: number;
  readonly kv: number;
  readonly raftLog: number;
}

/** Measures a node by its metrics and its files. */
export async function measureFootprint(httpUrl: string, dataDir: string): Promise<Footprint> {
  const metrics = await (await fetch(`${httpUrl}/metrics`)).text();
  const metric = (name: string): number => {
    const value = new RegExp(`^${name}(?:\\{.*\\})? (\\S+)$`, 'm').exec(metrics)?.[1];
    if (value === undefined) throw new Error(`the node has no metric ${name}`);
    return Number(value) / 1e6;
  };
  return {
    resident: metric('process_resident_memory_bytes'),
    heap: metric('nodejs_heap_size_total_bytes'),
    directory: bytesBelow(dataDir) / 1e6,
    kv: bytesBelow(join(dataDir, 'kv')) / 1e6,
    raftLog: bytesBelow(join(dataDir, 'log')) / 1e6,
  };
}

/** Counts a file with several names once, as `du` does. */
function bytesBelow(path: string, seen = new Set<number>()): number {
  const file = statSync(path, { throwIfNoEntry: false });
  if (file === undefined || seen.has(file.ino)) return 0;
  seen.add(file.ino);
  if (!file.isDirectory()) return file.size;
  return readdirSync(path).reduce((sum, name) => sum + bytesBelow(join(path, name), seen), 0);
}
