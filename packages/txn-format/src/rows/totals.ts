// The totals of some entries. Partial totals travel as a JSON list of `GroupState`.
import { types } from 'node:util';
import { reservedStart } from '@flotilla/region';
import { contentStartOf } from '../entry-value.ts';
import {
  compareFields,
  decodedContent,
  type FieldPath,
  fieldText,
  isIndexPart,
  type RowField,
  valueAt,
} from '../indexes/index-field.ts';
import { plainField } from '../indexes/index-kind.ts';
import { also, count, list, type RecordRule, record } from '../record-rules.ts';
import { fitsTuple, tuplePartsFrom } from '../tuple-part.ts';
import { Calendar } from './calendar.ts';
import type { Condition } from './condition.ts';
import { ExactSum, type SumState, sumRule } from './exact-sum.ts';
import { valueMatcherOf } from './matcher.ts';
import { decodedJson, encodedJson, fieldAsJson, fieldRule, namesOf, RowWorkError, rowWorkLimits } from './row-work.ts';
import type { Grouping, TotalsSpec } from './totals-spec.ts';

/** The totals of one group, in the order of the specification's lists. Null stands for what no entry has. */
export interface GroupTotals<Sum = number | bigint> {
  readonly group: readonly RowField[];
  readonly count: number;
  readonly sum: readonly Sum[];
  readonly min: readonly RowField[];
  readonly max: readonly RowField[];
}

type GroupState = GroupTotals<SumState>;

interface Group extends GroupTotals<ExactSum> {
  count: number;
  readonly min: RowField[];
  readonly max: RowField[];
}

type GroupReader = (key: Uint8Array, value: unknown) => RowField;

/** JSON may take six bytes for one of a field, and the sums come on top. */
const maxEncodedBytes = 8 * rowWorkLimits.totalsBytes;

/**
 * Counts and adds up entries, in groups. The result depends only on which entries were added, here or to totals that were merged, and not
 * on their order. After an error the totals are of no use.
 */
export class Totals {
  readonly spec: TotalsSpec;
  readonly where: Condition | undefined;
  /** Whether `add` looks at the values. */
  readonly needsValues: boolean;
  /** Whether `add` looks at the keys. */
  readonly needsKeys: boolean;
  readonly #matches: ((value: unknown) => boolean) | undefined;
  readonly #sum: readonly FieldPath[];
  readonly #min: readonly FieldPath[];
  readonly #max: readonly FieldPath[];
  readonly #groupBy: readonly GroupReader[];
  /** By the texts of their fields, which sort as an index would. */
  readonly #groups = new Map<string, Group>();
  /** The group of all entries, if there are no groupings. */
  readonly #only: Group | undefined;
  /** The size of the strings and bytes that the groups hold. */
  #bytes = 0;

  /** @throws {RowWorkError} for an unknown time zone. */
  constructor(spec: TotalsSpec, where?: Condition) {
    const { groupBy, max, min, sum } = spec;
    this.spec = spec;
    this.where = where;
    this.needsKeys = groupBy.some(({ of }) => typeof of === 'number');
    this.needsValues =
      where !== undefined ||
      sum.length + min.length + max.length > 0 ||
      groupBy.some(({ of }) => typeof of === 'string');
    this.#matches = where && valueMatcherOf(where);
    this.#sum = sum.map(namesOf);
    this.#min = min.map(namesOf);
    this.#max = max.map(namesOf);
    this.#groupBy = groupBy.map(readerOf);
    this.#only = groupBy.length === 0 ? this.#groupOf([]) : undefined;
  }

  /** Whether the number of entries is all that is needed, so that `addCount` serves. */
  get isCount(): boolean {
    return !this.needsKeys && !this.needsValues;
  }

