// The bytes of a field in the key of a row. They sort as `compareValues` does. A field is written as a part of a tuple, with more types:
//
//   0 null, 12 unordered                                   nothing follows
//   8 instant, 9 PlainDate, 10 PlainDateTime, 11 PlainTime   its milliseconds as a number
//
// A bigint is written as a number. Where a number cannot hold a bigint or the nanoseconds of a time, the nearest number before the field
// is written, and then ff and the exact value as a bigint of a tuple. Rows 2 and 3 write every bigint as a tuple does.
//
// In rows 5, a string comes here as its `sortedTextOf`.
//
// A field with `ignoreCase` is folded first. A `descending` field has 254 less its type, and then its other bytes, but for that ff, with
// all bits flipped; a string or bytes get a second 00 before that. No field begins with ff, and only a longer field goes on with it.
import { types } from 'node:util';
import { keyText } from '@flotilla/region';
import { decodePart, flipped, tuplePartText } from '../tuple-part.ts';
import { type Comparable, type Kind, kindOf } from '../values/kind.ts';
import { nanosecondsOf } from '../values/order.ts';
import { textOfSorted } from '../values/time-text.ts';
import { foldCase } from './case-folding.ts';
import type { FieldKind } from './index-kind.ts';

/** Stands in a row for a field that has no order, such as an object or NaN. No bound names it. */
export const unordered: unique symbol = Symbol('unordered');

/** A field of a row. */
export type RowField = Comparable | null | typeof unordered;

/** The kinds whose values are places in time. */
export type TimeKind = Exclude<Kind, 'bytes' | 'string' | 'number' | 'boolean'>;

/** A place among the fields of such a kind, as `nanosecondsOf` counts. No field need lie there. */
export class TimePlace {
  readonly kind: TimeKind;
  readonly nanoseconds: bigint;

  constructor(kind: TimeKind, nanoseconds: bigint) {
    this.kind = kind;
    this.nanoseconds = nanoseconds;
  }
}

/** The first and the last type of each kind. The types 4 and 5 are the bigints of tuples. */
const typesOfKinds = {
  bytes: [1, 1],
  string: [2, 2],
  number: [3, 3],
  boolean: [6, 7],
  instant: [8, 8],
  plainDate: [9, 9],
  plainDateTime: [10, 10],
  plainTime: [11, 11],
} as const satisfies Record<Kind, readonly [number, number]>;
const bigintTypes = [4, 5] as const;
const [numberType] = typesOfKinds.number;
const [instantType] = typesOfKinds.instant;
const unorderedType = 12;
const highestType = 254;
const nanosPerMs = 1_000_000n;
const double = new Float64Array(1);
const doubleBits = new BigInt64Array(double.buffer);

/** The `keyText` of a field. With `keepsBigints` a bigint is written as in rows 2 and 3. */
export function fieldText(field: RowField | TimePlace, kind: FieldKind, keepsBigints = false): string {
  const { descending } = kind;
  if (field === null || field === unordered)
    return inOrder(String.fromCharCode(field === null ? 0 : unorderedType), descending);
  if (typeof field === 'bigint' && !keepsBigints) return bigintText(field, descending);
  if (typeof field === 'object' && !types.isUint8Array(field)) return timeText(field, descending);
  const text = tuplePartText(kind.ignoreCase && typeof field === 'string' ? foldCase(field) : field);
  return inOrder(
    descending && (typeof field === 'string' || typeof field === 'object') ? `${text}\0` : text,
    descending,
  );
}

/** The `keyText` with which the fields of all strings begin that begin with `beginning`. */
export function beginningText(beginning: string, kind: FieldKind): string {
  return fieldText(beginning, kind).slice(0, kind.descending ? -2 : -1);
}

/** The byte with which the first field of a kind begins, and the one that follows those of the last. `'bigint'` is that of a tuple. */
export function bytesOfKind(kind: Kind | 'bigint', isDescending: boolean): readonly [number, number] {
  const [first, last] = kind === 'bigint' ? bigintTypes : typesOfKinds[kind];
  return isDescending ? [highestType - last, highestType - first + 1] : [first, last + 1];
}

/**
 * The field that begins at a position, and where it ends; `undefined` unless it is whole. The field equals the entry's by `compareValues`,
 * except that one with `ignoreCase` stays folded, and half of a surrogate pair is lost.
 */
