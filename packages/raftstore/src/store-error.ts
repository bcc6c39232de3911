import { CodedError, lacksDescriptors } from '@flotilla/runtime';

/** Why a store cannot be opened or has stopped. */
export type RaftStoreErrorCode =
  /** The directory belongs to another cluster. */
  | 'clusterMismatch'
  /** The databases hold data but no store identity. */
  | 'notEmpty'
  /** A record is missing or contradicts another; the message names its place. */
  | 'corrupted'
  /** The data are a copy of a store that has lived on in another directory. */
  | 'storeOutdated'
  /** The store was removed from its cluster for good. */
  | 'storeRemoved'
  /** The disk refused a write. */
  | 'diskFailure'
  /** No space is left on the disk. */
  | 'diskFull'
  /** A file of its databases was deleted, moved or replaced while it ran. */
  | 'filesLost'
  /** The process had no free file descriptor. Nothing is lost, and the store can be opened again once there are some. */
  | 'tooManyOpenFiles'
  /** A replica's data are not those of its leader, and the store is configured to stop then. */
  | 'inconsistent'
  /** An actor ended with an error. */
  | 'internalError';

/** A store that cannot be opened or has had to stop. */
export class RaftStoreError extends CodedError<RaftStoreErrorCode> {
  override name = 'RaftStoreError';
}

/** Names what stopped a store: a full disk, a disk that fails, a damaged record, or a defect. */
export function toStoreError(what: string, cause: unknown): RaftStoreError {
  if (cause instanceof RaftStoreError) return cause;
  const detail = Error.isError(cause) ? cause.message : String(cause);
  return new RaftStoreError(classify(cause), `${what}: ${detail}`, { cause });
}

function classify(cause: unknown): RaftStoreErrorCode {
  if (lacksDescriptors(cause)) return 'tooManyOpenFiles';
  for (let error: unknown = cause; Error.isError(error); error = error.cause) {
    const code = (error as { code?: unknown }).code;
    if (code === 'noSpace' || code === 'diskFull' || code === 'ENOSPC' || /no space left/i.test(error.message)) {
      return 'diskFull';
    }
    if (code === 'storeOutdated' || code === 'entriesLost') return 'storeOutdated';
    if (code === 'filesLost') return 'filesLost';
    if (code === 'storeTombstone') return 'storeRemoved';
    if (code === 'corruptedRecord' || code === 'corrupted' || code === 'engineCorrupted') return 'corrupted';
    if (code === 'invariantViolated') return 'internalError';
    if (error.name === 'EngineError' || (typeof code === 'string' && /^E[A-Z]+$/.test(code))) return 'diskFailure';
  }
  return 'internalError';
}
