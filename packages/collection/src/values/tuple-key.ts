// The bytes of a tuple sort as the tuple does, part by part. Each part begins with its type, so that bytes come before strings, and
// those before numbers, bigints and booleans:
//
//   1 bytes, 2 string   the content with 00 written as 00 ff, and then 00
//   3 number            the big-endian double with its sign bit flipped, or with all bits flipped if it is negative
//   4 bigint below 0    255 less the length, and the magnitude with all bits flipped
//   5 other bigint      the length, and the magnitude
//   6 false, 7 true
import { toBytes } from '@flotilla/txn-client';
import { invalid, shown } from '../call-options.ts';

/** A key of several parts. */
export type TupleKey = readonly (string | number | bigint | boolean | Uint8Array)[];

const tag = { bytes: 1, string: 2, number: 3, negative: 4, bigint: 5, false: 6, true: 7 } as const;

/** @throws {TransactionError} with code `invalidArgument` that names the part. */
export function encodeTuple(field: string, tuple: unknown): Uint8Array {
  if (!Array.isArray(tuple))
    throw invalid(`${field}: the collection's keys are tuples, so an array is expected; got ${shown(tuple)}`);
  return Buffer.concat(Array.from(tuple, (part, at) => encodePart(`${field}[${at}]`, part)));
}

/** The inverse of `encodeTuple`. @throws {TransactionError} with code `invalidArgument` for other bytes. */
export function decodeTuple(key: Uint8Array): TupleKey {
  const bytes = Buffer.from(key);
  const parts: TupleKey[number][] = [];
  for (let at = 0; at < bytes.length; ) {
    const found = decodePart(bytes, at + 1, bytes[at] as number);
    if (found === undefined || found.end > bytes.length)
      throw invalid('the stored key is no tuple; open the collection with the keys that it was written with');
    parts.push(found.part);
    at = found.end;
  }
  return parts;
}

function encodePart(field: string, part: unknown): Uint8Array {
  if (typeof part === 'boolean') return Uint8Array.of(part ? tag.true : tag.false);
  if (typeof part === 'string' || part instanceof Uint8Array) {
    const content = Buffer.from(toBytes(field, part)).toString('latin1').replaceAll('\0', '\0\xff');
    return Buffer.from(
      `${String.fromCharCode(typeof part === 'string' ? tag.string : tag.bytes)}${content}\0`,
      'latin1',
    );
  }
  if (typeof part === 'number' && !Number.isNaN(part)) {
    const double = Buffer.allocUnsafe(8);
    double.writeDoubleBE(part === 0 ? 0 : part);
    if (part >= 0) double[0] = (double[0] as number) | 0x80;
    return Uint8Array.of(tag.number, ...(part < 0 ? flipped(double) : double));
  }
  if (typeof part === 'bigint') {
    const hex = (part < 0n ? -part : part).toString(16);
    const magnitude = Buffer.from(hex.length % 2 === 0 ? hex : `0${hex}`, 'hex');
    if (magnitude.length > 255) throw invalid(`${field}: a bigint may have up to 255 bytes`);
    const counted = Uint8Array.of(magnitude.length, ...magnitude);
    return part < 0n ? Uint8Array.of(tag.negative, ...flipped(counted)) : Uint8Array.of(tag.bigint, ...counted);
  }
  throw invalid(
    `${field}: must be a string, a number other than NaN, a bigint, a boolean or bytes; got ${shown(part)}`,
  );
}

function decodePart(bytes: Buffer, from: number, type: number): { part: TupleKey[number]; end: number } | undefined {
  if (type === tag.false || type === tag.true) return { part: type === tag.true, end: from };
  if (type === tag.bytes || type === tag.string) {
    let end = bytes.indexOf(0, from);
    while (end >= 0 && bytes[end + 1] === 0xff) end = bytes.indexOf(0, end + 2);
    if (end < 0) return undefined;
    const content = Buffer.from(bytes.toString('latin1', from, end).replaceAll('\0\xff', '\0'), 'latin1');
    return { part: type === tag.string ? content.toString() : content, end: end + 1 };
  }
  if (type === tag.number && from + 8 <= bytes.length) {
    const double = bytes.subarray(from, from + 8);
    if ((double[0] as number) < 0x80) return { part: flipped(double).readDoubleBE(), end: from + 8 };
    double[0] = (double[0] as number) & 0x7f;
    return { part: double.readDoubleBE(), end: from + 8 };
  }
  if (type !== tag.negative && type !== tag.bigint) return undefined;
  const isNegative = type === tag.negative;
  const end = from + 1 + ((bytes[from] ?? 0) ^ (isNegative ? 0xff : 0));
  const magnitude = bytes.subarray(from + 1, end);
  const size = BigInt(`0x0${(isNegative ? flipped(magnitude) : magnitude).toString('hex')}`);
  return { part: isNegative ? -size : size, end };
}

function flipped(bytes: Uint8Array): Buffer {
  return Buffer.from(Array.from(bytes, (byte) => byte ^ 0xff));
}
