import { readdir } from 'node:fs/promises';
import { resolve } from 'node:path';
import { isDatabaseFile } from '@flotilla/engine';
import { makeWritable, reasonOf } from '@flotilla/program';
import { keepPrivate } from '@flotilla/runtime';
import { StartError } from './start-error.ts';

/** The file of the `RunRecord`. Earlier releases refuse a directory with a name that they do not know, but accept this one. */
export const runRecordName = 'MEMBERS.running';

/** The list of the other members, its copy, what a crash leaves of writing them, and the record of a run. */
const ownFile = /^MEMBERS(\..*)?$/;

/** Files that macOS and Windows put into any directory, for example when a user looks at it in the file manager. */
const desktopFile = /^(\.DS_Store|\._.*|Thumbs\.db|desktop\.ini)$/;

/**
 * Makes the directory of the database if need be, and checks that it is nothing else's and can be written to.
 *
 * @throws {StartError} with code `directoryNotWritable` or `damagedData`; nothing has been changed then.
 */
export async function openDataDirectory(dataDir: string): Promise<string> {
  const path = resolve(dataDir);
  await makeWritable(path, notWritable);
  const names = await namesIn(path);
  const stranger = names.find((name) => !isDatabaseFile(name) && !ownFile.test(name) && !desktopFile.test(name));
  if (stranger === undefined) {
    await keepPrivate(path, () => true);
    return path;
  }
  const what = names.includes('FLOTILLA') ? "a storage node's directory" : `it holds ${stranger}`;
  throw new StartError(
    'damagedData',
    `${path} is not a scheduler's directory: ${what}; point --data-dir at an empty or a new directory`,
  );
}

async function namesIn(path: string): Promise<string[]> {
  try {
    return await readdir(path);
  } catch (cause) {
    throw notWritable(`cannot read the data directory ${path}: ${reasonOf(cause)}`, { cause });
  }
}

function notWritable(message: string, options: ErrorOptions): StartError {
  return new StartError('directoryNotWritable', message, options);
}
