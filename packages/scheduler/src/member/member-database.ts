import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import {
  type ClassicLevelOptions,
  DamageError,
  type Engine,
  lockDirectory,
  openClassicLevelEngine,
} from '@flotilla/engine';
import { makeDirectoryDurably, namesIfThere, type Runtime, syncDirectory } from '@flotilla/runtime';
import { schedulerMarkKey } from '../data-layout.ts';

/** A member's database is small, so that even this rate reads all of it within minutes. */
const scrubBytesPerSecond = 64 * 1024;

/**
 * Opens the database of a scheduler's member, verifies all of it, and starts its scrub.
 *
 * @throws {DamageError} when any part is damaged, since a member cannot do without any; {EngineError} as `openClassicLevelEngine` does.
 */
export async function openMemberDatabase(options: ClassicLevelOptions, runtime: Runtime): Promise<Engine> {
  // LevelDB would take a directory that has lost the file CURRENT for a new one, and delete the data.
  const createIfMissing = !(await namesIfThere(options.path)).some((name) => /^\d+\.(log|ldb|sst)$/.test(name));
  const checksums = { onlyWithKey: schedulerMarkKey, logger: runtime.logger };
  const engine: Engine = await openClassicLevelEngine({ ...options, createIfMissing, checksums });
  try {
    const { integrity } = engine;
    await integrity?.verify([{ start: new Uint8Array(0) }]);
    if (integrity !== undefined && integrity.damage.length > 0) throw new DamageError(integrity.damage, engine.path);
    integrity?.scrub({ runtime, bytesPerSecond: scrubBytesPerSecond });
    return engine;
  } catch (error) {
    await engine.close();
    throw error;
  }
}

/** Deletes a member's database durably. The lock file stays, and so does `MEMBERS`, which a scheduler's process keeps beside the data. */
export async function deleteMemberDatabase(path: string): Promise<void> {
  const doomed = (await namesIfThere(path)).filter((name) => !/^MEMBERS|\.lock$/.test(name));
  for (const name of doomed) await rm(join(path, name), { recursive: true, force: true });
  if (doomed.length > 0) await syncDirectory(path);
}

/** Names the damaged file and its fault, for readers who may not be allowed to see keys. */
export function damageWithoutKeys(cause: Error): string {
  for (let error: unknown = cause; Error.isError(error); error = error.cause) {
    const [first] = error instanceof DamageError ? error.damage : [];
    if (first !== undefined) return `${first.file} is damaged: ${first.reason}`;
  }
  return cause.message;
}

/** Does `work` on a member's database that is closed, and keeps other processes from opening it meanwhile. */
export async function withMemberDatabaseLocked(path: string, work: () => Promise<void>): Promise<void> {
  await makeDirectoryDurably(path);
  const unlock = await lockDirectory(path);
  try {
    await work();
  } finally {
    unlock();
  }
}
