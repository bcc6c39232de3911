import type { ExpiryOptions } from './write-expiry.ts';

/** A condition for a write. */
export interface Condition {
  /** The version that the key must have; `null` if the key must be absent. `undefined` is refused. */
  readonly ifVersion?: string | null;
}

/** One write of a batch. */
export type BatchWrite<Value, Key = string> =
  | ({ readonly type: 'put'; readonly key: Key; readonly value: Value } & ExpiryOptions & Condition)
  | ({ readonly type: 'delete'; readonly key: Key } & Condition);
