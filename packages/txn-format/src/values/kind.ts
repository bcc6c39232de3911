// The kinds of values. Two values of one kind have an order, and a limit matches only fields of its own kind.
import { types } from 'node:util';
import { fitsTuple } from '../tuple-part.ts';

/** The kinds, in the order in which `min`, `max` and groups put them. */
export const kinds = [
  'bytes',
  'string',
  'number',
  'boolean',
  'instant',
  'plainDate',
  'plainDateTime',
  'plainTime',
] as const;

/** A number and a bigint are a `number`. A Date, an Instant and a ZonedDateTime are an `instant`. */
export type Kind = (typeof kinds)[number];

/** The classes of Temporal that have an order. A Duration has none, since a month has no fixed length. */
export const temporalNames = ['Instant', 'ZonedDateTime', 'PlainDate', 'PlainDateTime', 'PlainTime'] as const;

/** The name of such a class. */
export type TemporalName = (typeof temporalNames)[number];

/** A Temporal value that has an order. It is told by its tag, so that a program needs no declarations of Temporal. */
export interface OrderedTemporal {
  readonly [Symbol.toStringTag]: `Temporal.${TemporalName}`;
}

/** A value that has a kind. */
export type Comparable = string | number | bigint | boolean | Uint8Array | Date | OrderedTemporal;

const kindsByTag = new Map<unknown, Kind>([
  ['Temporal.Instant', 'instant'],
  ['Temporal.ZonedDateTime', 'instant'],
  ['Temporal.PlainDate', 'plainDate'],
  ['Temporal.PlainDateTime', 'plainDateTime'],
  ['Temporal.PlainTime', 'plainTime'],
]);

/** `undefined` for what has no order: null, NaN, an invalid Date, a bigint that no index can hold, an array and any other object. */
export function kindOf(value: unknown): Kind | undefined {
  switch (typeof value) {
    case 'string':
      return 'string';
    case 'number':
      return Number.isNaN(value) ? undefined : 'number';
    case 'bigint':
      return fitsTuple(value) ? 'number' : undefined;
    case 'boolean':
      return 'boolean';
    case 'object':
      if (value === null) return undefined;
      if (types.isDate(value)) return Number.isNaN(value.getTime()) ? undefined : 'instant';
      return types.isUint8Array(value) ? 'bytes' : kindsByTag.get((value as OrderedTemporal)[Symbol.toStringTag]);
    default:
      return undefined;
  }
}

/** Whether a value has a kind. */
export function isComparable(value: unknown): value is Comparable {
  return kindOf(value) !== undefined;
}

/** The class of a Temporal value. */
export function temporalNameOf(value: OrderedTemporal): TemporalName {
  return value[Symbol.toStringTag].slice('Temporal.'.length) as TemporalName;
}
