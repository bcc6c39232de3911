import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { KeyIndex, type Version } from '../../src/machine/key-index.ts';

const version = (revision: number, isDeletion: boolean): Version => {
  return { revision, sub: 0, createRevision: 1, version: isDeletion ? 0 : 1, lease: 0n, bytes: 10, record: undefined };
};

test('counts the keys of a range that are there as a look at each would', async () => {
  const name = fc.integer({ min: 0, max: 300 }).map((number) => String(number).padStart(3, '0'));
  const change = fc.record({ key: name, isDeletion: fc.boolean() });
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 600 }), name, name, (changes, start, end) => {
      const index = new KeyIndex();
      const live = new Set<string>();
      for (const [position, { isDeletion, key }] of changes.entries()) {
        index.addVersion(index.getOrMake(key), version(position + 1, isDeletion));
        if (isDeletion) live.delete(key);
        else live.add(key);
      }
      const expected = [...live].filter((key) => key >= start && key < end).length;
      expect(index.countLive({ start, end })).toBe(expected);
      expect(index.countLive({ start, end: undefined })).toBe(live.has(start) ? 1 : 0);
    }),
    { seed: 7, numRuns: 200 },
  );
});
