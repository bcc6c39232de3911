// From the options of `aggregate` to totals, and from those to its result.
import { isPlainObject } from '@flotilla/runtime';
import type { PairReader } from '@flotilla/txn-client';
import {
  asReadFromJson,
  type Field,
  type Grouping,
  type GroupOrder,
  type GroupTotals,
  isFieldPath,
  maxTimeZoneLength,
  rowWorkLimits,
} from '@flotilla/txn-format';
import { checkedCount, invalid, shown } from '../call-options.ts';
import type { CollectionShape, StoredRange } from '../entries/collection-shape.ts';
import { checkPathLength } from '../path-length.ts';
import { Accumulation } from './accumulation.ts';
import { groupOrderIn } from './order-by.ts';
import { aggregateRange, inSlices } from './selected-reads.ts';
import { conditionIn, type ValueShape, whereOption } from './where.ts';

type TotalName = (typeof totalNames)[number];
type Asked = { readonly [Name in TotalName | 'groupBy']?: unknown };
type Shape = ValueShape & Pick<CollectionShape<unknown, unknown>, 'hasPlainNumbers' | 'keyKind'>;

const totalNames = ['sum', 'min', 'max'] as const;

/** The names of the options that `aggregate` has beyond the bounds. */
export const aggregateOptions = {
  ...whereOption,
  sum: true,
  min: true,
  max: true,
  groupBy: true,
  orderBy: true,
  limit: true,
} as const;

/** One call of `aggregate` or `count`. */
export class Aggregation extends Accumulation {
  readonly #hasJsonValues: boolean;
  /** Whether the values are text or bytes, whose type says nothing of their fields. */
  readonly #hasRawValues: boolean;
  readonly #order: readonly GroupOrder[];
  readonly #limit: number | undefined;
  /** The options that were given, and whether each was a list. */
  readonly #isList: ReadonlyMap<keyof Asked, boolean>;
  #chosen: GroupTotals[] | undefined;

  /** @throws {TransactionError} with code `invalidArgument`. */
  constructor(shape: Shape, asked: object) {
    const { limit, orderBy } = asked as { readonly limit?: unknown; readonly orderBy?: unknown };
    const isList = new Map<keyof Asked, boolean>();
    const listOf = <Item>(name: keyof Asked, itemOf: (given: unknown, name: string) => Item): Item[] => {
      const given = (asked as Asked)[name];
      if (given === undefined) return [];
      isList.set(name, Array.isArray(given));
      const items: readonly unknown[] = Array.isArray(given) ? given : [given];
      if (items.length > 0 && items.length <= rowWorkLimits.paths) return Array.from(items, (one) => itemOf(one, name));
      throw invalid(`${name}: a list has 1 to ${rowWorkLimits.paths} items, got ${shown(given)}`);
    };
    const spec = {
      sum: listOf('sum', pathIn),
      min: listOf('min', pathIn),
      max: listOf('max', pathIn),
      groupBy: listOf('groupBy', (given) => groupingIn(shape, given)),
      maxGroups: limit === undefined ? rowWorkLimits.groups : rowWorkLimits.limitedGroups,
    };
    super(shape, spec, conditionIn(shape, asked));
    if ((limit !== undefined || orderBy !== undefined) && spec.groupBy.length === 0)
      throw invalid(`${limit === undefined ? 'orderBy' : 'limit'}: applies to groups, and so needs groupBy`);
    this.#order = groupOrderIn(orderBy, spec);
    this.#limit = limit === undefined ? undefined : checkedCount('limit', limit);
    this.#isList = isList;
    this.#hasJsonValues = shape.hasJsonValues;
    this.#hasRawValues = shape.hasPlainNumbers && !shape.hasJsonValues;
  }

  /** Adds the entries of a range. */
  async addRange(reader: PairReader, range: StoredRange): Promise<void> {
    await aggregateRange(reader, range, this);
    await this.chooseGroups(reader);
  }

