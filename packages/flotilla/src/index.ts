export type { BackupProgress, BackupSize } from '@flotilla/client';
export { FlotillaError } from '@flotilla/runtime';
export {
  type BatchWrite,
  type Change,
  type CollectionOptions,
  ConditionError,
  type Entry,
  type EntryRange,
  type KeyCollection as Collection,
  type KeyRange,
  type TupleKey,
  type WatchOptions,
} from '@flotilla/transaction';
export type { BackupOptions } from './backup.ts';
export { type ConnectOptions, connect } from './connect.ts';
export type { ByteView, CallOptions, Database, DeletePrefixOptions, Pair, ScanRange, TextOrBytes } from './database.ts';
export { NotTextError } from './not-text-error.ts';
export { type OpenOptions, open } from './open.ts';
export type { ReadyOptions } from './ready.ts';
