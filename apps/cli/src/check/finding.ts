import { CorruptedRecordError, type Damage, DamageError, type KeyRange } from '@flotilla/engine';

/** The part of a directory that damage was found in. `records` are those of the kv database and the raft log that must fit together. */
export type DirectoryPart = 'marker' | 'kv' | 'log' | 'records' | 'snapshots' | 'scheduler';

/** Users' keys in terms of the kv database: a range of them, any of them, or none. */
export type Keys = KeyRange | 'any' | 'none';

/** One damaged place of a directory. */
export interface Finding {
  readonly part: DirectoryPart;
  readonly file: string;
  readonly reason: string;
  readonly keys: Keys;
}

/** Keys that may be missing, or have an earlier value, in what was saved. */
export interface Doubt {
  readonly keys: KeyRange | 'any';
  readonly reason: string;
}

/** The finding for damage that the engine has reported. */
export function findingOf(part: DirectoryPart, { file, range, reason }: Damage): Finding {
  const holdsKeys = part === 'kv' || part === 'log' || part === 'records';
  return { part, file, reason, keys: holdsKeys ? (range ?? 'any') : 'none' };
}

const damageCodes = [
  'engineCorrupted',
  'engineNotFound',
  'corrupted',
  'schedulerDataCorrupted',
  'notASchedulerDatabase',
];

/** The damage that an error reports, in `path` unless the error names a file. @throws the error itself when it is not about damage. */
export function damageOf(error: unknown, path: string): readonly Damage[] {
  if (error instanceof DamageError) return error.damage;
  const { code = '', message } = error as NodeJS.ErrnoException;
  if (!(error instanceof CorruptedRecordError) && !damageCodes.includes(code)) throw error;
  return [{ file: path, reason: message, range: undefined }];
}
