import { revokeFormerSessions } from '@flotilla/coordination';
import { openSupervisedDatabase, ownerOtherThanRoot } from '@flotilla/embedded';
import { EngineError } from '@flotilla/engine';
import { createSystemRuntime, hasCode, silentLogger } from '@flotilla/runtime';
import type { NameOption } from './client-name.ts';
import type { Database } from './database.ts';
import type { DatabaseArchive } from './database-archive.ts';
import { databaseOver, type WaitOption } from './database-over.ts';
import type { MachinesOption } from './machines-option.ts';
import type { WaitLimits } from './node-wait.ts';
import type { ObserveOptions } from './observe-options.ts';
import { refuseUnsetArchive } from './unset-archive.ts';
import type { LifetimeOption } from './version-lifetime.ts';

/** Opens a cluster of one inside this process, in a directory or in memory. */
export async function openAlone(
  directory: string | undefined,
  options: LifetimeOption & MachinesOption & NameOption & WaitLimits & WaitOption & ObserveOptions,
  timeoutMs: number,
  archive?: DatabaseArchive,
): Promise<Database> {
  if (directory !== undefined) await refuseOtherOwner(directory);
  const alone = { catchesUp: true, clientName: options.name, machines: options.machines, servesOnlyThisProcess: true };
  const local = await openSupervisedDatabase(directory, options.versionLifetimeMs, alone).catch(adviseSharing);
  await local.whenLeading();
  if (archive !== undefined) await local.startArchive(archive, true);
  const { localStore, schedulerClient, sessions } = local;
  const runtime = createSystemRuntime({ logger: silentLogger, clientName: options.name });
  const reach = { runtime, schedulerClient, localStore };
  await refuseUnsetArchive(options, reach, () => local.close());
  await local.beginServing();
  const database = databaseOver(reach, {
    timeoutMs,
    maxWaitMs: options.maxWaitMs,
    observe: options,
    sessions,
    storeMetrics: local.metrics,
    onTransact: () => local.upkeep.startCollecting(),
    async close(closing) {
      await local.upkeep.beforeClose(closing);
      return local.close(closing);
    },
  });
  if (sessions !== undefined && sessions.former.length > 0) {
    await revokeFormerSessions(database.coordinator.backend, sessions, runtime, { signal: options.signal, timeoutMs });
  }
  await local.upkeep.afterOpen(options.signal);
  return database;
}

async function refuseOtherOwner(directory: string): Promise<void> {
  const owner = await ownerOtherThanRoot(directory);
  if (owner === undefined) return;
  const text = `the database belongs to user ${owner}, whom the files that root writes would lock out; run this program as that user`;
  throw new EngineError('engineIo', text, directory);
}

function adviseSharing(cause: unknown): never {
  if (!hasCode(cause, 'engineLocked')) throw cause;
  const text =
    'the database is already open, in another process or in this one; to use a directory from several processes, ' +
    'or across hot reloads, let each call open(directory, { shared: true })';
  throw new EngineError('engineLocked', text, (cause as EngineError).path, { cause });
}
