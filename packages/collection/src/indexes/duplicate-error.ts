import { collectionPrefix } from '@flotilla/region';
import { assert } from '@flotilla/runtime';
import { TransactionError } from '@flotilla/txn-client';
import { IndexRows } from '@flotilla/txn-format';
import { shown, shownOwnKey } from '../call-options.ts';
import { shapeOf } from './index-row.ts';

/** Two entries would have the same fields in a unique index. The code is `duplicate`, and nothing was written. */
export class DuplicateError extends TransactionError {
  readonly collection: string;
  /** The name of the index. */
  readonly index: string;
  /** The key of the entry that has the fields, and then that of the entry which cannot have them too. */
  readonly keys: readonly [unknown, unknown];
  readonly #storedKeys: readonly [Uint8Array, Uint8Array];

  /** For Flotilla's own use. `rows` are the `IndexRows`, whose type is no part of the interface. */
  constructor(rows: object, storedKeys: readonly [Uint8Array, Uint8Array]) {
    assert(rows instanceof IndexRows, 'only Flotilla makes this error');
    const { collection, index } = rows;
    const shape = shapeOf(rows);
    const bytesOf = (stored: Uint8Array) => Buffer.from(stored.subarray(collectionPrefix(collection).length));
    const keyOf = (stored: Uint8Array): unknown => {
      try {
        return shape.keyOf(stored);
      } catch {
        return bytesOf(stored);
      }
    };
    const keys = [keyOf(storedKeys[0]), keyOf(storedKeys[1])] as const;
    const place = `index ${shown(index.name)} of collection ${shown(collection)}`;
    const text = `${place} is unique, and the keys ${keys.map(shownOwnKey).join(' and ')} would have the same fields in it`;
    super('duplicate', text, { key: bytesOf(storedKeys[1]) });
    this.name = 'DuplicateError';
    this.collection = collection;
    this.index = index.name;
    this.keys = keys;
    this.#storedKeys = storedKeys;
  }

  /** The two keys as they are stored. */
  static storedKeysOf(error: DuplicateError): readonly [Uint8Array, Uint8Array] {
    return error.#storedKeys;
  }
}
