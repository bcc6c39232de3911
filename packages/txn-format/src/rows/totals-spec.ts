// Which totals a caller wants, as data. It travels as the JSON of these objects.
import { count, list, oneOf, type RecordRule, record, text } from '../record-rules.ts';
import { decodedJson, encodedJson, pathRule, rowWorkLimits } from './row-work.ts';

/** Where a group's value comes from: a path of the entry's value, or a position in its tuple key. */
export type GroupSource = string | number;

/** One of the values that the entries of a group share. */
export type Grouping =
  | { readonly by: 'value'; readonly of: GroupSource }
  | { readonly by: 'day' | 'month'; readonly of: GroupSource; readonly timeZone: string };

/** The totals beside the count, by their paths. Without groupings all entries are one group. */
export interface TotalsSpec {
  readonly sum: readonly string[];
  readonly min: readonly string[];
  readonly max: readonly string[];
  readonly groupBy: readonly Grouping[];
}

/** Asks for the count alone. */
export const countOnly: TotalsSpec = { sum: [], min: [], max: [], groupBy: [] };

/** The longest name of a time zone that a grouping can have. */
export const maxTimeZoneLength = 64;

const maxSpecBytes = 64 * 1024;
const pathsRule = list(rowWorkLimits.paths, pathRule);

const groupingRule: RecordRule<Grouping> = (json) => {
  const given = json as { readonly [Name in 'by' | 'of' | 'timeZone']?: unknown };
  const of = typeof given.of === 'number' ? count(given.of) : pathRule(given.of);
  const by = oneOf('value', 'day', 'month')(given.by);
  return by === 'value' ? { by, of } : { by, of, timeZone: text(maxTimeZoneLength)(given.timeZone) };
};

const specRule = record<TotalsSpec>({
  sum: pathsRule,
  min: pathsRule,
  max: pathsRule,
  groupBy: list(rowWorkLimits.paths, groupingRule),
});

/** The bytes of a specification that keeps the limits. */
export function encodeTotalsSpec(spec: TotalsSpec): Uint8Array {
  return encodedJson('aggregate', spec, maxSpecBytes);
}

/** @throws {RowWorkError} for what is malformed or breaks a limit. */
export function decodeTotalsSpec(bytes: Uint8Array): TotalsSpec {
  return decodedJson('aggregate', bytes, maxSpecBytes, specRule);
}
