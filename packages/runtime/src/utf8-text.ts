import { isUtf8 } from 'node:buffer';

/** The text of bytes, with a leading byte order mark kept; `undefined` if they are no UTF-8. */
export function utf8TextOf(bytes: Uint8Array): string | undefined {
  const text = (Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)).toString();
  // Each malformed sequence becomes a replacement character, so that most texts need no second pass.
  return !text.includes('\ufffd') || isUtf8(bytes) ? text : undefined;
}
