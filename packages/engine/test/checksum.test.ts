import { crc32c as native } from '@node-rs/crc32';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { crc32c } from '../src/checksum.ts';

test('short and long inputs have the checksum that the addon computes, which stored records carry', async () => {
  const bytes = fc.uint8Array({ maxLength: 700, size: 'max' });
  const agrees = fc.property(bytes, bytes, (key, payload) => {
    expect(crc32c(payload, crc32c(key))).toBe(native(Buffer.concat([key, payload])));
  });
  await fc.assert(agrees, { seed: 1 });
});
