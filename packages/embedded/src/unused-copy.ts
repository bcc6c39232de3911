// A restore of an archive's latest state leaves a note that the copy has never served a call, and so may be replaced. `open` removes the note
// before it serves. Nodes and release 0.5 do not, so the note names the database's manifest, which any opening changes.
//
// A start with `restore: 'ifEmpty'` drops that name before it opens the copy, and notes the new one as soon as the copy is open. So a start
// that is killed leaves a copy that is still unused, until something else opens it.
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { KnownArchive } from '@flotilla/archive';
import { nodeFormats, readDirectoryMarker, restoreNames } from '@flotilla/engine';

interface Note {
  readonly known: KnownArchive;
  readonly manifest?: string;
  readonly isOpening?: true;
}

/** Notes are padded, so that a shorter one covers a longer one. */
const noteBytes = 8_192;

/** Notes that the database in a directory is an unused copy of an archive. The database is closed, or with `isOpening` about to be opened. */
export async function noteUnusedCopy(directory: string, known: KnownArchive, isOpening = false): Promise<void> {
  if (isOpening) await writeNote(directory, { known, isOpening }, 'r+');
  else await writeNote(directory, { known, manifest: await manifestOf(directory) }, 'w');
}

/** Ends what `isOpening` has begun, once this process has the database open. Never rejects: the note is removed before the database serves. */
export async function noteOpenedCopy(directory: string): Promise<void> {
  const note = await readNote(directory);
  if (note?.isOpening !== true) return;
  await manifestOf(directory)
    .then((manifest) => writeNote(directory, { known: note.known, manifest }, 'r+'))
    .catch(() => {});
}

/** What an unused copy knows of its archive; `undefined` for any other directory, also if the note is damaged. */
export async function unusedCopyIn(directory: string): Promise<KnownArchive | undefined> {
  const note = await readNote(directory);
  if (note === undefined) return undefined;
  try {
    if (note.isOpening !== true) return note.manifest === (await manifestOf(directory)) ? note.known : undefined;
    const hasHadNode = (await readDirectoryMarker(directory, nodeFormats))?.fields['isEmbedded'] !== true;
    return hasHadNode ? undefined : note.known;
  } catch {
    return undefined;
  }
}

function readNote(directory: string): Promise<Note | undefined> {
  return readFile(join(directory, restoreNames.unused), 'utf8')
    .then((text): Note | undefined => JSON.parse(text) ?? undefined)
    .catch(() => undefined);
}

/** With `r+` no note is made anew that another process has removed meanwhile. */
function writeNote(directory: string, note: Note, flag: 'w' | 'r+'): Promise<void> {
  return writeFile(join(directory, restoreNames.unused), JSON.stringify(note).padEnd(noteBytes), { mode: 0o600, flag });
}

/** LevelDB begins a manifest with a higher number whenever it is opened, and at no other time. */
function manifestOf(directory: string): Promise<string> {
  return readFile(join(directory, 'kv', 'CURRENT'), 'utf8');
}
