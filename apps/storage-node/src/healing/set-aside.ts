import { existsSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { lockDirectory, type Unlock } from '@flotilla/engine';
import { makeDirectoryDurably, renameFile, syncDirectory } from '@flotilla/runtime';
import { type DataDirectory, openDataDirectory } from '../data-directory.ts';
import { nameOpenFailure } from '../databases.ts';
import { sizeOfDirectory } from '../directory-size.ts';
import { readMarker, type StoreRenewal, updateMarker } from '../marker.ts';

/**
 * Takes the lock of the kv database without opening it, so that no other node and no `flotilla check` works on a store that is about to be
 * set aside. Resolves with the directory as it is under the lock.
 *
 * @throws {NodeError} `directoryInUse`.
 */
export async function lockStore(directory: DataDirectory): Promise<{ directory: DataDirectory; unlock: Unlock }> {
  let release: Unlock | undefined;
  const unlock = (): void => {
    release?.();
    release = undefined;
  };
  try {
    await makeDirectoryDurably(directory.kvPath);
    release = await lockDirectory(directory.kvPath);
    return { directory: await openDataDirectory(directory.path), unlock };
  } catch (error) {
    unlock();
    throw nameOpenFailure(directory, error);
  }
}

/**
 * Moves the files of the directory's store into `set-aside/`, in place of an earlier copy. The marker forgets the store before the first
 * file moves, so that no start ever opens a part of that store. The caller holds the lock of `lockStore`.
 */
export async function setStoreAside(directory: DataDirectory, renewal: Omit<StoreRenewal, 'step'>): Promise<void> {
  await deleteSetAside(directory);
  await makeDirectoryDurably(directory.setAsidePath);
  // With a marker of its own, the copy is a directory that `flotilla check` can read.
  const { format, hasFormerLog } = (await readMarker(directory.path))?.marker ?? directory.marker;
  await updateMarker(directory.setAsidePath, { ...directory.identity, format, hasFormerLog });
  await updateMarker(directory.path, {
    storeId: undefined,
    hasFormerLog: undefined,
    renewal: { ...renewal, step: 'settingAside' },
  });
  await moveFiles(directory, renewal);
}

/** Finishes a `setStoreAside` that was cut off, if there is one. Resolves with the directory as it is then. */
export async function resumeSettingAside(opened: DataDirectory): Promise<DataDirectory> {
  if (opened.marker.renewal?.step !== 'settingAside') return opened;
  const { directory, unlock } = await lockStore(opened);
  try {
    const { renewal } = directory.marker;
    if (renewal?.step === 'settingAside') await moveFiles(directory, renewal);
  } finally {
    unlock();
  }
  return openDataDirectory(directory.path);
}

/** Bytes of the copy, which must exist. */
export async function sizeOfSetAside({ setAsidePath }: DataDirectory): Promise<number> {
  let bytes = 0;
  for (const entry of await readdir(setAsidePath, { withFileTypes: true })) {
    if (entry.isDirectory()) bytes += await sizeOfDirectory(join(setAsidePath, entry.name));
  }
  return bytes;
}

/** Deletes the copy, if there is one. */
export async function deleteSetAside({ setAsidePath }: DataDirectory): Promise<void> {
  await rm(setAsidePath, { recursive: true, force: true });
}

/** The directories themselves stay: one holds the lock, and any may be a mount point or a link to another disk. */
async function moveFiles(directory: DataDirectory, renewal: Omit<StoreRenewal, 'step'>): Promise<void> {
  const { formerLogPath, kvPath, logPath, setAsidePath, snapshotPath } = directory;
  for (const from of [kvPath, logPath, formerLogPath, snapshotPath].filter((path) => existsSync(path))) {
    const to = join(setAsidePath, basename(from));
    await makeDirectoryDurably(to);
    for (const name of await readdir(from)) {
      if (!name.endsWith('.lock') && name !== 'lost+found') await moveOrDelete(join(from, name), join(to, name));
    }
    await syncDirectory(to);
    await syncDirectory(from);
  }
  await updateMarker(directory.path, { renewal: { ...renewal, step: 'replacing' } });
}

/** Files on another disk are deleted, because a copy might not fit on this one. */
async function moveOrDelete(from: string, to: string): Promise<void> {
  try {
    await renameFile(from, to);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EXDEV') throw error;
    await rm(from, { recursive: true });
  }
}
