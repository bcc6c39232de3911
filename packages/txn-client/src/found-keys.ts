import { keyText } from '@flotilla/region';

const maxKeys = 256;

/** The keys that a transaction has read and found, and so does not presume to be absent. After a scan or many reads it may be any key. */
export class FoundKeys {
  /** By their `keyText`; `undefined` for any key. */
  #names: Set<string> | undefined = new Set();

  add(key: Uint8Array): void {
    if (this.#names?.size === maxKeys) this.addAll();
    this.#names?.add(keyText(key));
  }

  addAll(): void {
    this.#names = undefined;
  }

  mayHave(key: Uint8Array): boolean {
    return this.#names === undefined || (this.#names.size > 0 && this.#names.has(keyText(key)));
  }
}
