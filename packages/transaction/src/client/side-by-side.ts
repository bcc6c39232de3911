/** About how many keys and bytes the requests of one call have under way. More would only wait in the stores, until the requests time out. */
const keysUnderWay = 4_096;
const bytesUnderWay = 16 * 1024 * 1024;

/**
 * Works on up to `width` items at once, and begins no further one after a failure. Resolves when all work that was begun has ended, or rejects
 * then with the failure that `choose` picks, the first one unless given.
 *
 * Unlike the raw client's `runBounded`, this begins the first items before it returns, and keeps every failure.
 */
export async function sideBySide<Item>(
  items: readonly Item[],
  width: number,
  work: (item: Item, position: number) => Promise<unknown>,
  choose: (failures: readonly unknown[]) => unknown = ([first]) => first,
): Promise<void> {
  const failures: unknown[] = [];
  let next = 0;
  const worker = async (): Promise<void> => {
    try {
      while (next < items.length && failures.length === 0) {
        next += 1;
        await work(items[next - 1] as Item, next - 1);
      }
    } catch (error) {
      failures.push(error);
    }
  };
  const workers: Promise<void>[] = [];
  while (workers.length < width && next < items.length) workers.push(worker());
  await Promise.all(workers);
  if (failures.length > 0) throw choose(failures);
}

interface PartOptions<Item> {
  readonly choose?: (failures: readonly unknown[]) => unknown;
  /** The bytes that an item adds to its request, where it has a value. */
  readonly sizeOf?: (item: Item) => number;
}

/** The same for the parts of a transaction's keys, which are all under way at once unless the transaction is large. */
export function eachPart<Item>(
  parts: readonly (readonly Item[])[],
  work: (part: readonly Item[]) => Promise<unknown>,
  { choose, sizeOf }: PartOptions<Item> = {},
): Promise<void> {
  let width = keysUnderWay;
  for (const part of parts) {
    const bytes = sizeOf === undefined ? 0 : part.reduce((sum, item) => sum + sizeOf(item), 0);
    width = Math.min(width, keysUnderWay / part.length, bytesUnderWay / bytes);
  }
  return sideBySide(parts, width, work, choose);
}
