import { expect, test } from 'vitest';
import { findSplitKey } from '../src/view/load-split.ts';
import { affordableShareOf, findUnpaidBoundary } from '../src/view/split-price.ts';

const noKey = new Uint8Array(0);
const keyOf = (index: number): Uint8Array => Buffer.from(String(index).padStart(3, '0'));
const parting = (first: number, last: number, cost: number) => ({ firstKey: keyOf(first), lastKey: keyOf(last), cost });
const range = (start: number, end: number) => ({ startKey: keyOf(start), endKey: keyOf(end) });

/** The verdict on an even load of 100 on the keys from 100 to 199. */
function splitOf(stores: number, ...partings: ReturnType<typeof parting>[]) {
  const samples = Array.from({ length: 100 }, (_, at) => ({
    firstKey: keyOf(100 + ((at * 37) % 100)),
    lastKey: noKey,
    cost: 1,
  }));
  const split = findSplitKey(samples, range(100, 200), { partings, affordableShare: affordableShareOf(stores, 3) });
  return split?.type === 'split' ? Number(Buffer.from(split.key).toString()) : split?.type;
}

test('a split may add more where more stores can take the parts', () => {
  const everywhere = parting(100, 199, 60);
  expect([splitOf(3, everywhere), splitOf(9, everywhere)]).toEqual(['crossingCommits', 150]);
});

test('a split goes around the keys that are committed together', () => {
  expect(splitOf(3, parting(130, 159, 60))).toBe(160);
});

test('a commit that has keys in other regions does not count as a whole against a split', () => {
  expect(splitOf(3, parting(100, 300, 60))).toBe(150);
});

test.each([
  ['few commits cross', [parting(150, 250, 0.5)], undefined],
  ['many cross the first boundary', [parting(150, 250, 2)], 1],
  ['more cross the second one', [parting(150, 350, 1), parting(250, 350, 1)], 2],
  ['many stay within a part', [parting(110, 190, 9)], undefined],
  ['many reach beyond all parts', [parting(150, 900, 9)], undefined],
])('the boundary to undo among three parts if %s', (_, partings, boundary) => {
  const parts = [100, 200, 300].map((start) => ({
    range: range(start, start + 100),
    cores: 1,
    partings: partings.filter(({ firstKey }) => Buffer.from(firstKey)[0] === keyOf(start)[0]),
  }));
  expect(findUnpaidBoundary(parts, affordableShareOf(3, 3))).toBe(boundary);
});
