import { flotillapb } from '@flotilla/protocol';
import { isKeyInRegion } from '@flotilla/region';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { DecidedRawKeys } from '../src/read/decided-raw-keys.ts';

const keyOf = (number: number): Uint8Array => (number % 13 === 0 ? new Uint8Array(0) : Uint8Array.of(number));

test('a key is decided exactly if one of the replaced ranges holds it', async () => {
  const bounds = fc.uniqueArray(fc.integer({ min: 0, max: 13 }), { minLength: 2, maxLength: 2 });
  const ranges = fc.array(
    bounds.map((pair) => ({ startKey: keyOf(Math.min(...pair)), endKey: keyOf(Math.max(...pair)) })),
    { maxLength: 6 },
  );
  await fc.assert(
    fc.property(ranges, (all) => {
      const decided = new DecidedRawKeys();
      for (const replaced of all) decided.take(flotillapb.RawChanges.create({ replaced, replacedCf: 'default' }));
      for (let number = 0; number <= 14; number += 1) {
        const key = Uint8Array.of(number);
        expect(decided.has('default', key)).toBe(all.some((range) => isKeyInRegion(key, range)));
        expect(decided.has('lock', key)).toBe(false);
      }
    }),
    { numRuns: 500 },
  );
});
