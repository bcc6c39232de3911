import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { OrderedKeys } from '../src/ordered-keys.ts';

test('scans find exactly the keys of their ranges, however the table grows between them', async () => {
  const key = fc.string({ unit: fc.constantFrom('\0', 'a', 'b', '\xff'), maxLength: 4 });
  const range = fc.record({ start: key, end: fc.option(key, { nil: undefined }) });
  const step = fc.tuple(fc.array(key, { maxLength: 3 }), fc.array(range, { maxLength: 3 }));
  const agrees = fc.property(fc.array(step, { maxLength: 60, size: 'max' }), (steps) => {
    const table = new Map<string, number>();
    const ordered = new OrderedKeys(table);
    for (const [added, ranges] of steps) {
      for (const one of added) table.set(one, 0);
      const isWanted = (one: string) =>
        ranges.some(({ end, start }) => start <= one && (end === undefined || one < end));
      expect(new Set(ordered.within(ranges))).toEqual(new Set([...table.keys()].filter(isWanted)));
    }
  });
  await fc.assert(agrees, { seed: 1, numRuns: 100 });
});

test('many scans of a growing table compare few of its keys', () => {
  const table = new Map<string, number>();
  const ordered = new OrderedKeys(table);
  let comparisons = 0;
  const start = {
    toString() {
      comparisons += 1;
      return '~';
    },
  };
  for (let scan = 0; scan < 1_000; scan += 1) {
    for (let at = 0; at < 10; at += 1) table.set(`${at} ${scan}`, 0);
    ordered.within([{ start: start as string, end: undefined }]);
  }
  // Passing all keys each time would take five million.
  expect(comparisons).toBeLessThan(500_000);
});
