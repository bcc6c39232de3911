// A structured value is CBOR behind the tag 55799, which only says that CBOR follows.
//
// Format 2 has that tag twice, and is written exactly for values that hold a value of Temporal (`temporal-tags.ts`). So a writer sees at
// once that the cluster has to allow the value, and release 0.8, which would read tag 27 as an Error, refuses the value as a whole.

import { copyToOwnBuffer, viewInThisRealm } from '@flotilla/runtime';
import { type DecodeOptions, Token, Tokenizer, Type } from 'cborg';
import { decode, encode, TAG_DATE_EPOCH, uint8ArrayEncoder } from 'cborg/extended';
import { keptTemporalNameOf, temporalDecoders, temporalTokens } from './temporal-tags.ts';

/** The first bytes of a structured value. */
export const structuredMark: Uint8Array = Uint8Array.of(0xd9, 0xd9, 0xf7);

const decoding: DecodeOptions = {
  allowBigInt: true,
  allowUndefined: true,
  allowNaN: true,
  allowInfinity: true,
  tags: { ...temporalDecoders, [TAG_DATE_EPOCH]: (seconds) => dateOfSeconds(seconds() as number) },
};

function encodeBytes(bytes: Uint8Array): ReturnType<typeof uint8ArrayEncoder> | Token {
  return Buffer.isBuffer(bytes) ? new Token(Type.bytes, bytes) : uint8ArrayEncoder(bytes);
}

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

/** Whether content is a structured value of format 2, which needs the cluster feature `temporalValues`. */
export function isTemporalFormat(bytes: Uint8Array, from = 0): boolean {
  return isStructured(bytes, from) && isStructured(bytes, from + structuredMark.length);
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
  const cbor = encode(value, { typeEncoders: { Uint8Array: encodeBytes, Object: encodeObject } });
  return Buffer.concat([...marks, cbor]);
}

/** The value in content for which `isStructured` holds. @throws {Error} for malformed CBOR. */
export function decodeStructured(content: Uint8Array): unknown {
  const cbor = content.subarray(structuredMark.length * (isTemporalFormat(content) ? 2 : 1));
  return decode(viewInThisRealm(cbor), { ...decoding, tokenizer: new BufferTokenizer(cbor, decoding) });
}
