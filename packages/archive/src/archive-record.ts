// What a database keeps about its archives, as JSON in one record of its own.
import type { ArchiveOrder } from './archive-order.ts';
import { decodeJson, encodeJson, type Mark } from './format/file-content.ts';

/** No client's keys begin with its letter, and only an administrator may name it. */
export const archiveRecordKey: Buffer = Buffer.from('b archive');

/** Where the next writer of an archive goes on. */
export interface Position {
  /** The archive has everything up to this mark. The mark itself need not be in the archive, if nothing has changed since the one before. */
  readonly mark: Mark;
  /** By region, an entry of its raft log behind which all later commits lie. */
  readonly logIndexes: Readonly<Record<number, number>>;
  /** The same for the later changes of raw keys. Absent unless the mark covers raw keys. */
  readonly rawLogIndexes?: Readonly<Record<number, number>> | undefined;
}

/** Tells a database from a copy of its directory. */
export interface WriterDirectory {
  readonly storeId: number;
  readonly id: string;
}

/** What a database knows of one archive. */
export interface KnownArchive {
  readonly archiveId: string;
  /** Where the archive was last seen; empty in a database that release 0.5 has restored. */
  readonly url: string;
  /** The last file of changes that the database knows to be there; 0 and empty for none. */
  readonly sequence: number;
  readonly fileId: string;
  /** The files that the database may have sent as the next one. Each is noted here before it is sent. */
  readonly nextIds: readonly string[];
  /** The database that this one was restored or recovered from, until this one has written a file. */
  readonly formerClusterId?: number | undefined;
  /** What was asked for in that restore. Absent means the latest state. */
  readonly copyOf?: 'latest' | 'moment' | 'trial' | undefined;
  /** The `keep` with which the database last acquired the archive. Absent once a release up to 0.8 has written a file. */
  readonly keepMs?: number | undefined;
  /** The database's `keep` when it took the archive from a writer that may still exist. */
  readonly takenWithKeepMs?: number | undefined;
  /** The archive's `steadyMs` when the record was written. */
  readonly steadyMs?: number | undefined;
  /** The store that wrote the last file, and the `directoryIdOf` its directory, if the store had the only replica of this record. */
  readonly directory?: WriterDirectory | undefined;
  /** Absent if the next writer has to begin a new chain. */
  readonly position?: Position | undefined;
}

/** The content of the record. */
export interface ArchiveRecord {
  /** The database that wrote the record. A copy of the record in a restored database has the former one's id. */
  readonly clusterId: number;
  readonly order?: ArchiveOrder | undefined;
  /** The latest first. */
  readonly archives: readonly KnownArchive[];
}

/** Whether the database has written a file of the archive. */
export function hasWritten(known: KnownArchive | undefined): boolean {
  return known !== undefined && known.sequence > 0 && known.formerClusterId === undefined;
}

/** The record's value. */
export function encodeRecord(record: ArchiveRecord): Uint8Array {
  return encodeJson(record);
}

/** The inverse of `encodeRecord`; `undefined` for a value that is absent or no such record. */
export function decodeRecord(value: Uint8Array | undefined): ArchiveRecord | undefined {
  try {
    const record = value && decodeJson<ArchiveRecord>(value);
    return Array.isArray(record?.archives) ? record : undefined;
  } catch {
    return undefined;
  }
}
