import { EngineError } from '@flotilla/engine';
import { createSystemRuntime, hasCode, silentLogger } from '@flotilla/runtime';
import type { Database } from './database.ts';
import { databaseOver } from './database-over.ts';
import { openLocalDatabase } from './local-database.ts';
import { startLocalGarbageCollection } from './local-garbage-collection.ts';

/** Opens a cluster of one inside this process, in a directory or in memory. */
export async function openAlone(directory: string | undefined, timeoutMs: number): Promise<Database> {
  const local = await openLocalDatabase(directory).catch(adviseSharing);
  const { localStore, schedulerClient } = local;
  const runtime = createSystemRuntime({ logger: silentLogger });
  let stopGarbageCollection: (() => void) | undefined;
  const reach = { runtime, schedulerClient, localStore };
  return databaseOver(reach, {
    timeoutMs,
    onTransact(client) {
      stopGarbageCollection ??= startLocalGarbageCollection(client, schedulerClient, local.runtime);
    },
    close() {
      // From now on none begins.
      stopGarbageCollection ??= () => {};
      stopGarbageCollection();
      return local.close();
    },
  });
}

function adviseSharing(cause: unknown): never {
  if (!hasCode(cause, 'engineLocked')) throw cause;
  const text =
    'the database is already open, in another process or in this one; to use a directory from several processes, ' +
    'or across hot reloads, let each call open(directory, { shared: true })';
  throw new EngineError('engineLocked', text, (cause as EngineError).path, { cause });
}
