import { existsSync } from 'node:fs';
import { mkdir, readdir, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { createCoordinationMachine } from '@flotilla/coordination/machine';
import {
  checkDatabaseMark,
  databaseMarkKey,
  type Engine,
  restoreDatabaseMark,
  writeDirectoryMarker,
} from '@flotilla/engine';
import { beginClusterWithData, checkMachineData, checkStoreRecords, restartLogs } from '@flotilla/raftstore';
import { renameFile, syncDirectory, syncFile } from '@flotilla/runtime';
import { LocalSchedulerClient, SchedulerCore } from '@flotilla/scheduler';
import { type CommandContext, CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { type DataDirectory, formatsOfKind } from './data-directory.ts';
import type { Examination } from './examine.ts';
import type { Doubt } from './finding.ts';
import { needsNewCluster } from './remedy.ts';
import { salvage, timeAfterCommits } from './salvage.ts';

/** A directory whose damaged parts were given up. */
export interface Acceptance {
  /** The folder with the files as they were. */
  readonly originals: string;
  /** Whether the store and its scheduler were made anew around the data. */
  readonly isNewCluster: boolean;
  readonly doubts: readonly Doubt[];
}

/** The address of a store that nobody dials. A node tells the scheduler its own at each start. */
const noAddress = '127.0.0.1:1';

/** Refuses a user whose new files the directory's owner could not open. */
export async function checkOwner({ path }: DataDirectory): Promise<void> {
  const { uid } = await stat(path);
  if (process.getuid === undefined || process.getuid() === uid) return;
  throw new CommandError(`${path} belongs to user ${uid}; run --accept-loss as that user`, exitCode.notPermitted);
}

/**
 * Repairs the private copy, and then puts it in the place of the directory's databases. Until then the directory is as it was.
 *
 * @throws {CommandError} when the repaired copy would not start.
 */
export async function acceptLoss(context: CommandContext, examination: Examination): Promise<Acceptance> {
  const { copy, directory, hasLog, replicas } = examination;
  const isNewCluster = needsNewCluster(examination);
  const { doubts } = await salvage(context, examination, isNewCluster ? 'committed' : 'durable');
  const kv = await copy.open('kv');
  if (isNewCluster || !hasLog) await copy.discard('log');
  const log = await copy.open('log');
  await checkDatabaseMark(log, 'raft', true);
  if (kv.getSync(databaseMarkKey) === undefined) await restoreDatabaseMark(kv, 'kv');
  const ident = isNewCluster ? await beginCluster(context, examination, kv, log) : examination.ident;
  if (!isNewCluster && !hasLog) await restartLogs(kv, log, replicas);
  await checkStart(context, kv, log);
  await kv.write(kv.batch(), { sync: true });
  await copy.closeAll();
  const kind = directory.kind === 'node' ? 'node' : 'embedded';
  const identity = {
    clusterId: ident?.clusterId,
    storeId: ident?.storeId,
    address: directory.marker?.fields['address'],
  };
  await writeDirectoryMarker(copy.path, formatsOfKind[kind], kind === 'node' ? identity : {});
  context.interrupt.throwIfAborted();
  const { markerName } = formatsOfKind[kind];
  const replaced = ['kv', 'log', 'raft', markerName, `${markerName}.copy`];
  if (isNewCluster) replaced.push('scheduler', 'MEMBERS', 'MEMBERS.copy');
  if (isNewCluster || examination.has('snapshots')) replaced.push('snapshots');
  await copy.discard('raft');
  const originals = join(directory.path, `originals-${basename(copy.path).slice(-6)}`);
  await exchange(directory.path, replaced, copy.path, originals);
  return { originals, isNewCluster, doubts };
}

async function beginCluster(context: CommandContext, examination: Examination, kvEngine: Engine, raftEngine: Engine) {
  const { interrupt: signal, runtime } = context;
  const { copy, directory, scheduler } = examination;
  const startMs = await timeAfterCommits(context, examination);
  await copy.discard('scheduler');
  const maxPeerCount = directory.kind === 'embedded' ? 1 : scheduler?.maxPeerCount;
  const { clock } = runtime;
  const core = await SchedulerCore.open({
    engine: await copy.open('scheduler'),
    // A scheduler never goes back behind a timestamp that it has given out.
    runtime: {
      ...runtime,
      clock: { monotonicMs: () => clock.monotonicMs(), wallMs: () => Math.max(startMs, clock.wallMs()) },
    },
    config: maxPeerCount === undefined ? {} : { maxPeerCount },
    looksAfterRegions: false,
  });
  const client = new LocalSchedulerClient(core, runtime.timers);
  try {
    await core.timestamps.allocate();
    const ident = await beginClusterWithData({
      kvEngine,
      raftEngine,
      client,
      storeAddress: noAddress,
      runtime,
      signal,
    });
    await core.updateGcSafePoint(scheduler?.gcSafePointMs ?? startMs);
    return ident;
  } finally {
    await client.close();
    await core.close();
  }
}

/** Refuses a repair after which a start would fail. */
async function checkStart({ runtime }: CommandContext, kv: Engine, log: Engine): Promise<void> {
  try {
    await checkStoreRecords(kv, log);
    await checkMachineData(kv, createCoordinationMachine(), runtime);
  } catch (cause) {
    const text = `nothing was changed, because the store would not start with what is left: ${(cause as Error).message}`;
    throw new CommandError(text, exitCode.notDone, { cause, hint: '--export FILE saves what is whole' });
  }
}

/**
 * Moves the named entries of a directory to `originals`, and those of them that `repaired` has into their place. The first name leaves
 * first and comes last: a start refuses a directory without it, and so never meets a mixture.
 */
async function exchange(path: string, names: readonly string[], repaired: string, originals: string): Promise<void> {
  const coming = names.filter((name) => existsSync(join(repaired, name)));
  for (const name of coming) await syncTree(join(repaired, name));
  await mkdir(originals, { mode: 0o700 });
  for (const name of names.filter((name) => existsSync(join(path, name)))) {
    await renameFile(join(path, name), join(originals, name));
  }
  await syncDirectory(originals);
  for (const name of coming.toReversed()) {
    await syncDirectory(path);
    await renameFile(join(repaired, name), join(path, name));
  }
  await syncDirectory(path);
}

async function syncTree(path: string): Promise<void> {
  if (!(await stat(path)).isDirectory()) return syncFile(path);
  for (const name of await readdir(path)) await syncTree(join(path, name));
  await syncDirectory(path);
}
