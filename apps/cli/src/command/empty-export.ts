import { stat } from 'node:fs/promises';
import { hasCode, isStandardOutput } from '@flotilla/runtime';
import type { KeyReads } from '../cluster-connection.ts';
import { CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';

const noBound = new Uint8Array(0);

/**
 * An export without records mostly comes from a slip in a name or a condition. A collection exists only through its entries and indexes.
 *
 * @throws {CommandError} if the collection does not exist, or the export would replace a file that has content.
 */
export async function refuseEmptyExport(
  { file, in: name }: { readonly file: string; readonly in?: string | undefined },
  keys: KeyReads,
  signal: AbortSignal,
): Promise<void> {
  if (name !== undefined && !(await mayExist(keys, signal))) {
    throw new CommandError(`there is no collection ${JSON.stringify(name)}, or it has no entries`, exitCode.notFound, {
      hint: '`flotilla collection list` shows the names; --allow-empty exports an empty collection',
    });
  }
  const present = isStandardOutput(file) ? undefined : await stat(file).catch(() => undefined);
  if (present?.isFile() !== true || present.size === 0) return;
  throw new CommandError(`there is no record to export, so ${file} stays as it is`, exitCode.notFound, {
    hint: `${name === undefined ? '--in names a collection; ' : ''}--allow-empty replaces the file`,
  });
}

async function mayExist(keys: KeyReads, signal: AbortSignal): Promise<boolean> {
  try {
    for await (const page of keys.scanPages({ start: noBound, end: noBound }, 1, signal))
      if (page.length > 0) return true;
    return ((await keys.queries?.indexes())?.length ?? 0) > 0;
  } catch (error) {
    // A user who may read only a part of the collection has been given its name.
    if (hasCode(error, 'denied') || hasCode((error as Error).cause, 'denied')) return true;
    throw error;
  }
}
