import type { Random } from '@flotilla/runtime';
import type { Change, KeyCollection } from '@flotilla/transaction';
import { ViolationError } from '../violation-error.ts';

/** The prefix of the keys that are only incremented. */
export const counterPrefix = 'n/';

/** A copy of a collection that a watch alone keeps up. Now and then the watch is ended, and resumed behind its last version. */
export class WatchedCopy {
  readonly entries = new Map<string, string>();
  /** The keys whose expiry was reported. */
  readonly expired = new Set<string>();
  readonly #seen = new Set<string>();
  /** The spans of versions that were followed without a reset. */
  readonly #spans: { readonly from: string; to: string }[] = [];
  readonly #ending = new AbortController();
  #isLoading = true;
  #last: string | undefined;

  /** Resolves after `end`. @throws {ViolationError} */
  async follow(collection: KeyCollection<string>, random: Random): Promise<void> {
    const { signal } = this.#ending;
    while (!signal.aborted) {
      const options = this.#last === undefined ? { initial: true } : { after: this.#last };
      for await (const change of collection.watch({}, { ...options, signal })) {
        this.#take(change);
        // The changes of one transaction share a version, so only a single write is a place to resume from.
        if (!this.#isLoading && 'key' in change && change.key.startsWith(counterPrefix) && random.fraction() < 0.1)
          break;
      }
    }
  }

  end(): void {
    this.#ending.abort();
  }

  /** Whether the copy has reached a version. */
  hasReached(version: string): boolean {
    return !this.#isLoading && (this.#last ?? '') >= version;
  }

  /** Whether an acknowledged write lies in a span that was followed, and was not reported. */
  hasMissed(key: string, version: string): boolean {
    return this.#spans.some(({ from, to }) => from < version && version <= to) && !this.#seen.has(`${version} ${key}`);
  }

  #take(change: Change<string>): void {
    const { type, version } = change;
    if (type === 'reset') {
      this.entries.clear();
      this.#isLoading = true;
    } else if (this.#isLoading && type === 'put') {
      this.entries.set(change.key, change.value);
    } else {
      if (version < (this.#last ?? '')) throw new ViolationError(`a watch gave ${version} after ${this.#last}`);
      if (this.#isLoading) this.#spans.push({ from: version, to: version });
      this.#isLoading = false;
      this.#last = version;
      (this.#spans.at(-1) as { to: string }).to = version;
      if ('key' in change) this.#apply(change);
    }
  }

  #apply(change: Extract<Change<string>, { readonly key: string }>): void {
    const { key, version } = change;
    if (this.#seen.has(`${version} ${key}`)) throw new ViolationError(`a watch gave ${key} at ${version} twice`);
    this.#seen.add(`${version} ${key}`);
    if (change.type === 'expire') this.expired.add(key);
    if (change.type !== 'put') {
      this.entries.delete(key);
      return;
    }
    const before = Number(this.entries.get(key) ?? 0);
    if (key.startsWith(counterPrefix) && !key.endsWith('!probe') && Number(change.value) !== before + 1) {
      throw new ViolationError(`a watch gave the counter ${key} as ${change.value} after ${before}`);
    }
    this.entries.set(key, change.value);
  }
}
