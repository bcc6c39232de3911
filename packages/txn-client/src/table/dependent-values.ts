import { keyText } from '@flotilla/region';
import { assert } from '@flotilla/runtime';
import type { BytePair } from './byte-pair.ts';
import { readInParts } from './read-in-parts.ts';

/** The value of a write that depends on the value which it replaces. */
export interface DependentValue {
  /** The value for a key that is absent. It counts towards a transaction's size until the key is read. */
  readonly ifAbsent: Uint8Array;
  /** May be called several times. */
  over(present: Uint8Array): Uint8Array | Promise<Uint8Array>;
}

type Read = (keys: readonly Uint8Array[]) => Promise<readonly (BytePair | undefined)[]>;

/** Reads the values that a transaction's dependent writes replace. Those writes take their turns one by one, and share their requests. */
export class ReplacedValues {
  readonly #read: Read;
  #wanted: { readonly key: Uint8Array }[] = [];
  #coming: AsyncGenerator<readonly [{ readonly key: Uint8Array }, BytePair | undefined]> | undefined;
  /** What has come before its turn, by `keyText`. */
  readonly #early = new Map<string, Uint8Array | undefined>();

  constructor(read: Read) {
    this.#read = read;
  }

  /** Announces a `take`. */
  want(key: Uint8Array): void {
    this.#wanted.push({ key });
  }

  /** The stored value of an announced key that the transaction has not written. Only one call may be under way. */
  async take(key: Uint8Array): Promise<Uint8Array | undefined> {
    const name = keyText(key);
    while (!this.#early.has(name)) {
      if (this.#coming === undefined) {
        assert(this.#wanted.length > 0, 'a replaced value is announced before it is taken');
        this.#coming = readInParts(this.#wanted, this.#read);
        this.#wanted = [];
      }
      const { done, value } = await this.#coming.next();
      if (done) this.#coming = undefined;
      else this.#early.set(keyText(value[0].key), value[1]?.value);
    }
    const value = this.#early.get(name);
    this.#early.delete(name);
    return value;
  }
}
