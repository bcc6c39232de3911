// Which values the format of `txn-format/src/structured-content.ts` keeps, and how they are written.

import buffer from 'node:buffer';
import { inspect, types } from 'node:util';
import { isPlainObject } from '@flotilla/runtime';
import {
  dateOfSeconds,
  decodeStructured,
  isGivenRawJson,
  isStructured,
  keptTemporalNameOf,
  structuredContent,
} from '@flotilla/txn-format';
import { withTemporalTexts } from '../temporal-parts.ts';
import { encodeExactly, instanceText, isOfBuiltIn, isPlainArray, type ValueFormat } from './value-flaw.ts';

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
    if (isGivenRawJson(value)) return 'the result of JSON.rawJSON';
    if (isPlainObject(value) || isPlainArray(value)) return undefined;
    if (!isKeptInstance(value)) return instanceText(value);
    if (types.isDate(value)) {
      const isExact = Object.is(dateOfSeconds(value.getTime() / 1000).getTime(), value.getTime());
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
  const temporalName = keptTemporalNameOf(value);
  if (temporalName !== undefined) return isOfBuiltIn(value, temporalName);
  if (!types.isTypedArray(value)) return false;
  return typedArrays.test(value[Symbol.toStringTag]) && isOfBuiltIn(value, value[Symbol.toStringTag]);
}

/** @throws {TransactionError} with code `invalidArgument` and the path of the first part that would not come back as it is. */
export function encodeStructured(value: unknown): Uint8Array {
  return encodeExactly(value, structured, structuredContent);
}

/** A structured value as Node prints it, on one line unless a width is given; `undefined` for any other content. */
export function structuredText(content: Uint8Array, width = Number.POSITIVE_INFINITY): string | undefined {
  if (!isStructured(content)) return undefined;
  try {
    return textOfValue(decodeStructured(content), width);
  } catch {
    return undefined;
  }
}

/** A value as Node prints it, with nothing left out, on one line unless a width is given. `valueOfText` reads that back. */
export function textOfValue(value: unknown, width = Number.POSITIVE_INFINITY): string {
  const whole = { depth: null, maxArrayLength: null, maxStringLength: null };
  // No option of `inspect` lifts the limit for Buffers.
  const limited: { INSPECT_MAX_BYTES: number } = buffer;
  const { INSPECT_MAX_BYTES: limit } = limited;
  limited.INSPECT_MAX_BYTES = Number.POSITIVE_INFINITY;
  try {
    return inspect(withTemporalTexts(value), {
      ...whole,
      breakLength: width,
      compact: Number.isFinite(width) ? 3 : true,
    });
  } finally {
    limited.INSPECT_MAX_BYTES = limit;
  }
}
