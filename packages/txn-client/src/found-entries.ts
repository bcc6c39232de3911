import { isEntryKey, keyText } from '@flotilla/region';
import type { BytePair } from './byte-pair.ts';

const maxEntries = 256;
const maxBytes = 1024 * 1024;

/**
 * The first entries of collections that a transaction has read by their keys. The commit needs the former state of each entry that it
 * overwrites to remove that entry's rows from indexes, and need not read these again: a snapshot does not change.
 */
export class FoundEntries {
  /** Whether a scan, or reads beyond the limits, have found further entries. The commit then presumes no entry to be absent. */
  lacksSome = false;
  readonly #pairs: BytePair[] = [];
  #bytes = 0;
  /** By their `keyText`. Made only for a commit that keeps indexes. */
  #byName: Map<string, BytePair> | undefined;

  add(pair: BytePair): void {
    const bytes = this.#bytes + pair.value.length;
    if (!isEntryKey(pair.key)) return;
    if (this.#pairs.length === maxEntries || bytes > maxBytes) {
      this.lacksSome = true;
      return;
    }
    this.#pairs.push(pair);
    this.#bytes = bytes;
    this.#byName = undefined;
  }

  get(key: Uint8Array): BytePair | undefined {
    if (this.#pairs.length === 0) return undefined;
    this.#byName ??= new Map(this.#pairs.map((pair) => [keyText(pair.key), pair]));
    return this.#byName.get(keyText(key));
  }
}
