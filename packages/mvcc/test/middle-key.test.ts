import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { keyBetween } from '../src/pushdown/middle-key.ts';

test('the middle of two numbered keys halves their range', () => {
  const middle = keyBetween(Buffer.from('k00100000'), Buffer.from('k00300000'));
  expect(String(middle)).toBe('k00200000');
});

test('the middle of two keys has their common beginning, and lies between those that differ by more than a step', async () => {
  const bytes = fc.uint8Array({ maxLength: 12 });
  await fc.assert(
    fc.property(bytes, fc.nat(250), bytes, bytes, (common, byte, lowRest, highRest) => {
      const low = Buffer.from([...common, byte, ...lowRest]);
      const high = Buffer.from([...common, byte + 2, ...highRest]);
      for (const middle of [keyBetween(low, high), keyBetween(high, low)])
        expect([Buffer.compare(low, middle), Buffer.compare(middle, high)]).toEqual([-1, -1]);
    }),
  );
});
