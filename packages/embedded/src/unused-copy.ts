// A restore of an archive's latest state leaves a note with a digest of the names and sizes of the database's files. Whatever opens the
// database, in any release, changes those. So a digest that still fits proves that the copy has never served a call, and may be replaced.
import { createHash } from 'node:crypto';
import { readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { KnownArchive } from '@flotilla/archive';

/** The name of the note. */
export const copyNoteName = 'RESTORED';

/** Notes that the database in a directory, which is closed, is an unused copy of an archive. */
export async function noteUnusedCopy(directory: string, known: KnownArchive): Promise<void> {
  const note = { known, digest: await digestOf(directory) };
  await writeFile(join(directory, copyNoteName), JSON.stringify(note), { mode: 0o600 });
}

/** What an unused copy knows of its archive; `undefined` for any other directory, also if the note is damaged. */
export async function unusedCopyIn(directory: string): Promise<KnownArchive | undefined> {
  try {
    const { digest, known } = JSON.parse(await readFile(join(directory, copyNoteName), 'utf8'));
    return digest === (await digestOf(directory)) ? known : undefined;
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
