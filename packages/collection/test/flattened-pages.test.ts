import { expect, test } from 'vitest';
import { FlattenedPages } from '../src/watch/flattened-pages.ts';

test('calls that do not wait for each other get the items in their order', async () => {
  const items = new FlattenedPages(
    (async function* () {
      yield* [[1, 2], [], [3]];
    })(),
  );
  const results = await Promise.all(Array.from({ length: 4 }, () => items.next()));
  expect(results.map(({ done, value }) => (done ? 'end' : value))).toEqual([1, 2, 3, 'end']);
});

test('an item that fails ends the pages, and the items before it are given', async () => {
  let isCleanedUp = false;
  function* failing() {
    yield 1;
    throw new Error('no JSON');
  }
  const items = new FlattenedPages(
    (async function* () {
      try {
        yield failing();
        yield [2];
      } finally {
        isCleanedUp = true;
      }
    })(),
  );
  expect((await items.next()).value).toBe(1);
  await expect(items.next()).rejects.toThrow('no JSON');
  expect([isCleanedUp, (await items.next()).done]).toEqual([true, true]);
});
