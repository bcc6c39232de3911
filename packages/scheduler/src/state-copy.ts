import type { KeyRange } from '@flotilla/engine';
import { compareKeys } from '@flotilla/region';
import { firstWhere } from '@flotilla/runtime';
import type { StateReader } from './state-storage.ts';

/**
 * Reads the whole state at once, for the parts of a scheduler to load from. Each read of the database takes turns of the event loop, and
 * on a busy node thirty of those take a second, in which the cluster has no timestamps.
 */
export async function copyState(reader: StateReader): Promise<StateReader> {
  const pairs = await reader.scan({ start: Uint8Array.of(0) });
  const positionOf = (key: Uint8Array): number =>
    firstWhere(0, pairs.length, (at) => compareKeys(pairs[at]!.key, key) >= 0);
  return {
    scan: (options) => reader.scan(options),
    async get(key) {
      const pair = pairs[positionOf(key)];
      return pair !== undefined && compareKeys(pair.key, key) === 0 ? pair.value : undefined;
    },
    async *iterate({ end, start }: KeyRange) {
      yield pairs.slice(positionOf(start), end === undefined ? undefined : positionOf(end));
    },
  };
}
