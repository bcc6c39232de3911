// A structured value is CBOR (RFC 8949) behind the tag 55799, "self-described CBOR". The tag's three bytes begin no UTF-8 text, so
// that tools can tell such a value from JSON. The other tags are registered ones:
//
//   1 Date    2, 3 bigint    64–86 typed arrays    258 Set    259 Map    21066 RegExp    (a Buffer is a byte string without a tag)
import { inspect, types } from 'node:util';
import { copyToBuffer } from '@flotilla/runtime';
import { type DecodeOptions, type EncodeOptions, Token, Tokenizer, Type } from 'cborg';
import { decode, encode, TAG_DATE_EPOCH, uint8ArrayEncoder } from 'cborg/extended';
import { encodeExactly, type ValueFormat } from './value-flaw.ts';

const mark = Uint8Array.of(0xd9, 0xd9, 0xf7);
const leafClasses = /^(Date|RegExp|Buffer|(Big)?(Int|Uint)(8|16|32|64)Array|Uint8ClampedArray|Float(32|64)Array)$/;
const halfSurrogate = /\p{Surrogate}/u;

const structured: ValueFormat = {
  name: 'a structured value',
  flawOfPrimitive(value) {
    if (typeof value === 'string') return halfSurrogate.test(value) ? 'half of a surrogate pair' : undefined;
    return typeof value === 'function' || typeof value === 'symbol' ? `a ${typeof value}` : undefined;
  },
  // Classes go by their names, because test runners have a realm of their own. A subclass would come back as its base.
  partsOf(instance) {
    const name = instance.constructor?.name;
    if (name === 'Map' && types.isMap(instance)) return [...instance];
    if (name === 'Set' && types.isSet(instance)) return [...instance];
    // Fake timers put a subclass in the place of Date.
    return types.isDate(instance) || leafClasses.test(name) ? [] : undefined;
  },
};

const encoding: EncodeOptions = {
  typeEncoders: {
    Uint8Array: (bytes: Uint8Array) =>
      Buffer.isBuffer(bytes) ? new Token(Type.bytes, bytes) : uint8ArrayEncoder(bytes),
  },
};

const decoding: DecodeOptions = {
  allowBigInt: true,
  allowUndefined: true,
  allowNaN: true,
  allowInfinity: true,
  // The library cuts the product off, which makes some dates a millisecond early.
  tags: { [TAG_DATE_EPOCH]: (seconds) => new Date(Math.round((seconds() as number) * 1000)) },
};

/** Gives byte strings as Buffers of their own. */
class BufferTokenizer extends Tokenizer {
  override next(): Token {
    const token = super.next();
    return token.type === Type.bytes ? new Token(Type.bytes, copyToBuffer(token.value), token.encodedLength) : token;
  }
}

/** @throws {TransactionError} with code `invalidArgument` and the path of the first part that would not come back as it is. */
export function encodeStructured(value: unknown): Uint8Array {
  return Buffer.concat([mark, encodeExactly(value, structured, (whole) => encode(whole, encoding))]);
}

/** Whether the content of a stored value begins as a structured value does. */
export function isStructured(content: Uint8Array): boolean {
  return content[0] === mark[0] && content[1] === mark[1] && content[2] === mark[2];
}

/** The value in content for which `isStructured` holds. @throws {Error} for malformed CBOR. */
export function decodeStructured(content: Uint8Array): unknown {
  const cbor = content.subarray(mark.length);
  return decode(cbor, { ...decoding, tokenizer: new BufferTokenizer(cbor, decoding) });
}

/** A structured value as Node prints it, on one line unless a width is given; `undefined` for any other content. */
export function structuredText(content: Uint8Array, width = Number.POSITIVE_INFINITY): string | undefined {
  if (!isStructured(content)) return undefined;
  const whole = { depth: null, maxArrayLength: null, maxStringLength: null };
  try {
    return inspect(decodeStructured(content), {
      ...whole,
      breakLength: width,
      compact: Number.isFinite(width) ? 3 : true,
    });
  } catch {
    return undefined;
  }
}
