// What `flotilla shell` loads from outside the command's bundle. The directory is opened by this module's copy of the libraries too, so that
// the database recognises their errors.
import type { OpenedDirectory } from '@flotilla/embedded/shared';
import type { Runtime } from '@flotilla/runtime';
import { allOf, anyOf, deleteEntry, gt, gte, has, lt, lte, not, oneOf, path, startsWith } from '@flotilla/transaction';
import { connectOver } from './connect.ts';
import type { Database } from './database.ts';
import { databaseOver } from './database-over.ts';

export { openSharedDirectory } from '@flotilla/embedded/shared';

/** The names that the prompt has. */
export type ShellScope = { readonly db: Database } & Readonly<Record<string, unknown>>;

const imported = { allOf, anyOf, deleteEntry, gt, gte, has, lt, lte, not, oneOf, path, startsWith };

/** Closing `db` closes the directory. */
export function scopeOfDirectory({ close, metrics, reach }: OpenedDirectory, timeoutMs: number): ShellScope {
  return { ...imported, db: databaseOver(reach, { timeoutMs, storeMetrics: metrics, close }) };
}

/** Connects as the command's user, whose certificates and login `runtime` has. @throws {SchedulerError} */
export async function scopeOfCluster(
  endpoints: readonly string[],
  runtime: Runtime,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<ShellScope> {
  return { ...imported, db: await connectOver(endpoints, runtime, { timeoutMs, signal }, () => {}) };
}
