// @ts-expect-error Node's types lack the function.
import { crc32c as zlibCrc32c } from 'node:zlib';

/** The CRC32C of bytes, continued from the checksum of what came before them. */
export function crc32c(bytes: Uint8Array | string, before?: number): number {
  return zlibCrc32c(bytes, before);
}
