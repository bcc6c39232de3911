import { readdir, realpath } from 'node:fs/promises';
import {
  type Damage,
  DamageError,
  type DirectoryFormats,
  type DirectoryMarker,
  EngineError,
  embeddedFormats,
  hasFormerMarker,
  nodeFormats,
  readDirectoryMarker,
} from '@flotilla/engine';
import { CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';

/** Whose a directory is: a storage node's, that of `open()` until a node has started on it, or a standalone scheduler's. */
export type DirectoryKind = 'node' | 'embedded' | 'scheduler';

/** A data directory, as far as its names and its marker tell. */
export interface DataDirectory {
  readonly path: string;
  readonly names: readonly string[];
  /** `undefined` for the directory of a store that has lost its marker and the marker's copy. */
  readonly kind: DirectoryKind | undefined;
  readonly marker: DirectoryMarker | undefined;
  readonly markerDamage: readonly Damage[];
  /** Whether the raft logs are in the LevelDB database `raft/`, as the oldest formats have them. */
  readonly hasLevelLog: boolean;
}

/** Tells the kind and the format of a directory. @throws {CommandError} when it is no data directory that this version reads. */
export async function identifyDirectory(given: string): Promise<DataDirectory> {
  const { names, path } = await list(given);
  const has = (name: string): boolean => names.includes(name);
  const plain = { path, names, marker: undefined, markerDamage: [], hasLevelLog: has('raft') && !has('log') };
  // A takeover counts once the node's marker itself is written, which is after its copy.
  if (hasFormerMarker(path) && !has(nodeFormats.markerName)) {
    return { ...plain, kind: 'embedded', ...(await readMarker(path, embeddedFormats)) };
  }
  if (has(nodeFormats.markerName) || has(`${nodeFormats.markerName}.copy`)) {
    const found = await readMarker(path, nodeFormats);
    // Without a whole marker, the files that only a node writes have to tell.
    const isEmbedded =
      found.marker === undefined
        ? has('scheduler') && !['MEMBERS', 'MEMBERS.copy', 'history'].some(has)
        : found.marker.fields['isEmbedded'] === true;
    return { ...plain, kind: isEmbedded ? 'embedded' : 'node', ...found };
  }
  if (has('kv')) {
    const reason = `it has neither the marker ${nodeFormats.markerName} nor the marker ${embeddedFormats.markerName} of an earlier open()`;
    return { ...plain, kind: undefined, markerDamage: [{ file: path, reason, range: undefined }] };
  }
  if (names.some((name) => /^(CURRENT|MANIFEST-\d+|\d+\.ldb)$/.test(name))) return { ...plain, kind: 'scheduler' };
  throw new CommandError(`${path} is not a data directory of Flotilla`, exitCode.usage, {
    hint: 'give the directory of one node, of one scheduler, or of open()',
  });
}

async function list(given: string): Promise<Pick<DataDirectory, 'path' | 'names'>> {
  try {
    const path = await realpath(given);
    return { path, names: await readdir(path) };
  } catch (cause) {
    const { code = '', message } = cause as NodeJS.ErrnoException;
    const reason = { ENOENT: 'does not exist', ENOTDIR: 'is not a directory' }[code] ?? `cannot be read: ${message}`;
    throw new CommandError(`${given} ${reason}`, exitCode.usage, { cause });
  }
}

async function readMarker(path: string, formats: DirectoryFormats): Promise<Partial<DataDirectory>> {
  try {
    const marker = await readDirectoryMarker(path, formats);
    const markerDamage = marker?.damage === undefined ? [] : [marker.damage];
    // A node's marker has the latest format from the moment that a migration begins.
    const hasLevelLog = marker?.format === formats.oldest || marker?.fields['hasFormerLog'] === true;
    return { marker, markerDamage, hasLevelLog };
  } catch (cause) {
    if (cause instanceof DamageError) return { markerDamage: cause.damage };
    if (cause instanceof EngineError) throw new CommandError(cause.message, exitCode.usage, { cause });
    throw cause;
  }
}
