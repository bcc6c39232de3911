import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { DamageList } from '../src/integrity/damage-list.ts';
import type { KeyRange } from '../src/key-range.ts';

const range = fc
  .tuple(fc.integer({ min: 1, max: 12 }), fc.option(fc.integer({ min: 1, max: 12 })))
  .map(([start, end]) => ({ start: Uint8Array.of(start), end: end === null ? undefined : Uint8Array.of(end) }));
const has = ({ start, end }: KeyRange, key: number) => key >= (start[0] ?? 0) && key < (end?.[0] ?? 256);

it('knows the keys that were damaged and not repaired since', async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.boolean(), range)), (steps) => {
      const list = new DamageList();
      for (const [isDamage, each] of steps) {
        if (isDamage) list.add({ file: 'f', reason: 'r', range: each });
        else list.subtract([each]);
      }
      for (let key = 0; key < 14; key += 1) {
        const expected = steps.findLast(([, each]) => has(each, key))?.[0] ?? false;
        expect(list.within([{ start: Uint8Array.of(key), end: Uint8Array.of(key, 0) }]).length > 0).toBe(expected);
      }
    }),
    { seed: 30 },
  );
});

it('never repairs damage that has no range, and takes it once', () => {
  const list = new DamageList();
  const damage = { file: 'f', reason: 'r', range: undefined };
  expect([list.add(damage), list.add(damage)]).toEqual([true, false]);
  expect(list.subtract([{ start: new Uint8Array(0) }])).toBe(false);
  expect(list.within([{ start: Uint8Array.of(7) }])).toEqual([damage]);
});
