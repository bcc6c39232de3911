import { compareKeys } from '@flotilla/region';
import { TransientMap } from '@flotilla/runtime';
import { laterOf, maxTimestamp } from '../timestamp.ts';

/** Keys that are about to be locked or changed from a computed timestamp on. */
interface Intent {
  readonly keys: readonly Uint8Array[];
  readonly computed: bigint;
  readonly done: Promise<unknown>;
}

/**
 * Keeps computed commits after every read, and reads behind computed commits: the largest timestamp at which anything was read
 * here, and the keys of writes under way whose commit was computed from it. A reader whose snapshot reaches such a commit waits
 * until the write is in the store, or has failed.
 */
export class ReadHorizon {
  #maxReadTs = 0n;
  readonly #intents = new TransientMap<number, Intent>();
  #lastId = 0;

  get maxReadTs(): bigint {
    return this.#maxReadTs;
  }

  /** Records a read, here or elsewhere, at a timestamp. Reads of the latest state (`maxTimestamp`) do not count. */
  raise(timestamp: bigint): void {
    if (timestamp !== maxTimestamp) this.#maxReadTs = laterOf(this.#maxReadTs, timestamp);
  }

  /** Makes readers from `computed` on wait for `done`, in the same turn in which the timestamp was computed. */
  announce(keys: readonly Uint8Array[], computed: bigint, done: Promise<unknown>): void {
    this.#lastId += 1;
    const id = this.#lastId;
    this.#intents.set(id, { keys, computed, done });
    const end = (): void => {
      this.#intents.delete(id);
    };
    done.then(end, end);
  }

  /** Resolves when the pending writes that a reader of the key must see have ended; `undefined` if there are none. */
  beforeKey(key: Uint8Array, version: bigint): Promise<unknown> | undefined {
    if (this.#intents.size === 0) return undefined;
    return this.#await(version, (one) => compareKeys(one, key) === 0);
  }

  /** As `beforeKey`, for a range; an empty end is the end of all keys. */
  beforeRange(start: Uint8Array, end: Uint8Array, version: bigint): Promise<unknown> | undefined {
    if (this.#intents.size === 0) return undefined;
    return this.#await(version, (one) => {
      return compareKeys(start, one) <= 0 && (end.length === 0 || compareKeys(one, end) < 0);
    });
  }

  #await(version: bigint, concerns: (key: Uint8Array) => boolean): Promise<unknown> | undefined {
    const awaited = this.#intents.values().filter(({ computed, keys }) => computed <= version && keys.some(concerns));
    return awaited.length === 0 ? undefined : Promise.allSettled(awaited.map(({ done }) => done));
  }
}
