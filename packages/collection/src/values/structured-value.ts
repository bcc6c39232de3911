// A structured value is CBOR (RFC 8949) behind the tag 55799, "self-described CBOR". The tag's three bytes begin no UTF-8 text, so
// that tools can tell such a value from JSON. The other tags are registered ones:
//
//   1 Date    2, 3 bigint    64–86 typed arrays    258 Set    259 Map    21066 RegExp    (a Buffer is a byte string without a tag)
import { inspect, types } from 'node:util';
import { copyToBuffer } from '@flotilla/runtime';
import { type DecodeOptions, type EncodeOptions, Token, Tokenizer, Type } from 'cborg';
import { decode, encode, TAG_DATE_EPOCH, uint8ArrayEncoder } from 'cborg/extended';
import {
  encodeExactly,
  instanceText,
  isOfBuiltIn,
  isPlainArray,
  isPlainObject,
  type ValueFormat,
} from './value-flaw.ts';

const mark = Uint8Array.of(0xd9, 0xd9, 0xf7);
const typedArrays = /^((Big)?(Int|Uint)(8|16|32|64)|Uint8Clamped|Float(32|64))Array$/;
const halfSurrogate = /\p{Surrogate}/u;

const structured: ValueFormat = {
  name: 'a structured value',
  // The decoder recurses, and Node's stack holds about 2,500 Maps within each other.
  maxDepth: 1_000,
  flawOfPrimitive(value) {
    if (typeof value === 'string') return halfSurrogate.test(value) ? 'half of a surrogate pair' : undefined;
    return typeof value === 'function' || typeof value === 'symbol' ? `a ${typeof value}` : undefined;
  },
  flawOfObject(value) {
    if (isPlainObject(value) || isPlainArray(value)) return undefined;
    if (!isKeptInstance(value)) return instanceText(value);
    if (types.isDate(value)) {
      const isExact = Object.is(dateOf(value.getTime() / 1000).getTime(), value.getTime());
      return isExact ? undefined : 'the milliseconds of a date this far from 1970';
    }
    if (!types.isRegExp(value)) return undefined;
    if (halfSurrogate.test(value.source)) return 'half of a surrogate pair';
    return value.lastIndex === 0 ? undefined : 'the lastIndex of a RegExp';
  },
};

/** An instance of a subclass would come back as one of its base. */
function isKeptInstance(value: object): boolean {
  // Fake timers put a subclass in the place of Date.
  if (types.isDate(value)) return Object.getPrototypeOf(value) === Date.prototype || isOfBuiltIn(value, 'Date');
  if (Buffer.isBuffer(value)) return Object.getPrototypeOf(value) === Buffer.prototype;
  if (types.isMap(value)) return isOfBuiltIn(value, 'Map');
  if (types.isSet(value)) return isOfBuiltIn(value, 'Set');
  if (types.isRegExp(value)) return isOfBuiltIn(value, 'RegExp');
  if (!types.isTypedArray(value)) return false;
  return typedArrays.test(value[Symbol.toStringTag]) && isOfBuiltIn(value, value[Symbol.toStringTag]);
}

/** The library cuts the product off, which makes some dates a millisecond early. */
function dateOf(seconds: number): Date {
  return new Date(Math.round(seconds * 1000));
}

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
  tags: { [TAG_DATE_EPOCH]: (seconds) => dateOf(seconds() as number) },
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
