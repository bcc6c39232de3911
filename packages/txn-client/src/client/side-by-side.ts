import { runBounded } from '@flotilla/runtime';

/** About how many keys and bytes the requests of one call have under way. More would only wait in the stores, until the requests time out. */
const keysUnderWay = 4_096;
const bytesUnderWay = 16 * 1024 * 1024;

interface BatchOptions<Item> {
  readonly choose?: (failures: readonly unknown[]) => unknown;
  /** The bytes that an item adds to its request, where it has a value. */
  readonly sizeOf?: (item: Item) => number;
}

/** Works on the batches of a transaction's keys as `runBounded` does. All are under way at once unless the transaction is large. */
export function eachBatch<Item>(
  batches: readonly (readonly Item[])[],
  work: (batch: readonly Item[]) => Promise<void>,
  { choose, sizeOf }: BatchOptions<Item> = {},
): Promise<void> {
  let width = keysUnderWay;
  for (const batch of batches) {
    const bytes = sizeOf === undefined ? 0 : batch.reduce((sum, item) => sum + sizeOf(item), 0);
    width = Math.min(width, keysUnderWay / batch.length, bytesUnderWay / bytes);
  }
  return runBounded(batches, width, work, choose);
}