  /** Comes after the last entry, so that `result` does not have to choose among many groups in one turn. */
  async chooseGroups(reader: PairReader): Promise<void> {
    this.#chosen = await inSlices(reader, this.totals.groupsInSteps(this.#order, this.#limit));
  }

  /** What `aggregate` resolves with. Its type follows from the options, and so is the caller's to name. */
  result<Result>(): Result {
    const found = this.#chosen ?? this.totals.groups(this.#order, this.#limit);
    const groups = this.#hasJsonValues ? found.map(withJsonNumbers) : found;
    if (!this.#hasRawValues) this.#refuseLargeSums(groups);
    const results = groups.map((group) => this.#resultOf(group));
    return (this.#isList.has('groupBy') ? results : results[0]) as Result;
  }

  /** The sum of numbers has the type `number`, so it can be neither a bigint nor rounded. */
  #refuseLargeSums(groups: readonly GroupTotals[]): void {
    const { spec, sums } = this.totals;
    for (const [at, column] of sums.entries()) {
      const isLarge = groups.some(({ sum }) => typeof sum[at] === 'bigint');
      if (!isLarge || (!this.#hasJsonValues && column.hasBigints())) continue;
      const cause = `the total of ${shown(spec.sum[at])} lies beyond ±(2^53 − 1), and a number would round it`;
      throw invalid(`sum: ${cause}; narrow the range, or store bigints with values: 'structured'`);
    }
  }

  #resultOf(totals: GroupTotals): object {
    const { count, group } = totals;
    const isList = this.#isList;
    const result: Record<string, unknown> = isList.has('groupBy')
      ? { group: isList.get('groupBy') ? group : group[0], count }
      : { count };
    for (const name of totalNames.filter((one) => isList.has(one))) {
      const byPath = this.totals.spec[name].map((path, at) => [path, totals[name][at]]);
      result[name] = isList.get(name) ? Object.fromEntries(byPath) : totals[name][0];
    }
    return result;
  }
}

/** Long integers of JSON are compared as bigints. Those that a program can have stored as numbers are given back as such. */
function withJsonNumbers({ count, group, max, min, sum }: GroupTotals): GroupTotals {
  const asStored = (field: Field) => (typeof field === 'bigint' ? asReadFromJson(field) : field);
  const sums = sum.map((total) => (typeof total === 'bigint' ? asReadFromJson(total) : total));
  return { count, group: group.map(asStored), sum: sums, min: min.map(asStored), max: max.map(asStored) };
}

function pathIn(given: unknown, option: string): string {
  if (isFieldPath(given)) return given;
  checkPathLength(option, given);
  throw invalid(`${option}: expected a path such as 'cents' or 'price.net', got ${shown(given)}`);
}

function groupingIn(shape: Shape, given: unknown): Grouping {
  const unit = isPlainObject(given) ? (['day', 'month'] as const).find((name) => name in given) : undefined;
  if (unit === undefined) return { by: 'value', of: sourceIn(shape, given) };
  const { [unit]: source, timeZone, ...others } = given as Readonly<Record<string, unknown>>;
  if (typeof timeZone === 'string' && timeZone.length <= maxTimeZoneLength && Object.keys(others).length === 0)
    return { by: unit, of: sourceIn(shape, source), timeZone };
  throw invalid(`groupBy: expected { ${unit}, timeZone } with a zone such as 'UTC', got ${shown(given)}`);
}

function sourceIn(shape: Shape, given: unknown): Grouping['of'] {
  if (isFieldPath(given)) return given;
  checkPathLength('groupBy', given);
  const { keyPart, ...others } = isPlainObject(given) ? given : { keyPart: undefined };
  if (!Number.isSafeInteger(keyPart) || (keyPart as number) < 0 || Object.keys(others).length > 0) {
    const wanted = 'a path, { keyPart } with a position from 0, { day, timeZone } or { month, timeZone }';
    throw invalid(`groupBy: expected ${wanted}; got ${shown(given)}`);
  }
  if (shape.keyKind === 'tuple') return keyPart as number;
  throw invalid("groupBy: keyPart needs a collection with keys: 'tuple'");
}
