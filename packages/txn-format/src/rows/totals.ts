// The totals of some entries. Partial totals travel as a JSON list of `GroupState`.
import { types } from 'node:util';
import { reservedStart } from '@flotilla/region';
import { contentStartOf } from '../entry-value.ts';
import { also, count, list, type RecordRule, record } from '../record-rules.ts';
import { shownTransactionalKey } from '../shown-key.ts';
import { tuplePartsFrom } from '../tuple-part.ts';
import { comparedContent } from '../values/content.ts';
import { isComparable, kindOf } from '../values/kind.ts';
import { compareValues, identityOf } from '../values/order.ts';
import { Calendar } from './calendar.ts';
import type { Condition } from './condition.ts';
import { ExactSum, type SumState, sumRule } from './exact-sum.ts';
import { type FieldReaders, valueMatcherOf, valueReaders } from './matcher.ts';
import {
  decodedJson,
  encodedJson,
  type Field,
  fieldAsJson,
  fieldRule,
  RowWorkError,
  rowWorkLimits,
} from './row-work.ts';
import type { Grouping, TotalsSpec } from './totals-spec.ts';

/** The totals of one group, in the order of the specification's lists. Null stands for what no entry has. */
export interface GroupTotals<Sum = number | bigint> {
  readonly group: readonly Field[];
  readonly count: number;
  readonly sum: readonly Sum[];
  readonly min: readonly Field[];
  readonly max: readonly Field[];
}

type GroupState = GroupTotals<SumState>;

interface Group extends GroupTotals<ExactSum> {
  readonly group: Field[];
  count: number;
  readonly min: Field[];
  readonly max: Field[];
}

