import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { LocalStore } from '@flotilla/client';
import { createCoordinationMachine } from '@flotilla/coordination/machine';
import { type AnyMachineDefinition, createProgramMachines } from '@flotilla/coordination/program-machine';
import { restoreNames } from '@flotilla/engine';
import { flotillapb } from '@flotilla/protocol';
import {
  type CloseOptions,
  createSystemRuntime,
  keepProcessAlive,
  type Runtime,
  silentLogger,
  syncDirectory,
} from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import type { Predecessors } from '@flotilla/server';
import { type LocalNode, type LocalNodeOptions, openLocalNode } from '@flotilla/server/local-node';
import { createLocalStore } from '@flotilla/server/local-store';
import { maxRecordKeyBytes, openTransactionStore } from '@flotilla/transaction/store';
import { awaitFirstLeaders } from './first-leaders.ts';
import type { LocalArchive, LocalArchiveOptions } from './local-archive.ts';
import { LocalUpkeep } from './local-upkeep.ts';
import { MachineSettling, warnOfMachine } from './machine-settling.ts';

/** The store and the scheduler of a cluster of one, as their clients need them. */
export interface LocalDatabase {
  readonly schedulerClient: SchedulerClient;
  readonly localStore: LocalStore;
  /** Set for a directory that serves only this process. */
  readonly sessions: Predecessors['sessions'] | undefined;
  /** Its timers do not keep the process alive. Those of a client do, while the client has a call, a watch or a lease. */
  readonly runtime: Runtime;
  readonly upkeep: LocalUpkeep;
  /** Resolves when calls are served without a retry, or after a short time. */
  whenLeading(): Promise<void>;
  /** The metrics of the store, in Prometheus's text format. */
  metrics(): Promise<string>;
  /**
   * Begins to write an archive, until the database closes. With `isChecked` this waits for the target's first answer.
   *
   * @throws {BackupError} if that shows a mistake. The database is closed then.
   */
  startArchive(options: LocalArchiveOptions, isChecked: boolean): Promise<void>;
  /** Is called before the first call is served. From then on a restored copy is never replaced. The database is closed if that fails. */
  beginServing(): Promise<void>;
  /** Makes the database the successor of those that a backup came from. */
  inherit(timestampMs: number, formerClusterIds: readonly number[]): Promise<void>;
  /** Closes a database that has stopped. Its archive goes on at the next opening, as after a crash. */
  abandon(): Promise<void>;
  /** The options limit the wait for the archive. The files are closed however long that takes. @throws {BackupError} after that, if the archive lacks writes. */
  close(options?: CloseOptions): Promise<void>;
}

/** How a database in this process is used. */
export type LocalUse = Pick<LocalNodeOptions, 'catchesUp' | 'mayMark' | 'onShortage' | 'servesOnlyThisProcess'> & {
  readonly clientName?: string | undefined;
  readonly machines?: readonly AnyMachineDefinition[] | undefined;
};

/**
 * Starts a cluster of one inside this process, in a directory or in memory. A `versionLifetimeMs` becomes its scheduler's setting.
 * With `servesOnlyThisProcess` nobody waits for what earlier such processes have left. With `catchesUp` the caller tells `upkeep` of the
 * opening and of the close. `clientName` names the clients in this process. A directory of release 0.9 keeps its format until `mayMark` holds.
 */
