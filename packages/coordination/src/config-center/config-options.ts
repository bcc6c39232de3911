import type { Milliseconds } from '@flotilla/runtime';
import type { WriteNote } from './config-record.ts';

/** The options of every call. */
export interface ConfigCallOptions {
  /** Gives the call up; a write that was sent by then rejects with `outcomeUnknown`. */
  readonly signal?: AbortSignal | undefined;
  /** The timeout of the whole call; unless given, each request has the backend's default. */
  readonly timeoutMs?: Milliseconds | undefined;
}

/** The options of a write. */
export interface ConfigWriteOptions extends ConfigCallOptions, WriteNote {
  /** The version to replace; 0 for a key that must not be there yet. Without it the write is unconditional, and `undefined` is refused. */
  readonly version?: bigint | undefined;
}

/** The options of a write of a value. */
export interface ConfigSetOptions extends ConfigWriteOptions {
  /** Kept with the value. */
  readonly metadata?: Readonly<Record<string, string>> | undefined;
}
