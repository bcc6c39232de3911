export { type ConnectOptions, connect } from './connect.ts';
export type { ByteView, CallOptions, Database, DeletePrefixOptions, Pair, ScanRange, TextOrBytes } from './database.ts';
export { NotTextError } from './not-text-error.ts';
export { type OpenOptions, open } from './open.ts';
export type { ReadyOptions } from './ready.ts';