export async function openLocalDatabase(
  directory: string | undefined,
  versionLifetimeMs?: number,
  { clientName = '', machines: definitions = [], ...use }: LocalUse = {},
): Promise<LocalDatabase> {
  const runtime = createSystemRuntime({ logger: silentLogger, unref: true, clientName });
  let shortRuns: LocalNode['shortRuns'];
  const machines = [
    createCoordinationMachine({}, undefined, () => shortRuns?.notes),
    createProgramMachines(definitions, warnOfMachine),
  ];
  const storeConfig = { maxKeyBytes: maxRecordKeyBytes };
  const node = await keepingAlive(
    runtime,
    openLocalNode({ ...use, runtime, dataDirectory: directory, machines, storeConfig }),
  );
  shortRuns = node.shortRuns;
  const { kvEngine, predecessors, schedulerClient, store } = node;
  try {
    if (versionLifetimeMs !== undefined) await schedulerClient.changeVersionLifetime?.(versionLifetimeMs);
  } catch (error) {
    await keepingAlive(runtime, node.close());
    throw error;
  }
  const parts = { store, kvEngine, schedulerClient, runtime };
  const transactions = openTransactionStore({ ...parts, localStore: () => localStore, pushdownWorker: 'thread' });
  const calls = createLocalStore(store, undefined, transactions, runtime);
  let archive: LocalArchive | undefined;
  /** The archive that this database does not write, because it is a trial copy. */
  let trialUrl: string | undefined;
  const localStore: LocalStore = {
    ...calls,
    call: (path, request, sender) =>
      calls.call(path, request, sender) ?? archive?.call(path) ?? withoutArchive(path, trialUrl),
    isAlone: true,
    isOfDeadProcess: predecessors?.isOfDeadProcess,
  };
  const upkeep = new LocalUpkeep({ node, transactions, localStore, runtime, archive: () => archive });
  const settling = directory && definitions.length > 0 ? new MachineSettling(store, runtime) : undefined;
  const closeNode = async (): Promise<void> => {
    settling?.close();
    await transactions.whenClosed();
    return node.close();
  };
  const close = async (completes: boolean): Promise<void> => {
    await upkeep.close();
    if (completes) await settling?.settle();
    try {
      await archive?.close({ completes });
    } finally {
      await closeNode();
    }
  };
  const startArchive = async (options: LocalArchiveOptions, isChecked: boolean): Promise<void> => {
    try {
      if (directory !== undefined) await (await import('./unused-copy.ts')).noteOpenedCopy(directory);
      const { LocalArchive } = await import('./local-archive.ts');
      archive = await LocalArchive.begin(store, { runtime, schedulerClient, localStore }, options);
      if (!isChecked || (await archive.whenStarted()) !== 'trial') return;
      await archive.close({ completes: false });
      archive = undefined;
      trialUrl = options.settings.url;
    } catch (error) {
      await archive?.close({ completes: false });
      await closeNode();
      throw error;
    }
  };
  return {
    schedulerClient,
    localStore,
    sessions: predecessors?.sessions,
    runtime,
    upkeep,
    whenLeading: () => keepingAlive(runtime, awaitFirstLeaders(store, runtime.timers)),
    metrics: async () =>
      (await import('./store-metrics.ts')).storeMetrics(store, transactions, archive?.status.bind(archive), runtime),
    startArchive: (options, isChecked) => keepingAlive(runtime, startArchive(options, isChecked)),
    beginServing: () =>
      noteServing(directory).catch(async (error: unknown) => {
        await archive?.close({ completes: false });
        await keepingAlive(runtime, closeNode());
        throw error;
      }),
    inherit: async (timestampMs, formerClusterIds) => node.inherit?.(timestampMs, formerClusterIds),
    abandon: () => keepingAlive(runtime, close(false)),
    close: () => keepingAlive(runtime, close(true)),
  };
}

async function noteServing(directory: string | undefined): Promise<void> {
  if (directory === undefined || !existsSync(join(directory, restoreNames.unused))) return;
  await rm(join(directory, restoreNames.unused));
  await syncDirectory(directory);
}

/** A trial copy confirms a flush, since none of its writes belongs in the archive. */
function withoutArchive(path: string, trialUrl: string | undefined): Promise<flotillapb.ArchiveResponse> | undefined {
  const { flushArchive, getArchive } = flotillapb.Archives;
  if (path !== getArchive.path && path !== flushArchive.path) return undefined;
  const isConfirmed = path === flushArchive.path && trialUrl !== undefined;
  const status = isConfirmed ? flotillapb.ArchiveStatus.create({ url: trialUrl }) : undefined;
  return Promise.resolve(flotillapb.ArchiveResponse.create({ status }));
}

/** Keeps the process alive until work has ended that may be waiting for nothing but the node's timers. */
function keepingAlive<Result>({ timers }: Runtime, work: Promise<Result>): Promise<Result> {
  const timer = keepProcessAlive(timers);
  return work.finally(() => timer.cancel());
}
