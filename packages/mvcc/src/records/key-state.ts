import type { HeadForm } from './head-record.ts';
import type { Newest } from './write-record.ts';

/** The newest commit and rollback of a key, and its lock record if it has one. */
export interface KeyState extends Newest {
  readonly form: HeadForm;
  readonly lock: Uint8Array | undefined;
  /** The write record of the newest commit, where that is at hand. */
  readonly write?: Uint8Array | undefined;
  /** What was known of the key before a step that has changed only its lock. The write record stays where it is kept. */
  readonly before?: KnownKey | undefined;
}

/** A key's state as it is kept. `KnownKeys.writeOf` gives its write record. */
export interface KnownKey extends Omit<KeyState, 'write' | 'before'> {
  readonly writePosition: number;
  /** 0 where the record is not kept. */
  readonly writeBytes: number;
}
