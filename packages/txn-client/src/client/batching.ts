/** The most items of one request, and roughly the most bytes: what a store takes at once, with room to spare. */
export const maxBatchItems = 256;
const maxBatchBytes = 1024 * 1024;
/** Stores take so many keys in a step. */
const maxStepItems = 4_096;
/**
 * A step's raft entry has 8 MiB at most. Beside the request's own bytes, each key can add the short value that it replaces, and copies of
 * itself or of the primary key in up to five records.
 */
const maxAddedBytes = 6 * 1024 * 1024;
const replacedBytes = 1_200;
const copiesOfKey = 5;

/** The most items of a batch of a transaction's writes: all, if a single request can commit them. */
export function batchLimitOf(items: readonly { readonly clusterKey: Uint8Array }[]): number {
  const count = items.length;
  if (count <= maxBatchItems || count > maxStepItems) return maxBatchItems;
  const longestKey = items.reduce((most, { clusterKey }) => Math.max(most, clusterKey.length), 0);
  const fits = count * (replacedBytes + copiesOfKey * longestKey) <= maxAddedBytes;
  return fits ? count : maxBatchItems;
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
