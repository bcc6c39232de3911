import { CodedError } from '@flotilla/runtime';

/**
 * Why a snapshot cannot be read.
 *
 * - `notReadable`: the file cannot be opened or read; see `cause`.
 * - `notADatabase`: the file is none of etcd's.
 * - `damaged`: the file is not what etcd has written.
 */
export type SnapshotErrorCode = 'notReadable' | 'notADatabase' | 'damaged';

/** A snapshot that cannot be read. */
export class SnapshotError extends CodedError<SnapshotErrorCode> {
  override name = 'SnapshotError';
}