  /** The entries in all groups. */
  get count(): number {
    let entries = 0;
    for (const group of this.#groups.values()) entries += group.count;
    return entries;
  }

  /** Adds an entry by its stored key and value, if it meets the condition. Keeps neither. @throws {RowWorkError} at a limit. */
  add(key: Uint8Array, stored: Uint8Array): void {
    this.addDecoded(key, this.needsValues ? decodedContent(stored, contentStartOf(stored)) : undefined);
  }

  /** As `add`, for a value that is decoded already. */
  addDecoded(key: Uint8Array, value: unknown): void {
    if (this.#matches?.(value) === false) return;
    const group = this.#only ?? this.#groupOf(this.#groupBy.map((read) => read(key, value)));
    group.count += 1;
    for (let at = 0; at < this.#sum.length; at += 1) {
      const term = valueAt(value, this.#sum[at] as FieldPath);
      if (typeof term === 'number') group.sum[at]?.add(term);
      else if (typeof term === 'bigint' && fitsTuple(term)) group.sum[at]?.addBigint(term);
    }
    for (let at = 0; at < this.#min.length; at += 1)
      this.#keepExtreme(group.min, at, fieldOf(valueAt(value, this.#min[at] as FieldPath)), -1);
    for (let at = 0; at < this.#max.length; at += 1)
      this.#keepExtreme(group.max, at, fieldOf(valueAt(value, this.#max[at] as FieldPath)), 1);
  }

  /** Adds entries of which neither the keys nor the values are needed. */
  addCount(entries: number): void {
    if (this.#only === undefined || this.needsValues) throw new Error('these totals need the entries themselves');
    this.#only.count += entries;
  }

  /** What `merge` takes. */
  encode(): Uint8Array {
    const states = [...this.#groups.values()].map(({ count, group, max, min, sum }) => ({
      group: group.map(fieldAsJson),
      count,
      sum: sum.map((one) => one.state()),
      min: min.map(fieldAsJson),
      max: max.map(fieldAsJson),
    }));
    return encodedJson('aggregate', states, maxEncodedBytes);
  }

  /** Adds the totals of other entries, which have the same specification. @throws {RowWorkError} at a limit, and for other bytes. */
  merge(encoded: Uint8Array): void {
    const stateRule = record<GroupState>({
      group: oneForEach(this.#groupBy, fieldRule),
      count,
      sum: oneForEach(this.#sum, sumRule),
      min: oneForEach(this.#min, fieldRule),
      max: oneForEach(this.#max, fieldRule),
    });
    for (const state of decodedJson('aggregate', encoded, maxEncodedBytes, list(rowWorkLimits.groups, stateRule))) {
      const group = this.#groupOf(state.group);
      group.count += state.count;
      for (const [at, sum] of state.sum.entries()) group.sum[at]?.merge(sum);
      for (const [at, field] of state.min.entries()) this.#keepExtreme(group.min, at, field, -1);
      for (const [at, field] of state.max.entries()) this.#keepExtreme(group.max, at, field, 1);
    }
  }

  /** In the order of an index on the groupings. Without groupings there is exactly one, also of no entries. */
  groups(): GroupTotals[] {
    return [...this.#groups]
      .sort(([left], [right]) => (left < right ? -1 : 1))
      .map(([, group]) => ({ ...group, sum: group.sum.map((one) => one.total()) }));
  }

  #groupOf(fields: readonly RowField[]): Group {
    let name = '';
    for (const field of fields) name += fieldText(field, plainField);
    const known = this.#groups.get(name);
    if (known !== undefined) return known;
    if (this.#groups.size >= rowWorkLimits.groups)
      throw new RowWorkError(`groupBy: more than ${rowWorkLimits.groups} groups; narrow the range or the condition`);
    for (const field of fields) this.#hold(sizeOf(field));
    const sum = this.#sum.map(() => new ExactSum());
    const group = { group: fields, count: 0, sum, min: this.#min.map(() => null), max: this.#max.map(() => null) };
    this.#groups.set(name, group);
    return group;
  }

  #keepExtreme(extremes: RowField[], at: number, field: RowField, direction: 1 | -1): void {
    const kept = extremes[at] as RowField;
    if (field === null || (kept !== null && compareFields(field, kept) * direction <= 0)) return;
    extremes[at] = field;
    this.#hold(sizeOf(field) - sizeOf(kept));
  }

  #hold(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes <= rowWorkLimits.totalsBytes) return;
    throw new RowWorkError(
      `aggregate: the fields of groupBy, min and max take more than ${rowWorkLimits.totalsBytes} bytes`,
    );
  }
}

function readerOf(grouping: Grouping): GroupReader {
  const { of } = grouping;
  const names = typeof of === 'string' ? namesOf(of) : [];
  const read = (key: Uint8Array, value: unknown) =>
    typeof of === 'string' ? valueAt(value, names) : tuplePartsFrom(key, ownKeyStartOf(key))?.[of];
  if (grouping.by === 'value') return (key, value) => fieldOf(read(key, value));
  const calendar = new Calendar(grouping.timeZone);
  const length = grouping.by === 'day' ? 'YYYY-MM-DD'.length : 'YYYY-MM'.length;
  return (key, value) => calendar.dayOf(read(key, value))?.slice(0, length) ?? null;
}

/** The collection's name ends with the first byte ff behind the reserved ones. */
function ownKeyStartOf(key: Uint8Array): number {
  return key.indexOf(0xff, reservedStart.length) + 1;
}

/** Null for what an index cannot hold. An index has one zero. */
function fieldOf(found: unknown): RowField {
  if (found === 0) return 0;
  return isIndexPart(found) ? found : null;
}

function sizeOf(field: RowField): number {
  return typeof field === 'string' || types.isUint8Array(field) ? Buffer.byteLength(field) : 0;
}

function oneForEach<Item>({ length }: readonly unknown[], item: RecordRule<Item>): RecordRule<readonly Item[]> {
  return also(list(length, item), (items) => items.length === length);
}
