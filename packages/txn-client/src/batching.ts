import type { ClusterVersionTracker } from '@flotilla/scheduler-client';

/** The most items of one request, and roughly the most bytes: what a store takes at once, with room to spare. */
const maxBatchItems = 256;
const maxBatchBytes = 1024 * 1024;
/** With the feature `wideCommits`, stores take this many keys in a step. Each lock holds the primary key, so that the keys have to be short. */
const maxWideItems = 1_024;
const maxWideKeyBytes = 512;

/** The most items of a batch of a transaction's writes: all, if a single request to an upgraded store can commit them. */
export function batchLimitOf(
  items: readonly { readonly clusterKey: Uint8Array }[],
  clusterVersion: ClusterVersionTracker,
): number {
  const isWide = items.length > maxBatchItems && items.length <= maxWideItems;
  const fits = isWide && items.every(({ clusterKey }) => clusterKey.length <= maxWideKeyBytes);
  return fits && clusterVersion.allowsOrAsks('wideCommits') ? maxWideItems : maxBatchItems;
}

/** Sorts items into batches, each of which fits into one request to one region. */
export class Batching<Item> {
  readonly batches: Item[][] = [];
  readonly #sizeOf: (item: Item) => number;
  readonly #maxItems: number;
  /** The batch that takes a region's next item. */
  readonly #open = new Map<number, { readonly batch: Item[]; bytes: number }>();

  constructor(sizeOf: (item: Item) => number, maxItems: number = maxBatchItems) {
    this.#maxItems = maxItems;
    this.#sizeOf = sizeOf;
  }

  add(item: Item, regionId: number): void {
    const bytes = this.#sizeOf(item);
    const open = this.#open.get(regionId);
    if (open !== undefined && open.batch.length < this.#maxItems && open.bytes + bytes <= maxBatchBytes) {
      open.batch.push(item);
      open.bytes += bytes;
      return;
    }
    const batch = [item];
    this.#open.set(regionId, { batch, bytes });
    this.batches.push(batch);
  }
}
