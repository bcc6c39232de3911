// Structured values as JSON. What JSON lacks is an object with one field, whose name begins with `$`, as in MongoDB's Extended JSON:
//
//   {"$date": "2024-05-01T12:00:00.000Z"}    {"$bigint": "12"}    {"$bytes": "AP8="}    {"$number": "NaN"}    {"$undefined": true}
//   {"$set": [1]}    {"$map": [["a", 1]]}    {"$regexp": ["a+", "i"]}    {"$Float32Array": [1.5]}
//   {"$Temporal.PlainDate": "2024-05-01"}    {"$Temporal.Duration": "PT1H"}    {"$Temporal.Duration": {"milliseconds": 1500}}
//
// An object of the user's that looks like one of these stands inside {"$object": …}.

import { types } from 'node:util';
import { isPlainObject } from '@flotilla/runtime';
import { keptTemporalNameOf, keptTemporalNames } from '@flotilla/txn-format';
import { invalid, shown } from '../call-options.ts';
import { temporalOf, temporalOperandOf } from '../temporal-parts.ts';
import { temporalForms } from '../values/temporal-operand.ts';
import { dateOfIso } from './time-text.ts';
import { typedArrayOf, typedArrays } from './value-text.ts';

const noValue = Symbol('no value');
/** What the marks take, for the message of a refusal. The others are typed arrays. */
const operandForms: Readonly<Record<string, string>> = {
  $date:
    'a day such as "2024-05-01", or a time with T and its zone such as "2024-05-01T12:00:00Z" or "2024-05-01T14:00:00+02:00"',
  $bigint: 'its digits as a string, such as "12"',
  $bytes: 'padded base64',
  $number: '"NaN", "Infinity", "-Infinity" or "-0"',
  $undefined: 'true',
  $set: 'a list',
  $map: 'a list of pairs, such as [["a", 1]]',
  $regexp: 'its source and its flags, such as ["a+", "i"]',
  $object: 'an object',
  ...Object.fromEntries(keptTemporalNames.map((name) => [`$Temporal.${name}`, temporalForms[name]])),
};
const base64 = /^[A-Za-z0-9+/]*={0,2}$/;

/** By the names of the marks. Each gives `noValue` for an operand that it does not take. */
const readers = new Map<string, (operand: unknown) => unknown>([
  ['$date', (time) => (time === null ? new Date(Number.NaN) : (dateOfIso(time) ?? noValue))],
  ['$bigint', (digits) => (matches(digits, /^-?\d+$/) ? BigInt(digits) : noValue)],
  ['$bytes', (text) => (matches(text, base64) && text.length % 4 === 0 ? Buffer.from(text, 'base64') : noValue)],
  ['$number', (text) => (matches(text, /^(?:NaN|-?Infinity|-0)$/) ? Number(text) : noValue)],
  ['$undefined', (flag) => (flag === true ? undefined : noValue)],
  ['$set', (list) => (Array.isArray(list) ? new Set(list.map(valueOfTypedJson)) : noValue)],
  ['$map', (list) => (Array.isArray(list) && list.every(isPair) ? new Map(list.map(pairOfTypedJson)) : noValue)],
  ['$regexp', (pair) => (isPair(pair) ? regExpOf(pair) : noValue)],
  ['$object', (object) => (isPlainObject(object) ? withFields(object, valueOfTypedJson) : noValue)],
  ...keptTemporalNames.map((name): [string, (operand: unknown) => unknown] => [
    `$Temporal.${name}`,
    (operand) => temporalOf(name, operand) ?? noValue,
  ]),
  ...[...typedArrays.keys()].map((name): [string, (list: unknown) => unknown] => [
    `$${name}`,
    (list) => (Array.isArray(list) ? typedArrayOf(name, list.map(valueOfTypedJson)) : noValue),
  ]),
]);

/** A structured value, or a tuple, as a value that JSON keeps. */
export function typedJsonOf(value: unknown): unknown {
  if (value === undefined) return { $undefined: true };
  if (typeof value === 'bigint') return { $bigint: String(value) };
  if (Object.is(value, -0)) return { $number: '-0' };
  if (typeof value === 'number') return Number.isFinite(value) ? value : { $number: String(value) };
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(typedJsonOf);
  if (types.isDate(value)) return { $date: value.toJSON() };
  if (Buffer.isBuffer(value)) return { $bytes: value.toString('base64') };
  if (types.isSet(value)) return { $set: [...value].map(typedJsonOf) };
  if (types.isMap(value)) return { $map: [...value].map(typedJsonOf) };
  if (types.isRegExp(value)) return { $regexp: [value.source, value.flags] };
  if (types.isTypedArray(value)) return { [`$${value[Symbol.toStringTag]}`]: [...value].map(typedJsonOf) };
  const temporalName = keptTemporalNameOf(value);
  if (temporalName !== undefined) return { [`$Temporal.${temporalName}`]: temporalOperandOf(value) };
  const object = withFields(value, typedJsonOf);
  return markOf(value) === undefined ? object : { $object: object };
}

/** The inverse of `typedJsonOf`. @throws {TransactionError} with code `invalidArgument` for a mark with a wrong operand. */
export function valueOfTypedJson(json: unknown): unknown {
  if (Array.isArray(json)) return json.map(valueOfTypedJson);
  if (!isPlainObject(json)) return json;
  const mark = markOf(json);
  if (mark === undefined) return withFields(json, valueOfTypedJson);
  const value = readers.get(mark)?.(json[mark]);
  if (value !== noValue) return value;
  throw invalid(
    `${shown(json[mark])} is no valid ${mark}; write ${operandForms[mark] ?? 'a list of numbers that fit the type'}`,
  );
}

function markOf(object: object): string | undefined {
  const [name = '', other] = Object.keys(object);
  return other === undefined && readers.has(name) ? name : undefined;
}

function withFields(object: object, change: (field: unknown) => unknown): object {
  return Object.fromEntries(Object.entries(object).map(([name, field]) => [name, change(field)]));
}

function matches(text: unknown, pattern: RegExp): text is string {
  return typeof text === 'string' && pattern.test(text);
}

function isPair(list: unknown): list is [unknown, unknown] {
  return Array.isArray(list) && list.length === 2;
}

function pairOfTypedJson([key, value]: [unknown, unknown]): [unknown, unknown] {
  return [valueOfTypedJson(key), valueOfTypedJson(value)];
}

function regExpOf([source, flags]: [unknown, unknown]): unknown {
  try {
    return typeof source === 'string' && typeof flags === 'string' ? new RegExp(source, flags) : noValue;
  } catch {
    return noValue;
  }
}
