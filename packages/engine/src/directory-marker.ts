// The marker is the file that says whose a data directory is, and in which format. The latest formats write it as a checked file, with a
// checksum and a copy; earlier ones wrote one line of plain JSON.
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type CheckedRecord, parseCheckedText, readCheckedFile, writeCheckedFile } from '@flotilla/runtime';
import { EngineError } from './engine-error.ts';
import { type Damage, DamageError } from './integrity/damage.ts';

/** The formats of one kind of data directory. */
export interface DirectoryFormats {
  readonly markerName: string;
  /** The oldest format that this version reads. It keeps raft logs in the LevelDB database `raft/`. */
  readonly oldest: number;
  /** The first format whose marker has a checksum. */
  readonly firstChecked: number;
  readonly latest: number;
}

/** The directory of a storage node, which `open()` writes too. `directory-migrations.ts` has the table of its formats. */
export const nodeFormats: DirectoryFormats = { markerName: 'FLOTILLA', oldest: 2, firstChecked: 4, latest: 7 };

/** The format of release 0.9. A directory gets it when it is opened, and keeps it while its cluster has a node of that release. */
export const firstServedFormat = 6;

/** The directory that earlier versions of `open()` wrote. It is read only to be migrated. */
export const embeddedFormats: DirectoryFormats = { markerName: 'COORDINATION', oldest: 1, firstChecked: 3, latest: 3 };

/** A marker as it was read. */
export interface DirectoryMarker {
  readonly format: number;
  /** The other fields. */
  readonly fields: CheckedRecord;
  /** Damage to the marker or its copy, of which the other one is whole. Writing the marker again repairs it. */
  readonly damage: Damage | undefined;
}

/**
 * Reads the marker of a directory; `undefined` where there is none.
 *
 * @throws {DamageError} when neither it nor its copy is whole; {EngineError} `formatVersionMismatch`.
 */
export async function readDirectoryMarker(
  directory: string,
  formats: DirectoryFormats,
): Promise<DirectoryMarker | undefined> {
  const { firstChecked, latest, markerName, oldest } = formats;
  const path = join(directory, markerName);
  // Format 1 wrote its marker in place, so that a crash could leave the file empty.
  const mayBeEmpty = oldest === 1 && existsSync(join(directory, 'raft')) && !existsSync(`${path}.copy`);
  const file = await readCheckedFile(path, (text) =>
    text === '' && mayBeEmpty ? { format: 1 } : parsePlainMarker(text, formats),
  );
  if (file.type === 'missing') return undefined;
  if (file.type !== 'read')
    throw new DamageError([damageOf(path, 'it is not a marker as Flotilla writes it')], directory);
  const { format, ...fields } = file.record;
  if (typeof format !== 'number' || format < oldest || format > latest) {
    const message = `the directory has format ${format}; this version reads formats ${oldest} to ${latest}`;
    throw new EngineError('formatVersionMismatch', message, directory);
  }
  const isCopyWhole = format < firstChecked || parseCheckedText(await readFile(`${path}.copy`, 'utf8').catch(() => ''));
  const spoiled = file.isFromCopy ? path : isCopyWhole ? undefined : `${path}.copy`;
  const reason = 'it is missing or does not match its checksum';
  return { format, fields, damage: spoiled === undefined ? undefined : damageOf(spoiled, reason) };
}

/** The format for a directory that is rewritten, so that it can still go back to release 0.9 if it could before. */
export function servedFormatOf(marker: DirectoryMarker | undefined): number {
  return Math.max(marker?.format ?? nodeFormats.latest, firstServedFormat);
}

/** Writes the marker durably, with the latest format unless another is given. */
export async function writeDirectoryMarker(
  directory: string,
  { latest, markerName }: DirectoryFormats,
  fields: object = {},
  format: number = latest,
): Promise<void> {
  await writeCheckedFile(join(directory, markerName), { format, ...fields });
}

/**
 * Reads a marker that has no checksum; `undefined` for any other text. It is strict, so that a flipped bit does not make a checked
 * marker pass for a plain one, nor a damaged name of a field for a missing field. Of a later format only the number is read.
 */
export function parsePlainMarker(text: string, { firstChecked, latest }: DirectoryFormats): CheckedRecord | undefined {
  try {
    const { format, checksum, ...fields } = JSON.parse(text) as CheckedRecord;
    if (typeof format !== 'number' || !Number.isInteger(format) || checksum !== undefined) return undefined;
    if (format > latest) return { format };
    const isKnown = ([name, value]: [string, unknown]): boolean =>
      name === 'address'
        ? typeof value === 'string'
        : ['clusterId', 'storeId'].includes(name) && Number.isSafeInteger(value) && Number(value) > 0;
    return format < firstChecked && Object.entries(fields).every(isKnown) ? { format, ...fields } : undefined;
  } catch {
    return undefined;
  }
}

function damageOf(file: string, reason: string): Damage {
  return { file, reason, range: undefined };
}
