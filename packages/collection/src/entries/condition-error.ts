import { TransactionError } from '@flotilla/txn-client';
import type { Entry } from './entry.ts';

/** A write whose `ifVersion` did not hold. Its code is `conflict`, and nothing was written. */
export class ConditionError<Value = unknown, Key = unknown> extends TransactionError {
  readonly #entry: Entry<Value, Key> | undefined;

  /** `place` names the key and its collection. */
  constructor(place: string, wanted: string | null, entry: Entry<Value, Key> | undefined) {
    const state = (version: string | null | undefined) => (version ? `has the version ${version}` : 'is absent');
    super('conflict', `the write asks that ${place} ${state(wanted)}, but the key ${state(entry?.version)}`);
    this.name = 'ConditionError';
    this.#entry = entry;
  }

  /** The entry as it is; `undefined` for an absent key. A logged error does not show it. */
  get entry(): Entry<Value, Key> | undefined {
    return this.#entry;
  }

  /** The same write would fail again. */
  override get isLostRace(): boolean {
    return false;
  }
}
