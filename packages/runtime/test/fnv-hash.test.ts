import { expect, test } from 'vitest';
import { fnv32 } from '../src/fnv-hash.ts';

test('gives the published values of FNV-1a', () => {
  const hashes = ['', 'a', 'foobar'].map((text) => fnv32(Buffer.from(text)) >>> 0);
  expect(hashes).toEqual([0x811c9dc5, 0xe40c292c, 0xbf9cf968]);
});
