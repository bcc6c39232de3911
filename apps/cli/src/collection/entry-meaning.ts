import type { KeyRange } from '../cluster-connection.ts';
import type { EncodingOptions } from '../text-argument.ts';
import type { InCollection } from './collection-option.ts';
import type { KindOptions } from './entry-options.ts';

/** The arguments that decide what a typed key or value stands for. */
export type TextOptions = EncodingOptions & InCollection & KindOptions;

/** What a command does with a key. */
export type KeyUse = 'read' | 'write' | 'delete';

/** Turns the bytes of arguments into the keys and values that they stand for. All calls reject with a `CommandError`. */
export interface EntryTexts {
  key(given: Uint8Array, use: KeyUse): Promise<Uint8Array>;
  /** START or END of a range. */
  bound(given: Uint8Array): Promise<Uint8Array>;
  prefix(given: Uint8Array, use: KeyUse): Promise<KeyRange>;
  /** The value to store under a key. Rejects if the collection's programs could not read that entry. */
  value(key: Uint8Array, given: Uint8Array): Promise<Uint8Array>;
  /** The value that a stored one is compared with. */
  expected(given: Uint8Array): Promise<Uint8Array>;
}
