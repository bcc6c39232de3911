import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { compareKeys, keyText } from '../src/key-range.ts';

test('short and long keys, and their texts, are ordered as their bytes', async () => {
  const tail = fc.array(fc.constantFrom(0, 0x7f, 0x80, 0xff), { maxLength: 3 });
  const agrees = fc.property(fc.uint8Array({ maxLength: 40, size: 'max' }), tail, tail, (head, one, other) => {
    const [left, right] = [Uint8Array.of(...head, ...one), Buffer.of(...head, ...other)];
    expect(compareKeys(left, right)).toBe(Buffer.compare(left, right));
    expect(keyText(left) < keyText(right)).toBe(Buffer.compare(left, right) < 0);
  });
  await fc.assert(agrees, { seed: 1, numRuns: 500 });
});
