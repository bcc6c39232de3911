import { existsSync } from 'node:fs';
import { mkdir, readdir, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { createCoordinationMachine } from '@flotilla/coordination/machine';
import {
  checkDatabaseMark,
  databaseMarkKey,
  type Engine,
  embeddedFormats,
  embeddedMarkerFields,
  nodeFormats,
  restoreDatabaseMark,
  servedFormatOf,
  writeDirectoryMarker,
} from '@flotilla/engine';
import type { raft_serverpb } from '@flotilla/protocol';
import { checkMachineData, checkStoreRecords } from '@flotilla/raftstore';
import { renameFile, syncDirectory, syncFile } from '@flotilla/runtime';
import { type CommandContext, CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import type { DataDirectory } from './data-directory.ts';
import type { Examination } from './examine.ts';

/** Refuses a user whose new files the directory's owner could not open. `action` is what the user has asked for. */
export async function checkOwner({ path }: DataDirectory, action: string): Promise<void> {
  const { uid } = await stat(path);
  if (process.getuid === undefined || process.getuid() === uid) return;
  throw new CommandError(`${path} belongs to user ${uid}; run ${action} as that user`, exitCode.notPermitted);
}

/** The databases of the private copy, marked as a start wants them. */
export async function markedDatabases({
  copy,
}: Examination): Promise<{ readonly kvEngine: Engine; readonly raftEngine: Engine }> {
  const [kvEngine, raftEngine] = [await copy.open('kv'), await copy.open('log')];
  await checkDatabaseMark(raftEngine, 'raft', true);
  if (kvEngine.getSync(databaseMarkKey) === undefined) await restoreDatabaseMark(kvEngine, 'kv');
  return { kvEngine, raftEngine };
}

interface Replacement {
  readonly ident: raft_serverpb.StoreIdent | undefined;
  readonly isNewCluster: boolean;
  readonly hasChangedScheduler?: boolean;
}

/**
 * Puts the private copy in the place of the directory's databases. Resolves with the folder that has the files as they were.
 *
 * @throws {CommandError} when the copy would not start; the directory is as it was then.
 */
export async function replaceDirectory(
  context: CommandContext,
  examination: Examination,
  { ident, isNewCluster, hasChangedScheduler = false }: Replacement,
): Promise<string> {
  const { copy, directory } = examination;
  const kv = await copy.open('kv');
  await checkStart(context, kv, await copy.open('log'));
  await kv.write(kv.batch(), { sync: true });
  await copy.closeAll();
  const identity = {
    clusterId: ident?.clusterId,
    storeId: ident?.storeId,
    address: directory.marker?.fields['address'],
  };
  const fields = directory.kind === 'node' ? identity : embeddedMarkerFields;
  await writeDirectoryMarker(copy.path, nodeFormats, fields, servedFormatOf(directory.marker));
  context.interrupt.throwIfAborted();
  const markers = [nodeFormats, embeddedFormats].flatMap(({ markerName }) => [markerName, `${markerName}.copy`]);
  const replaced = ['kv', 'log', 'raft', ...markers];
  if (isNewCluster) replaced.push('scheduler', 'MEMBERS', 'MEMBERS.copy');
  else if (hasChangedScheduler) replaced.push('scheduler');
  if (isNewCluster || examination.has('snapshots')) replaced.push('snapshots');
  await copy.discard('raft');
  const originals = join(directory.path, `originals-${basename(copy.path).slice(-6)}`);
  await exchange(directory.path, replaced, copy.path, originals);
  return originals;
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
