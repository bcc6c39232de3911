// A structured value is CBOR behind the tag 55799, which only says that CBOR follows.
//
// Format 2 has that tag twice, and is written exactly for values that hold a value of Temporal (`temporal-tags.ts`).

import { copyToOwnBuffer, viewInThisRealm } from '@flotilla/runtime';
import { type DecodeOptions, decode, Token, Tokenizer, Type } from 'cborg';
import * as extended from 'cborg/extended';
import { keptTemporalNameOf } from './temporal-classes.ts';
import { temporalDecoders, temporalTokens } from './temporal-tags.ts';

/** The first bytes of a structured value. */
export const structuredMark: Uint8Array = Uint8Array.of(0xd9, 0xd9, 0xf7);

/** The `decode` of `cborg/extended` would merge its table of tags with this one for each value, which takes longer than the decoding. */
const tags: NonNullable<DecodeOptions['tags']> = {
  ...temporalDecoders,
  [extended.TAG_DATE_EPOCH]: (seconds) => dateOfSeconds(seconds() as number),
  [extended.TAG_BIGINT_POS]: extended.bigIntDecoder,
  [extended.TAG_BIGINT_NEG]: extended.bigNegIntDecoder,
  [extended.TAG_REGEXP]: extended.regExpDecoder,
  [extended.TAG_SET]: extended.setDecoder,
  [extended.TAG_MAP]: extended.mapDecoder,
  [extended.TAG_UINT8_ARRAY]: extended.uint8ArrayDecoder,
  [extended.TAG_UINT8_CLAMPED_ARRAY]: extended.uint8ClampedArrayDecoder,
  [extended.TAG_INT8_ARRAY]: extended.int8ArrayDecoder,
  [extended.TAG_UINT16_ARRAY_LE]: extended.uint16ArrayDecoder,
  [extended.TAG_UINT32_ARRAY_LE]: extended.uint32ArrayDecoder,
  [extended.TAG_BIGUINT64_ARRAY_LE]: extended.bigUint64ArrayDecoder,
  [extended.TAG_INT16_ARRAY_LE]: extended.int16ArrayDecoder,
  [extended.TAG_INT32_ARRAY_LE]: extended.int32ArrayDecoder,
  [extended.TAG_BIGINT64_ARRAY_LE]: extended.bigInt64ArrayDecoder,
  [extended.TAG_FLOAT32_ARRAY_LE]: extended.float32ArrayDecoder,
  [extended.TAG_FLOAT64_ARRAY_LE]: extended.float64ArrayDecoder,
};

const tokenizing: DecodeOptions = { allowBigInt: true, allowUndefined: true, allowNaN: true, allowInfinity: true };

function encodeBytes(bytes: Uint8Array): ReturnType<typeof extended.uint8ArrayEncoder> | Token {
  return Buffer.isBuffer(bytes) ? new Token(Type.bytes, bytes) : extended.uint8ArrayEncoder(bytes);
}

/** Gives byte strings as Buffers of their own, but for the digits of a bigint, which nobody keeps. */
class BufferTokenizer extends Tokenizer {
  #isInBigint = false;

  override next(): Token {
    const token = super.next();
    const isKept = token.type === Type.bytes && !this.#isInBigint;
    this.#isInBigint =
      token.type === Type.tag && (token.value === extended.TAG_BIGINT_POS || token.value === extended.TAG_BIGINT_NEG);
    return isKept ? new Token(Type.bytes, copyToOwnBuffer(token.value), token.encodedLength) : token;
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

/** Whether content is a structured value of format 2. */
function isTemporalFormat(bytes: Uint8Array): boolean {
  return isStructured(bytes) && isStructured(bytes, structuredMark.length);
}

/** The content of a value that the format keeps. The inverse of `decodeStructured`. */
export function structuredContent(value: unknown): Uint8Array {
  let marks = [structuredMark];
  const encodeObject = (object: object) => {
    const name = keptTemporalNameOf(object);
    if (name === undefined) return null;
    marks = [structuredMark, structuredMark];
    return temporalTokens(name, object);
  };
  const cbor = extended.encode(value, { typeEncoders: { Uint8Array: encodeBytes, Object: encodeObject } });
  return Buffer.concat([...marks, cbor]);
}

/** The value in content for which `isStructured` holds. @throws {Error} for malformed CBOR. */
export function decodeStructured(content: Uint8Array): unknown {
  const cbor = content.subarray(structuredMark.length * (isTemporalFormat(content) ? 2 : 1));
  return decode(viewInThisRealm(cbor), { tags, tokenizer: new BufferTokenizer(cbor, tokenizing) });
}
