// Which totals a caller wants, as data. It travels as the JSON of these objects.
import { also, count, list, oneOf, optional, type RecordRule, record, text } from '../record-rules.ts';
import { type Ordering, orderingAsJson, orderingRule } from './best-rows.ts';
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
  /** Asks for the first entries in an order too. */
  readonly best?: Ordering | undefined;
  /** The most groups that the caller takes. */
  readonly maxGroups: number;
}

/** Asks for the count alone. */
export const countOnly: TotalsSpec = { sum: [], min: [], max: [], groupBy: [], maxGroups: rowWorkLimits.groups };

/** The longest name of a time zone that a grouping can have. */
export const maxTimeZoneLength = 64;

/** A cursor brings the sort fields of an entry. */
const maxSpecBytes = 512 * 1024;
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
  best: optional(orderingRule),
  maxGroups: also(count, (groups) => groups >= 1 && groups <= rowWorkLimits.limitedGroups),
});

/** The bytes of a specification that keeps the limits. */
export function encodeTotalsSpec(spec: TotalsSpec): Uint8Array {
  const json = { ...spec, best: spec.best && orderingAsJson(spec.best) };
  return encodedJson(spec.best ? 'cursor' : 'aggregate', json, maxSpecBytes);
}

/** @throws {RowWorkError} for what is malformed or breaks a limit. */
export function decodeTotalsSpec(bytes: Uint8Array): TotalsSpec {
  return decodedJson('aggregate', bytes, maxSpecBytes, specRule);
}