export function decodeField(bytes: Uint8Array, from: number): { field: RowField; end: number } | undefined {
  const first = bytes[from];
  if (first === undefined) return undefined;
  const isDescending = 2 * first > highestType;
  const type = isDescending ? highestType - first : first;
  if (type === 0 || type === unorderedType) return { field: type === 0 ? null : unordered, end: from + 1 };
  const rest = Buffer.from(bytes.buffer, bytes.byteOffset + from, bytes.length - from);
  const ascending = isDescending ? flipped(rest) : rest;
  const isTime = type >= instantType && type < unorderedType;
  let found = decodePart(ascending, 1, isTime ? numberType : type);
  if (typeof found?.part === 'number' && rest[found.end] === 0xff)
    found = decodePart(ascending, found.end + 2, ascending[found.end + 1] as number);
  if (found === undefined || found.end > rest.length) return undefined;
  const { end, part } = found;
  const field = isTime ? timeOf(type, part) : typeof part === 'string' ? textOfSorted(part) : part;
  const hasSecondEnd = isDescending && (typeof part === 'string' || typeof part === 'object');
  return field === undefined ? undefined : { field, end: from + end + Number(hasSecondEnd) };
}

/** The fields with which some bytes begin, up to the first that has no kind or is not whole. */
export function leadingFieldsOf(bytes: Uint8Array): Comparable[] {
  const fields: Comparable[] = [];
  for (let found = decodeField(bytes, 0); found !== undefined; found = decodeField(bytes, found.end)) {
    if (found.field === null || found.field === unordered) break;
    fields.push(found.field);
  }
  return fields;
}

function bigintText(field: bigint, isDescending: boolean): string {
  const nearest = Number(field);
  if (!(nearest < field || nearest > field)) return numberText(numberType, nearest, isDescending);
  double[0] = nearest;
  // Neighbouring doubles have neighbouring bits.
  if (nearest > field !== isDescending)
    doubleBits[0] = (doubleBits[0] as bigint) + (nearest > 0 === isDescending ? 1n : -1n);
  return numberText(numberType, double[0] as number, isDescending) + exactText(field, isDescending);
}

function timeText(field: Exclude<Comparable & object, Uint8Array> | TimePlace, isDescending: boolean): string {
  if (types.isDate(field)) return numberText(instantType, field.getTime(), isDescending);
  const { kind, nanoseconds } =
    field instanceof TimePlace ? field : { kind: kindOf(field) as Kind, nanoseconds: nanosecondsOf(field) };
  const [type] = typesOfKinds[kind];
  const nanos = ((nanoseconds % nanosPerMs) + nanosPerMs) % nanosPerMs;
  const ms = Number((nanoseconds - nanos) / nanosPerMs);
  if (nanos === 0n) return numberText(type, ms, isDescending);
  return numberText(type, isDescending ? ms + 1 : ms, isDescending) + exactText(nanoseconds, isDescending);
}

function numberText(type: number, number: number, isDescending: boolean): string {
  return inOrder(String.fromCharCode(type) + tuplePartText(number).slice(1), isDescending);
}

function exactText(exact: bigint, isDescending: boolean): string {
  const text = tuplePartText(exact);
  return `\xff${isDescending ? keyText(flipped(Buffer.from(text, 'latin1'))) : text}`;
}

function inOrder(ascending: string, isDescending: boolean): string {
  if (!isDescending) return ascending;
  const bytes = flipped(Buffer.from(ascending, 'latin1'));
  bytes[0] = highestType - ascending.charCodeAt(0);
  return keyText(bytes);
}

/** `place` is milliseconds as a number, or nanoseconds as a bigint. A user may have written any bytes. */
function timeOf(type: number, place: unknown): Comparable | undefined {
  if (type === instantType && typeof place === 'number') return new Date(place);
  try {
    const nanoseconds = typeof place === 'bigint' ? place : BigInt(place as number) * nanosPerMs;
    if (type === instantType) return Temporal.Instant.fromEpochNanoseconds(nanoseconds);
    // The first and the last days lie beyond the instants, so the days are counted.
    const dayNanos = 86_400_000n * nanosPerMs;
    const ofDay = ((nanoseconds % dayNanos) + dayNanos) % dayNanos;
    const day = new Temporal.PlainDate(1970, 1, 1).add({ days: Number((nanoseconds - ofDay) / dayNanos) });
    const time = new Temporal.PlainTime().add({ nanoseconds: Number(ofDay) });
    if (type === typesOfKinds.plainDate[0]) return day;
    return type === typesOfKinds.plainTime[0] ? time : day.toPlainDateTime(time);
  } catch {
    return undefined;
  }
}
