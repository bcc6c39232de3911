// The bytes of a tuple sort as the tuple does, part by part. Each part begins with its type, so that bytes come before strings, and
// those before numbers, bigints and booleans:
//
//   1 bytes, 2 string   the content with 00 written as 00 ff, and then 00
//   3 number            the big-endian double with its sign bit flipped, or with all bits flipped if it is negative
//   4 bigint below 0    255 less the length, and the magnitude with all bits flipped
//   5 other bigint      the length, and the magnitude
//   6 false, 7 true
//
// A string is UTF-8. Only the rows of an index can have half of a surrogate pair, which takes three bytes as a character would (WTF-8).

import { keyText } from '@flotilla/region';
import { copyToOwnBuffer } from '@flotilla/runtime';

/** One part of a tuple. */
export type TuplePart = string | number | bigint | boolean | Uint8Array;

const tag = { bytes: 1, string: 2, number: 3, negative: 4, bigint: 5, false: 6, true: 7 } as const;
const bigintLimit = 256n ** 255n;
const needsEncoding = /[^ -~]/;
const halfSurrogate = /(\p{Surrogate})/u;
const double = new DataView(new ArrayBuffer(8));
const numberBytes = 9;
const oneNumber = Buffer.alloc(numberBytes);

/** Whether a tuple can hold a bigint, which may have up to 255 bytes. */
export function fitsTuple(part: bigint): boolean {
  return -bigintLimit < part && part < bigintLimit;
}

/** The `keyText` of a part's bytes. The part is not NaN, and a bigint fits. */
export function tuplePartText(part: TuplePart): string {
  switch (typeof part) {
    case 'string':
      return tagged(tag.string, `${needsEncoding.test(part) ? escaped(bytesOfString(part)) : part}\0`);
    case 'boolean':
      return tagged(part ? tag.true : tag.false, '');
    case 'number':
      writeNumber(oneNumber, 0, part);
      return keyText(oneNumber);
    case 'bigint': {
      const hex = (part < 0n ? -part : part).toString(16);
      const magnitude = Buffer.from(hex.length % 2 === 0 ? hex : `0${hex}`, 'hex');
      const counted = Uint8Array.of(magnitude.length, ...magnitude);
      return part < 0n ? tagged(tag.negative, keyText(flipped(counted))) : tagged(tag.bigint, keyText(counted));
    }
    default:
      return tagged(tag.bytes, `${escaped(part)}\0`);
  }
}

/** The bytes of a tuple in one piece with a prefix. No part is NaN, and each bigint fits. */
export function tupleBehind(prefix: Uint8Array, parts: readonly TuplePart[]): Uint8Array {
  const pieces = parts.every(isNumber) ? parts : parts.map(pieceOf);
  let end = prefix.length;
  for (const piece of pieces) end += typeof piece === 'number' ? numberBytes : piece.length;
  const key = Buffer.allocUnsafe(end);
  key.set(prefix);
  end = prefix.length;
  for (const piece of pieces) {
    if (typeof piece === 'number') end = writeNumber(key, end, piece);
    else for (let at = 0; at < piece.length; at += 1) key[end++] = piece.charCodeAt(at);
  }
  return key;
}

function isNumber(part: TuplePart): part is number {
  return typeof part === 'number';
}

/** A number has a fixed length, and is written without a text in between. */
function pieceOf(part: TuplePart): number | string {
  return typeof part === 'number' ? part : tuplePartText(part);
}

/** The parts of a tuple; `undefined` for other bytes. */
export function tuplePartsOf(key: Uint8Array): TuplePart[] | undefined {
  return tuplePartsFrom(key, 0);
}

/** As `tuplePartsOf`, for the bytes from a position on. */
export function tuplePartsFrom(key: Uint8Array, from: number): TuplePart[] | undefined {
  const bytes = Buffer.isBuffer(key) ? key : Buffer.from(key);
  const parts: TuplePart[] = [];
  for (let at = from; at < bytes.length;) {
    if (bytes[at] === tag.number && at + numberBytes <= bytes.length) {
      parts.push(readNumber(bytes, at + 1));
      at += numberBytes;
      continue;
    }
    const found = decodePart(bytes, at + 1, bytes[at] as number);
    if (found === undefined || found.end > bytes.length) return undefined;
    parts.push(found.part);
    at = found.end;
  }
  return parts;
}

/** A copy with all bits flipped. */
export function flipped(bytes: Uint8Array): Buffer {
  const copy = Buffer.allocUnsafe(bytes.length);
  for (let at = 0; at < bytes.length; at += 1) copy[at] = (bytes[at] as number) ^ 0xff;
  return copy;
}

/** Returns the position behind the number. */
function writeNumber(bytes: Uint8Array, from: number, part: number): number {
  double.setFloat64(0, part === 0 ? 0 : part);
  bytes[from] = tag.number;
  for (let at = 0; at < 8; at += 1) bytes[from + 1 + at] = double.getUint8(at) ^ flippedBits(part < 0, at);
  return from + numberBytes;
}

/** Reads the eight bytes behind a number's tag. */
function readNumber(bytes: Uint8Array, from: number): number {
  const isBelowZero = (bytes[from] as number) < 0x80;
  for (let at = 0; at < 8; at += 1) double.setUint8(at, (bytes[from + at] as number) ^ flippedBits(isBelowZero, at));
  return double.getFloat64(0);
}

function flippedBits(isBelowZero: boolean, position: number): number {
  if (isBelowZero) return 0xff;
  return position === 0 ? 0x80 : 0;
}

function tagged(type: number, content: string): string {
  return String.fromCharCode(type) + content;
}

function escaped(content: Uint8Array): string {
  return keyText(content).replaceAll('\0', '\0\xff');
}

function bytesOfString(text: string): Uint8Array {
  if (!halfSurrogate.test(text)) return Buffer.from(text);
  const pieces = text.split(halfSurrogate).map((piece, at) => {
    if (at % 2 === 0) return Buffer.from(piece);
    const half = piece.charCodeAt(0);
    return Uint8Array.of(0xe0 | (half >> 12), 0x80 | ((half >> 6) & 0x3f), 0x80 | (half & 0x3f));
  });
  return Buffer.concat(pieces);
}

/** The part of a type whose content begins at `from`. Its `end` may lie beyond the bytes. */
export function decodePart(bytes: Buffer, from: number, type: number): { part: TuplePart; end: number } | undefined {
  if (type === tag.false || type === tag.true) return { part: type === tag.true, end: from };
  if (type === tag.bytes || type === tag.string) {
    let end = bytes.indexOf(0, from);
    while (end >= 0 && bytes[end + 1] === 0xff) end = bytes.indexOf(0, end + 2);
    if (end < 0) return undefined;
    const content = Buffer.from(bytes.toString('latin1', from, end).replaceAll('\0\xff', '\0'), 'latin1');
    return { part: type === tag.string ? content.toString() : copyToOwnBuffer(content), end: end + 1 };
  }
  if (type === tag.number && from + 8 <= bytes.length) return { part: readNumber(bytes, from), end: from + 8 };
  if (type !== tag.negative && type !== tag.bigint) return undefined;
  const isNegative = type === tag.negative;
  const end = from + 1 + ((bytes[from] ?? 0) ^ (isNegative ? 0xff : 0));
  const magnitude = bytes.subarray(from + 1, end);
  const size = BigInt(`0x0${(isNegative ? flipped(magnitude) : magnitude).toString('hex')}`);
  return { part: isNegative ? -size : size, end };
}
