import { expect, test } from 'vitest';
import { TransientMap } from '../src/transient-map.ts';

test('entries and their order outlast many others that come and go', () => {
  const map = new TransientMap<number, string>();
  for (let key = 0; key < 2_000; key += 1) {
    map.set(key, `v${key}`);
    if (key % 500 !== 0) expect(map.delete(key)).toBe(true);
  }
  expect(map.values()).toEqual(['v0', 'v500', 'v1000', 'v1500']);
  expect([map.size, map.get(500), map.has(501), map.delete(501)]).toEqual([4, 'v500', false, false]);
});
