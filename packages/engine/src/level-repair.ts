// A database that was written while snapshots of LevelDB were open may hold two versions of a key where they can change places,
// or have changed them already (see `snapshot-epochs.ts`). A compaction of everything leaves one version of each key, and the newer
// one counts. It is done when such a database is opened, before anything is read.
//
// How it is known: each opening of LevelDB makes a new manifest, whose name is in the file CURRENT. This engine writes that name into
// a file of its own beside it. Where the two differ, another program, or an earlier build, has opened the database since.
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { readIfThereSync, replaceFileDurably } from '@flotilla/runtime';
import type { ClassicLevel } from 'classic-level';
import { readPage } from './level-page.ts';

const markFile = 'LAST-SAFE-MANIFEST';

/** Greater than any key here. */
const lastKey = new Uint8Array(9_000).fill(0xff);

/** The text of CURRENT, which names the manifest in use; `undefined` where there is no database. */
export function currentManifest(path: string): string | undefined {
  return textOf(join(path, 'CURRENT'));
}

/**
 * Lets LevelDB create a database again whose creation a power cut has interrupted. LevelDB does not sync its very first manifest before
 * CURRENT names it, and refuses the empty file as damaged. It replaces that manifest before it takes a write, so there are no data.
 */
export async function forgetUnfinishedCreation(path: string): Promise<void> {
  const first = 'MANIFEST-000001';
  if (currentManifest(path) !== `${first}\n`) return;
  if (textOf(join(path, first)) === '') await rm(join(path, 'CURRENT'));
}

/** Whether somebody else was the last to open the database, whose manifest is `manifest`. */
export function mayMixVersions(path: string, manifest: string | undefined): boolean {
  return manifest !== undefined && textOf(join(path, markFile)) !== manifest;
}

/** Repairs a database that was just opened and had the manifest `before` until then, unless this engine was the last to open it. */
export async function repairVersions(
  level: ClassicLevel<Uint8Array, Uint8Array>,
  before: string | undefined,
): Promise<void> {
  if (mayMixVersions(level.location, before)) await compactAll(level);
  await replaceFileDurably(join(level.location, markFile), currentManifest(level.location) ?? '');
}

/**
 * Merges all versions of each key into one. LevelDB moves the data down level by level, and what lies in the lowest level already is
 * read only where something above overlaps it. So the first and the last pair are written once more: the table that holds both
 * overlaps everything, and the second compaction passes all data.
 */
async function compactAll(level: ClassicLevel<Uint8Array, Uint8Array>): Promise<void> {
  const none = new Uint8Array(0);
  await level.compactRange(none, lastKey);
  const batch = level.batch();
  for (const reverse of [false, true]) {
    const { pairs } = await readPage(level, { reverse, highWaterMarkBytes: 0 }, 1);
    for (const [key, value] of pairs) batch.put(key, value);
  }
  await batch.write();
  await level.compactRange(none, lastKey);
}

/** An opening reads these files of one line a dozen times, and a read through libuv's pool takes four changes of threads. */
function textOf(path: string): string | undefined {
  return readIfThereSync(path)?.toString();
}
