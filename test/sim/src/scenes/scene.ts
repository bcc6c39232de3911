import { isDeepStrictEqual } from 'node:util';
import type { Random } from '@flotilla/runtime';
import type { TestCluster, TestClusterOptions } from '@flotilla/test-harness';
import type { EventTrace } from '../event-trace.ts';
import { ViolationError } from '../violation-error.ts';

/** What a scene plays with. The cluster has no store yet. */
export interface Setting {
  readonly cluster: TestCluster;
  readonly random: Random;
  readonly trace: EventTrace;
}

/** A situation that chance brings about only once in hundreds of seeds, and the check that belongs to it. */
export interface Scene {
  readonly description: string;
  readonly options?: TestClusterOptions;
  /** @throws {ViolationError} when the check fails. */
  play(setting: Setting): Promise<void>;
}

/** @throws {ViolationError} unless what was found is what is right. */
export function requireEqual(what: string, found: unknown, right: unknown): void {
  if (!isDeepStrictEqual(found, right))
    throw new ViolationError(`${what} gives ${JSON.stringify(found)} instead of ${JSON.stringify(right)}`);
}

/** The keys of a scan. */
export async function keysOf(scan: AsyncIterable<{ readonly key: unknown }>): Promise<unknown[]> {
  const keys: unknown[] = [];
  for await (const { key } of scan) keys.push(key);
  return keys;
}
