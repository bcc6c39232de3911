// The record that a cluster has while a restore is under way: the id of the backup, and then JSON. Release 0.5 wrote the id alone.
import { decodeJson, encodeJson } from '../format/file-content.ts';

/** How a source was chosen from an archive, so that the same records can be chosen again when the archive has grown. */
export interface ArchiveChoice {
  /** What the caller has asked for. Two calls that give the same text mean the same restore. */
  readonly asked: string;
  /** The Unix time that this meant at first; absent for the latest state. */
  readonly atMs?: number | undefined;
  readonly lastSequence: number;
  readonly fullBackup: string;
}

/** How far a restore has come. */
export interface RestoreMark {
  readonly backupId: Uint8Array;
  readonly choice?: ArchiveChoice | undefined;
  readonly isTrial?: boolean | undefined;
  /** So many of the first pages are written. */
  readonly pages: number;
}

const idBytes = 16;

/** The record's value. */
export function encodeMark({ backupId, ...rest }: RestoreMark): Uint8Array {
  return backupId.length === idBytes ? Buffer.concat([backupId, encodeJson(rest)]) : backupId;
}

/** The inverse of `encodeMark`. */
export function decodeMark(value: Uint8Array): RestoreMark {
  try {
    return { ...decodeJson<RestoreMark>(value.subarray(idBytes)), backupId: value.subarray(0, idBytes) };
  } catch {
    return { backupId: value, pages: 0 };
  }
}
