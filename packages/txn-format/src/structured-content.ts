import { copyToOwnBuffer, viewInThisRealm } from '@flotilla/runtime';
import { type DecodeOptions, type EncodeOptions, Token, Tokenizer, Type } from 'cborg';
import { decode, encode, TAG_DATE_EPOCH, uint8ArrayEncoder } from 'cborg/extended';

/** The first bytes of a structured value. */
export const structuredMark: Uint8Array = Uint8Array.of(0xd9, 0xd9, 0xf7);

const decoding: DecodeOptions = {
  allowBigInt: true,
  allowUndefined: true,
  allowNaN: true,
  allowInfinity: true,
  tags: { [TAG_DATE_EPOCH]: (seconds) => dateOfSeconds(seconds() as number) },
};

const encoding: EncodeOptions = {
  typeEncoders: {
    Uint8Array: (bytes: Uint8Array) =>
      Buffer.isBuffer(bytes) ? new Token(Type.bytes, bytes) : uint8ArrayEncoder(bytes),
  },
};

/** Gives byte strings as Buffers of their own. */
class BufferTokenizer extends Tokenizer {
  override next(): Token {
    const token = super.next();
    return token.type === Type.bytes ? new Token(Type.bytes, copyToOwnBuffer(token.value), token.encodedLength) : token;
  }
}

/** The Date that a structured value holds as these seconds. The library cuts the product off, which makes some dates a millisecond early. */
export function dateOfSeconds(seconds: number): Date {
  return new Date(Math.round(seconds * 1000));
}

/** Whether the content of a stored value begins as a structured value does. */
export function isStructured(bytes: Uint8Array, from = 0): boolean {
  return (
    bytes[from] === structuredMark[0] && bytes[from + 1] === structuredMark[1] && bytes[from + 2] === structuredMark[2]
  );
}

/** The content of a value that the format keeps. The inverse of `decodeStructured`. */
export function structuredContent(value: unknown): Uint8Array {
  return Buffer.concat([structuredMark, encode(value, encoding)]);
}

/** The value in content for which `isStructured` holds. @throws {Error} for malformed CBOR. */
export function decodeStructured(content: Uint8Array): unknown {
  const cbor = content.subarray(structuredMark.length);
  return decode(viewInThisRealm(cbor), { ...decoding, tokenizer: new BufferTokenizer(cbor, decoding) });
}
