import { crc32c } from '@flotilla/runtime';

/** The checksum of bytes as LevelDB stores it: their CRC32C, rotated right by 15 bits, plus a constant. */
export function maskedChecksum(bytes: Uint8Array): number {
  const checksum = crc32c(bytes);
  return (((checksum >>> 15) | (checksum << 17)) + 0xa282_ead8) >>> 0;
}
