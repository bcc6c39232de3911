import { runBounded } from '@flotilla/runtime';

/** About how many keys and bytes the requests of one call have under way. More would only wait in the stores, until the requests time out. */
const keysUnderWay = 4_096;
const bytesUnderWay = 16 * 1024 * 1024;

interface PartOptions<Item> {
  readonly choose?: (failures: readonly unknown[]) => unknown;
  /** The bytes that an item adds to its request, where it has a value. */
  readonly sizeOf?: (item: Item) => number;
}

/** Works on the parts of a transaction's keys as `runBounded` does. All are under way at once unless the transaction is large. */
export function eachPart<Item>(
  parts: readonly (readonly Item[])[],
  work: (part: readonly Item[]) => Promise<void>,
  { choose, sizeOf }: PartOptions<Item> = {},
): Promise<void> {
  let width = keysUnderWay;
  for (const part of parts) {
    const bytes = sizeOf === undefined ? 0 : part.reduce((sum, item) => sum + sizeOf(item), 0);
    width = Math.min(width, keysUnderWay / part.length, bytesUnderWay / bytes);
  }
  return runBounded(parts, width, work, choose);
}
