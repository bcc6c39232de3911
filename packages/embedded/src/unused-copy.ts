// A restore of an archive's latest state leaves a note that the copy has never served a call, and so may be replaced. `open` removes the note
// before it serves. Nodes and release 0.5 do not, so the note has a digest of the database's files, which any opening changes.
//
// A start with `restore: 'ifEmpty'` drops the digest before it opens the copy. So a start that is killed leaves a copy that is still unused.
import { createHash } from 'node:crypto';
import { readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { KnownArchive } from '@flotilla/archive';
import { nodeFormats, readDirectoryMarker, restoreNames } from '@flotilla/engine';

/** Notes are padded, so that a shorter one covers a longer one. */
const noteBytes = 8_192;

/** Notes that the database in a directory is an unused copy of an archive. The database is closed, or with `isOpening` about to be opened. */
export async function noteUnusedCopy(directory: string, known: KnownArchive, isOpening = false): Promise<void> {
  const note = isOpening ? { known, isOpening } : { known, digest: await digestOf(directory) };
  // An opening makes no note anew that another process has removed meanwhile.
  const flag = isOpening ? 'r+' : 'w';
  await writeFile(join(directory, restoreNames.unused), JSON.stringify(note).padEnd(noteBytes), { mode: 0o600, flag });
}

/** What an unused copy knows of its archive; `undefined` for any other directory, also if the note is damaged. */
export async function unusedCopyIn(directory: string): Promise<KnownArchive | undefined> {
  try {
    const { digest, isOpening, known } = JSON.parse(await readFile(join(directory, restoreNames.unused), 'utf8'));
    if (isOpening !== true) return digest === (await digestOf(directory)) ? known : undefined;
    const hasHadNode = (await readDirectoryMarker(directory, nodeFormats))?.fields['isEmbedded'] !== true;
    return hasHadNode ? undefined : known;
  } catch {
    return undefined;
  }
}

/** LevelDB begins a new log and a new manifest whenever it is opened. A look at the lock may add an empty file. */
async function digestOf(directory: string): Promise<string> {
  const hash = createHash('sha256');
  for (const name of (await readdir(join(directory, 'kv'))).sort()) {
    if (!/lock$/i.test(name)) hash.update(`${name} ${(await stat(join(directory, 'kv', name))).size}\n`);
  }
  return hash.digest('hex');
}
