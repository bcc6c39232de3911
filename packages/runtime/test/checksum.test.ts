import { expect, test } from 'vitest';
import { crc32c } from '../src/checksum.ts';

test('the checksum is the CRC32C that stored records carry, also when it is continued', () => {
  // The check value of CRC-32/ISCSI, and an example of RFC 3720, B.4.
  expect(crc32c(Buffer.from('6789'), crc32c(Buffer.from('12345')))).toBe(0xe306_9283);
  expect(crc32c(new Uint8Array(32))).toBe(0x8a91_36aa);
});
