import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { KeyTree } from '../src/key-tree.ts';

/** Keys in hex, which sorts as the bytes do. They share long prefixes, end in zeros, and differ beyond their abbreviations. */
const hexKey = fc
  .array(fc.constantFrom('00', '01', 'ff', '000000000000', '72757365723a30'), { maxLength: 4 })
  .map((parts) => parts.join(''));

const bytes = (hex: string) => Buffer.from(hex, 'hex');

test('a tree of several levels agrees with a sorted list while it grows, and shrinks to nothing', async () => {
  const step = fc.record({ key: hexKey, probe: hexKey, deletes: fc.integer({ min: 0, max: 3 }).map((n) => n === 0) });
  await fc.assert(
    fc.property(fc.array(step, { minLength: 40, maxLength: 80 }), (steps) => {
      const tree = new KeyTree<number>(3);
      const model = new Map<string, number>();
      const emptying = steps.map((each) => ({ ...each, deletes: true }));
      for (const [value, { deletes, key, probe }] of [...steps, ...emptying, ...steps.slice(0, 8)].entries()) {
        if (deletes) {
          tree.delete(bytes(key));
          model.delete(key);
        } else {
          tree.set(bytes(key), value);
          model.set(key, value);
        }
        const sorted = [...model].sort(([left], [right]) => (left < right ? -1 : 1));
        for (const at of [key, probe]) {
          expect([tree.floor(bytes(at)), tree.lower(bytes(at)), ...tree.valuesFrom(bytes(at))]).toEqual([
            sorted.findLast(([other]) => other <= at)?.[1],
            sorted.findLast(([other]) => other < at)?.[1],
            ...sorted.filter(([other]) => other >= at).map((pair) => pair[1]),
          ]);
        }
      }
    }),
    { numRuns: 50 },
  );
});

test('keys outside the prefix that most keys of a node share are told apart', () => {
  const common = Array.from({ length: 2_000 }, (_, index) => `ruser:${1000 + index}`);
  const keys = ['', 'm', 'n', 'rus', ...common, 's', 't'];
  const tree = new KeyTree<string>();
  for (const key of keys) tree.set(Buffer.from(key), key);
  expect(keys.map((key) => tree.floor(Buffer.from(key)))).toEqual(keys);
  expect(keys.map((key) => tree.floor(Buffer.from(`${key}!`)))).toEqual(keys);
});
