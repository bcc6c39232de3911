import { createSeededRandom } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { findSplitKey } from '../src/view/load-split.ts';

const noKey = new Uint8Array(0);
const keyOf = (index: number): Uint8Array => Buffer.from(String(index).padStart(6, '0'));

/** The verdict on some requests, each of which is given by its keys, with the key as a number. */
function splitOf(request: (below: (end: number) => number, at: number) => number[], count = 200) {
  const random = createSeededRandom(1);
  const samples = Array.from({ length: count }, (_, at) => {
    const keys = request((end) => random.integer(0, end), at);
    const first = Math.min(...keys);
    const last = Math.max(...keys);
    return { firstKey: keyOf(first), lastKey: last === first ? noKey : keyOf(last), cost: 10 };
  });
  const split = findSplitKey(samples, { startKey: noKey, endKey: noKey });
  return split && { type: split.type, at: Number(Buffer.from(split.key).toString()) };
}

test('splits where the load halves, and not where the keys do', () => {
  const split = splitOf((below, at) => [at % 2 === 0 ? below(1000) : 500_000 + below(400_000)]);
  expect(split?.type).toBe('split');
  expect(Math.abs((split?.at ?? 0) - 500_000)).toBeLessThan(20_000);
});

test('splits between two groups of keys that transactions use together', () => {
  expect(splitOf((below) => (below(2) === 0 ? [1, 5] : [7, 9]))).toEqual({ type: 'split', at: 7 });
});

test('parts transactions that hardly ever share a key', () => {
  expect(splitOf((below) => [below(900_000), below(900_000)])?.type).toBe('split');
});

test.each<[string, string, Parameters<typeof splitOf>[0]]>([
  ['one key with nine tenths of the load', 'oneKey', (below) => [below(10) === 0 ? below(1000) : 500]],
  ['ascending keys', 'movingKeys', (below, at) => [10 * at + below(50)]],
  ['descending keys', 'movingKeys', (_, at) => [1000 - at]],
  ['transfers among a few accounts', 'keysUsedTogether', (below) => [below(20), below(20)]],
  ['transactions that all count in one key', 'keysUsedTogether', (below) => [0, 1 + below(900_000)]],
])('finds no split for %s', (_, type, request) => {
  expect(splitOf(request)?.type).toBe(type);
});

test('says nothing about a few requests', () => {
  expect(splitOf((below) => [below(1000)], 20)).toBeUndefined();
});
