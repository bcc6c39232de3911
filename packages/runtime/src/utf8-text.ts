import { isUtf8 } from 'node:buffer';

/** The text of bytes, with a leading byte order mark kept; `undefined` if they are no UTF-8. */
export function utf8TextOf(bytes: Uint8Array): string | undefined {
  return utf8TextFrom(bytes, 0);
}

/** As `utf8TextOf`, for the bytes from a position on. */
export function utf8TextFrom(bytes: Uint8Array, from: number): string | undefined {
  const text = (Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)).toString(
    undefined,
    from,
  );
  // Each malformed sequence becomes a replacement character, so that most texts need no second pass.
  return !text.includes('\ufffd') || isUtf8(bytes.subarray(from)) ? text : undefined;
}

/** Up to this many characters a loop is faster than the two calls into Node that `Buffer.from` makes. */
const maxLoopLength = 48;

/** The UTF-8 of a text; `undefined` if the text has half of a surrogate pair, which would come back as another character. */
export function utf8BytesOf(text: string): Buffer | undefined {
  const { length } = text;
  if (length <= maxLoopLength) {
    const bytes = Buffer.allocUnsafe(length);
    let allBits = 0;
    for (let at = 0; at < length; at += 1) {
      const code = text.charCodeAt(at);
      bytes[at] = code;
      allBits |= code;
    }
    if (allBits < 0x80) return bytes;
  }
  const bytes = Buffer.from(text);
  return bytes.length > length && /\p{Surrogate}/u.test(text) ? undefined : bytes;
}
