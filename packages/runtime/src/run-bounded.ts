import { assert } from './assert.ts';

/**
 * Runs `work` for each item, in their order and at most `width` at once. With a synchronous source, the first ones begin before this
 * returns. No further item is taken once `work` has resolved with `false` or failed, or the source has failed.
 *
 * Settles when all work that was begun has ended: rejects with the failure that `choose` picks, by default the earliest.
 */
export async function runBounded<Item>(
  items: Iterable<Item> | AsyncIterable<Item>,
  width: number,
  work: (item: Item, index: number) => Promise<unknown>,
  choose: (failures: readonly unknown[]) => unknown = ([first]) => first,
): Promise<void> {
  assert(width > 0, 'a bounded run needs room for an item', { width });
  const isAsync = Symbol.asyncIterator in items;
  const source = isAsync ? items[Symbol.asyncIterator]() : items[Symbol.iterator]();
  const failures: unknown[] = [];
  let isStopped = false;
  let running = 0;
  let onEnd = (): void => {};
  const oneEnds = (): Promise<void> =>
    new Promise((resolve) => {
      onEnd = resolve;
    });
  const run = async (item: Item, index: number): Promise<void> => {
    running += 1;
    try {
      if ((await work(item, index)) === false) isStopped = true;
    } catch (error) {
      isStopped = true;
      failures.push(error);
    }
    running -= 1;
    onEnd();
  };
  try {
    for (let index = 0; !isStopped; index += 1) {
      const next = (isAsync ? await source.next() : source.next()) as IteratorResult<Item>;
      if (next.done === true) break;
      void run(next.value, index);
      if (running >= width) await oneEnds();
    }
  } catch (error) {
    failures.push(error);
  }
  while (running > 0) await oneEnds();
  if (isStopped) await source.return?.();
  if (failures.length > 0) throw choose(failures);
}