/** Takes a row, with the stored key of its entry. */
type RowCall<Row, Result> = (key: Uint8Array, row: Row) => Result;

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
  readonly #addValue: RowCall<unknown, void>;
  /** By the identities of their fields. */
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
    this.#only = groupBy.length === 0 ? this.#groupOf([]) : undefined;
    this.#addValue = this.adderOf(valueReaders);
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

  /** Adds an entry by its stored key and value, if it meets the condition. Keeps neither. @throws {RowWorkError} at a limit, and for a term that is no number. */
  add(key: Uint8Array, stored: Uint8Array): void {
    this.addDecoded(key, this.needsValues ? comparedContent(stored, contentStartOf(stored)) : undefined);
  }

  /** As `add`, for a value that is decoded already. */
  addDecoded(key: Uint8Array, value: unknown): void {
    if (this.#matches?.(value) !== false) this.#addValue(key, value);
  }

  /** Makes the function that adds a row which has met the condition. It throws as `add` does. */
  adderOf<Row>(readerOf: FieldReaders<Row>): RowCall<Row, void> {
    const { groupBy, max, min, sum } = this.spec;
    const groupReaders = groupBy.map((grouping) => groupReaderOf(grouping, readerOf));
    const takerOf = (path: string, take: (group: Group, field: unknown, key: Uint8Array) => void) => {
      const read = readerOf(path);
      return (group: Group, key: Uint8Array, row: Row): void => {
        const found = read(row);
        if (Array.isArray(found)) for (const element of found) take(group, element, key);
        else take(group, found, key);
      };
    };
    const takers = [
      ...sum.map((path, at) =>
        takerOf(path, (group, term, key) => addTerm(group.sum[at] as ExactSum, term, path, key)),
      ),
      ...min.map((path, at) => takerOf(path, (group, field) => this.#keepExtreme(group.min, at, fieldOf(field), -1))),
      ...max.map((path, at) => takerOf(path, (group, field) => this.#keepExtreme(group.max, at, fieldOf(field), 1))),
    ];
    return (key, row) => {
      const group = this.#only ?? this.#groupOf(groupReaders.map((read) => read(key, row)));
      group.count += 1;
      for (const take of takers) take(group, key, row);
    };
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
      group: oneForEach(this.spec.groupBy, fieldRule),
      count,
      sum: oneForEach(this.spec.sum, sumRule),
      min: oneForEach(this.spec.min, fieldRule),
      max: oneForEach(this.spec.max, fieldRule),
    });
    for (const state of decodedJson('aggregate', encoded, maxEncodedBytes, list(rowWorkLimits.groups, stateRule))) {
      const group = this.#groupOf(state.group);
      group.count += state.count;
      for (const [at, sum] of state.sum.entries()) group.sum[at]?.merge(sum);
      for (const [at, field] of state.min.entries()) this.#keepExtreme(group.min, at, field, -1);
      for (const [at, field] of state.max.entries()) this.#keepExtreme(group.max, at, field, 1);
    }
  }

  /** In the order of their fields. Without groupings there is exactly one, also of no entries. */
  groups(): GroupTotals[] {
    return [...this.#groups.values()]
      .sort((left, right) =>
        left.group.reduce<number>((order, field, at) => order || compareValues(field, right.group[at]), 0),
      )
      .map((group) => ({ ...group, sum: group.sum.map((one) => one.total()) }));
  }

  #groupOf(fields: readonly Field[]): Group {
    let name = '';
    for (const field of fields) {
      const identity = identityOf(field);
      name = fields.length === 1 ? identity : `${name}${identity.length} ${identity}`;
    }
    const known = this.#groups.get(name);
    if (known !== undefined) {
      for (let at = 0; at < fields.length; at += 1)
        if (standsFor(fields[at] as Field, known.group[at] as Field)) known.group[at] = fields[at] as Field;
      return known;
    }
    if (this.#groups.size >= rowWorkLimits.groups)
      throw new RowWorkError(`groupBy: more than ${rowWorkLimits.groups} groups; narrow the range or the condition`);
    for (const field of fields) this.#hold(sizeOf(field));
    const sum = this.spec.sum.map(() => new ExactSum());
    const group = {
      group: [...fields],
      count: 0,
      sum,
      min: this.spec.min.map(() => null),
      max: this.spec.max.map(() => null),
    };
    this.#groups.set(name, group);
    return group;
  }

  #keepExtreme(extremes: Field[], at: number, field: Field, direction: 1 | -1): void {
    const kept = extremes[at] as Field;
    if (field === null) return;
    const order = kept === null ? 1 : compareValues(field, kept) * direction;
    if (order < 0 || (order === 0 && !standsFor(field, kept))) return;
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

/** Null counts as a missing field, as in SQL. */
function addTerm(sum: ExactSum, term: unknown, path: string, key: Uint8Array): void {
  if (kindOf(term) === 'number') {
    if (typeof term === 'bigint') sum.addBigint(term);
    else sum.add(term as number);
  } else if (term !== undefined && term !== null) {
    const field = path === '' ? 'the value' : `the field ${JSON.stringify(path)}`;
    const advice = 'store a number, or leave such entries out with a condition such as gte(-Infinity)';
    throw new RowWorkError(`sum: ${field} of ${shownTransactionalKey(key)} is ${describedTerm(term)}; ${advice}`);
  }
}

/** Says nothing of the content, since errors are logged. */
function describedTerm(term: unknown): string {
  if (typeof term === 'number') return 'NaN';
  if (typeof term === 'bigint') return 'a bigint of more than 255 bytes';
  return `${typeof term === 'object' ? 'an' : 'a'} ${typeof term}, and no number`;
}

/** Of equal fields, such as 5 and 5n, always the same one is given, so that the order of the entries does not show. */
function standsFor(field: Field, equal: Field): boolean {
  if (typeof field !== 'object' || field === null) return typeof field === 'number' && typeof equal === 'bigint';
  if (types.isUint8Array(field) || types.isDate(equal)) return false;
  return types.isDate(field) || fieldAsJson(field).join() < fieldAsJson(equal).join();
}

function groupReaderOf<Row>(grouping: Grouping, readerOf: FieldReaders<Row>): RowCall<Row, Field> {
  const { of } = grouping;
  const readField = typeof of === 'string' ? readerOf(of) : undefined;
  const read: RowCall<Row, unknown> = (key, row) =>
    readField === undefined ? tuplePartsFrom(key, ownKeyStartOf(key))?.[of as number] : readField(row);
  if (grouping.by === 'value') return (key, row) => fieldOf(read(key, row));
  const calendar = new Calendar(grouping.timeZone);
  const length = grouping.by === 'day' ? 'YYYY-MM-DD'.length : 'YYYY-MM'.length;
  return (key, row) => calendar.dayOf(read(key, row))?.slice(0, length) ?? null;
}

/** The collection's name ends with the first byte ff behind the reserved ones. */
function ownKeyStartOf(key: Uint8Array): number {
  return key.indexOf(0xff, reservedStart.length) + 1;
}

/** Null for what has no kind. There is one zero. */
function fieldOf(found: unknown): Field {
  if (found === 0) return 0;
  return isComparable(found) ? found : null;
}

function sizeOf(field: Field): number {
  return typeof field === 'string' || types.isUint8Array(field) ? Buffer.byteLength(field) : 0;
}

function oneForEach<Item>({ length }: readonly unknown[], item: RecordRule<Item>): RecordRule<readonly Item[]> {
  return also(list(length, item), (items) => items.length === length);
}
