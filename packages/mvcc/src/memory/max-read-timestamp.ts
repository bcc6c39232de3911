import { keyText } from '@flotilla/region';
import { laterOf, maxTimestamp } from '@flotilla/txn-format';
import type { HeldKeys, Latches } from '../latches.ts';

/**
 * Keeps computed commits after every read, and reads behind computed commits: the largest timestamp at which anything was read
 * here, and the latches of writes under way whose commit was computed from it. A reader whose snapshot reaches such a commit waits
 * until the write is in the store, or has failed.
 */
export class MaxReadTimestamp {
  /** Invariant: at least every timestamp of the scheduler at which this store has served a read. */
  #value = 0n;
  /** The largest timestamp that was read since a renewal began; `undefined` outside a renewal. */
  #sinceRenewal: bigint | undefined;
  readonly #latches: Latches;

  constructor(latches: Latches) {
    this.#latches = latches;
  }

  get value(): bigint {
    return this.#value;
  }

  /** Records a read, here or elsewhere, at a timestamp. Reads of the latest state (`maxTimestamp`) do not count. */
  raise(timestamp: bigint): void {
    if (timestamp !== maxTimestamp) {
      this.#value = laterOf(this.#value, timestamp);
      if (this.#sinceRenewal !== undefined) this.#sinceRenewal = laterOf(this.#sinceRenewal, timestamp);
    }
  }

  /**
   * Forgets reads at timestamps that the scheduler has not given out yet. Such a read is not repeatable anyway, and would keep all
   * commits of this store from being computed. A fresh timestamp is later than every other read that came before the request for it.
   */
  async renew(freshTimestamp: () => Promise<bigint>): Promise<void> {
    if (this.#sinceRenewal !== undefined) return;
    this.#sinceRenewal = 0n;
    try {
      const now = await freshTimestamp();
      this.#value = laterOf(now, this.#sinceRenewal);
    } finally {
      this.#sinceRenewal = undefined;
    }
  }

  /** Resolves when the pending writes that a reader of the key must see have ended; `undefined` if there are none. */
  beforeKey(key: Uint8Array, version: bigint, name = keyText(key)): Promise<unknown> | undefined {
    const holder = this.#latches.firstOf(name);
    return holder !== undefined && isSeenAt(holder, version) ? holder.released() : undefined;
  }

  /** The `keyText` of the keys for which `beforeKey` would wait. */
  namesPendingUpTo(version: bigint): string[] {
    return this.#latches.firsts().flatMap((holder) => (isSeenAt(holder, version) ? holder.names : []));
  }

  /** As `beforeKey`, for a range; an empty end is the end of all keys. */
  beforeRange(start: Uint8Array, end: Uint8Array, version: bigint): Promise<unknown> | undefined {
    if (this.#latches.size === 0) return undefined;
    const from = keyText(start);
    const to = keyText(end);
    const isInRange = (name: string): boolean => from <= name && (to === '' || name < to);
    const awaited = this.#latches
      .firsts()
      .filter((holder) => isSeenAt(holder, version) && holder.names.some(isInRange));
    return awaited.length === 0 ? undefined : Promise.all(awaited.map((holder) => holder.released()));
  }
}

function isSeenAt({ visibleFrom }: HeldKeys, version: bigint): boolean {
  return visibleFrom > 0n && visibleFrom <= version;
}
