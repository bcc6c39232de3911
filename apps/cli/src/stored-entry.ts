import type { Pair } from '@flotilla/client';

/** A key with its value. Only the entries of collections expire. */
export interface StoredEntry extends Pair {
  readonly expiresAt?: Date | undefined;
}
