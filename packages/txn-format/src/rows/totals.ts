// The totals of some entries, and their best rows. Partial totals travel as the JSON of `Columns`.
import { reservedStart } from '@flotilla/region';
import { runSteps, type Steps } from '@flotilla/runtime';
import { contentStartOf } from '../entry-value.ts';
import { count } from '../record-rules.ts';
import { RowWorkError } from '../row-work-error.ts';
import { shownTransactionalKey } from '../shown-key.ts';
import { tuplePartsFrom } from '../tuple-part.ts';
import { comparedContent } from '../values/content.ts';
import type { Field } from '../values/field.ts';
import { kindOf } from '../values/kind.ts';
import { compareValues } from '../values/order.ts';
import { hasParts } from '../values/path.ts';
import { BestRows, rowAsJson } from './best-rows.ts';
import { Calendar } from './calendar.ts';
import type { Condition } from './condition.ts';
import { ElementGroups } from './element-groups.ts';
import { cellOf, cellRule, fieldOf } from './field-column.ts';
import { ExtremeColumn, GroupSlots, SumColumn } from './group-columns.ts';
import { LeastItems } from './least-items.ts';
import { valueMatcherOf, valueReaders } from './matcher.ts';
import { asRowWorkError, decodedJson, itemsPerStep, jsonOfList, rowWorkLimits, withinSize } from './row-work.ts';
import type { Grouping, TotalsSpec } from './totals-spec.ts';

/** The totals of one group, in the order of the specification's lists. Null stands for what no entry has. */
export interface GroupTotals {
  readonly group: readonly Field[];
  readonly count: number;
  readonly sum: readonly (number | bigint)[];
  readonly min: readonly Field[];
  readonly max: readonly Field[];
}

/** A column by which groups are sorted. `at` is its position in the specification's list. */
export interface GroupOrder {
  readonly of: keyof GroupTotals;
  readonly at: number;
  readonly isDescending: boolean;
}

type ListName = Exclude<keyof GroupTotals, 'count'>;
type Cells = readonly unknown[];
/** Each column has a cell for each group. */
type Columns = Readonly<Record<ListName, readonly Cells[]>> & { readonly count: Cells; readonly best?: unknown };

/** Takes a row, with the stored key of its entry. */
type RowCall<Row, Result> = (key: Uint8Array, row: Row) => Result;

/** JSON may take six bytes for one of a field, and the sums come on top. */
const maxEncodedBytes = 8 * rowWorkLimits.totalsBytes;
/** A store answers once it holds so many cells or bytes, and leaves the rest to the next request. */
const full = { cells: 128 * 1024, bytes: 1024 * 1024 };

/**
 * Counts and adds up entries, in groups, and keeps the best of them. The result depends only on which entries were added, here or to totals
 * that were merged, and not on their order. After an error the totals are of no use.
 *
 * `add` takes a whole entry. A caller that has the fields of its entries, and has checked `where`, may feed `slotOf`,
 * `addCount`, `sums`, `mins`, `maxes` and `best` itself, unless a grouping meets an array.
 */
export class Totals {
  readonly spec: TotalsSpec;
  readonly where: Condition | undefined;
  /** Whether `add` looks at the values. */
  readonly needsValues: boolean;
  /** Whether `add` looks at the keys. */
  readonly needsKeys: boolean;
  readonly sums: readonly SumColumn[];
  readonly mins: readonly ExtremeColumn[];
  readonly maxes: readonly ExtremeColumn[];
  readonly best: BestRows | undefined;
  readonly #matches: ((value: unknown) => boolean) | undefined;
  readonly #addValue: RowCall<unknown, void>;
  readonly #groupFields: readonly ((found: unknown) => Field)[];
  /** Without groupings there is one group from the start. */
  readonly #slots: GroupSlots;
  readonly #counts: number[] = [];
  /** The size of the strings and bytes that the groups hold. */
  #bytes = 0;

  /** @throws {RowWorkError} for an unknown time zone. */
  constructor(spec: TotalsSpec, where?: Condition) {
    const { best, groupBy, max, min, sum } = spec;
    const hold = (bytes: number) => this.#hold(bytes);
    this.spec = spec;
    this.where = where;
    this.needsKeys = best !== undefined || groupBy.some(({ of }) => typeof of === 'number');
    this.needsValues =
      where !== undefined ||
      best !== undefined ||
      sum.length + min.length + max.length > 0 ||
      groupBy.some(({ of }) => typeof of === 'string');
    this.sums = sum.map(() => new SumColumn());
    this.mins = min.map(() => new ExtremeColumn('min', hold));
    this.maxes = max.map(() => new ExtremeColumn('max', hold));
    this.best = best && new BestRows(best);
    this.#matches = where && valueMatcherOf(where);
    this.#groupFields = groupBy.map(groupFieldMakerOf);
    this.#slots = new GroupSlots(groupBy.length, hold);
    if (groupBy.length === 0) this.slotOf([]);
    this.#addValue = this.#adder();
  }

  /** Whether the number of entries that meet the condition is all that is needed, so that `addCount` serves. */
  get isCount(): boolean {
    const { best, groupBy, max, min, sum } = this.spec;
    return best === undefined && groupBy.length + sum.length + min.length + max.length === 0;
  }

  /** The entries in all groups. */
  get count(): number {
    return this.#counts.reduce((sum, entries) => sum + entries, 0);
  }

  /** Whether a store should answer with what it has, so that no answer grows with its region. */
  get isFull(): boolean {
    const columns = 1 + this.#groupFields.length + this.sums.length + this.mins.length + this.maxes.length;
    const cells = columns * this.#counts.length + 4 * (this.best?.held.length ?? 0);
    return cells >= full.cells || this.#bytes + (this.best?.bytes ?? 0) >= full.bytes;
  }

  /** Adds an entry by its stored key and value, if it meets the condition. Keeps neither. @throws {RowWorkError} at a limit, and for a term that is no number. */
  add(key: Uint8Array, stored: Uint8Array): void {
    this.addDecoded(key, this.needsValues ? comparedContent(stored, contentStartOf(stored)) : undefined);
  }

  /** As `add`, for an entry that is known to meet the condition. */
  addMatch(key: Uint8Array, stored: Uint8Array): void {
    this.#addValue(key, comparedContent(stored, contentStartOf(stored)));
  }

  /** As `add`, for a value that is decoded already. */
  addDecoded(key: Uint8Array, value: unknown): void {
    if (this.#matches?.(value) !== false) this.#addValue(key, value);
  }

  /** Makes the function that adds an entry which has met the condition. */
  #adder(): RowCall<unknown, void> {
    const { groupBy, max, min, sum } = this.spec;
    const sources = groupBy.map(sourceReaderOf);
    const paths = [...sum, ...min, ...max];
    const readers = paths.map(valueReaders);
    const extremes = [...this.mins, ...this.maxes];
    const take = (at: number, slot: number, field: unknown, key: Uint8Array): void =>
      at < sum.length ? this.addTerm(at, slot, field, key) : extremes[at - sum.length]?.add(slot, fieldOf(field));
    const fields: Field[] = [];
    const slotOf = (found: readonly unknown[]): number => {
      for (let at = 0; at < found.length; at += 1) fields[at] = this.#groupFields[at]?.(found[at]) ?? null;
      return found.length === 0 ? 0 : this.slotOf(fields);
    };
    const count = (slot: number): void => this.addCount(1, slot);
    const elements = new ElementGroups(
      groupBy.map(({ of }) => (typeof of === 'string' ? of : undefined)),
      paths,
    );
    const addToBest = this.best?.adderOf(valueReaders);
    const found: unknown[] = [];
    return (key, value) => {
      addToBest?.(key, value);
      for (let at = 0; at < sources.length; at += 1) found[at] = sources[at]?.(key, value);
      if (found.some(Array.isArray))
        return elements.add(value, found, { slotOf, count, take: (at, slot, field) => take(at, slot, field, key) });
      const slot = slotOf(found);
      count(slot);
      for (let at = 0; at < readers.length; at += 1) {
        const field = readers[at]?.(value);
        if (Array.isArray(field)) for (const element of field) take(at, slot, element, key);
        else take(at, slot, field, key);
      }
    };
  }

  /** Finds or makes the group with these fields. Without groupings the only slot is 0. @throws {RowWorkError} at a limit. */
  slotOf(fields: readonly Field[]): number {
    const slot = this.#slots.slotOf(fields);
    if (slot < this.#counts.length) return slot;
    if (slot >= this.spec.maxGroups) {
      const advice = this.spec.maxGroups < rowWorkLimits.limitedGroups ? 'give a limit, or ' : '';
      throw new RowWorkError(
        `groupBy: more than ${this.spec.maxGroups} groups; ${advice}narrow the range or the condition`,
      );
    }
    this.#counts.push(0);
    for (const column of this.sums) column.addGroup();
    for (const column of this.mins) column.addGroup();
    for (const column of this.maxes) column.addGroup();
    return slot;
  }

  /** As `slotOf`, for totals with one grouping and an entry that has a number for that. */
  slotOfNumber(found: number): number {
    return this.#slots.knownSlotOf(found) ?? this.slotOf([fieldOf(found)]);
  }

  /** Counts entries of a group. */
  addCount(entries: number, slot = 0): void {
    this.#counts[slot] = (this.#counts[slot] as number) + entries;
  }

  /** What `merge` takes. */
  encode(): Uint8Array {
    return runSteps(this.encodeInSteps());
  }

  /** As `encode`. Nothing may be added meanwhile. */
  *encodeInSteps(): Steps<Uint8Array> {
    const fieldsOf = (extremes: readonly ExtremeColumn[]) => extremes.map(({ fields }) => fields);
    const sums = this.sums.map((column) => column.cells());
    const members = [
      `"group":${yield* jsonOfColumns(this.#slots.columns, cellOf)}`,
      `"count":${yield* jsonOfList(this.#counts, Number)}`,
      `"sum":${yield* jsonOfColumns(sums, (cell) => cell)}`,
      `"min":${yield* jsonOfColumns(fieldsOf(this.mins), cellOf)}`,
      `"max":${yield* jsonOfColumns(fieldsOf(this.maxes), cellOf)}`,
    ];
    if (this.best !== undefined) members.push(`"best":${yield* jsonOfList(this.best.held, rowAsJson)}`);
    return withinSize('aggregate', Buffer.from(`{${members.join()}}`), maxEncodedBytes);
  }

  /** Adds the totals of other entries, which have the same specification. @throws {RowWorkError} at a limit, and for other bytes. */
  merge(encoded: Uint8Array): void {
    runSteps(this.mergeInSteps(encoded));
  }

  /** As `merge`. Other entries and totals may be added meanwhile. */
  *mergeInSteps(encoded: Uint8Array): Steps<void> {
    try {
      yield* this.#merge(decodedJson('aggregate', encoded, maxEncodedBytes, (json) => json as Columns));
    } catch (cause) {
      throw asRowWorkError('aggregate', cause);
    }
  }

  /**
   * The first `limit` groups. They sort by `order`, and then by their fields. Without groupings there is exactly one,
   * also of no entries.
   */
  groups(order: readonly GroupOrder[] = [], limit: number = Number.POSITIVE_INFINITY): GroupTotals[] {
    return runSteps(this.groupsInSteps(order, limit));
  }

  /** As `groups`. Nothing may be added meanwhile. */
  *groupsInSteps(order: readonly GroupOrder[], limit: number = Number.POSITIVE_INFINITY): Steps<GroupTotals[]> {
    const sorts: { readonly fields: readonly Field[]; readonly sign: number }[] = [];
    for (const one of order) sorts.push({ fields: yield* this.#fieldsOf(one), sign: one.isDescending ? -1 : 1 });
    const first = new LeastItems<number>(limit, (left, right) => {
      for (const { fields, sign } of sorts) {
        const found = compareValues(fields[left], fields[right]);
        if (found !== 0) return sign * found;
      }
      return this.#slots.compare(left, right);
    });
    for (let slot = 0; slot < this.#counts.length; slot += 1) {
      if (slot % itemsPerStep === 0) yield;
      first.add(slot);
    }
    return (yield* first.sorted()).map((slot) => ({
      group: this.#slots.columns.map((fields) => fields[slot] as Field),
      count: this.#counts[slot] as number,
      sum: this.sums.map((column) => column.total(slot)),
      min: this.mins.map(({ fields }) => fields[slot] as Field),
      max: this.maxes.map(({ fields }) => fields[slot] as Field),
    }));
  }

  /** Adds one term to the sum at this position. Null counts as a missing field, as in SQL. @throws {RowWorkError} for any other that is no number. */
  addTerm(at: number, slot: number, term: unknown, key: Uint8Array): void {
    if (kindOf(term) === 'number') this.sums[at]?.add(slot, term as number | bigint);
    else if (term !== undefined && term !== null) {
      const path = this.spec.sum[at];
      const field = path === '' ? 'the value' : `the field ${JSON.stringify(path)}`;
      const advice = 'store a number, or leave such entries out with a condition such as gte(-Infinity)';
      throw new RowWorkError(`sum: ${field} of ${shownTransactionalKey(key)} is ${describedTerm(term)}; ${advice}`);
    }
  }

  *#fieldsOf({ at, of }: GroupOrder): Steps<readonly Field[]> {
    if (of === 'count') return this.#counts;
    if (of === 'group') return this.#slots.columns[at] as Field[];
    if (of !== 'sum') return ((of === 'min' ? this.mins : this.maxes)[at] as ExtremeColumn).fields;
    const sums = this.sums[at] as SumColumn;
    const totals: Field[] = [];
    for (let slot = 0; slot < this.#counts.length; slot += 1) {
      if (slot % itemsPerStep === 0) yield;
      const total = sums.total(slot);
      // Both infinities add up to NaN, which sorts as null.
      totals.push(Number.isNaN(total) ? null : total);
    }
    return totals;
  }

  /** A cell that is missing breaks its rule. */
  *#merge({ best, count: counts, group, max, min, sum }: Columns): Steps<void> {
    const fields: Field[] = [];
    const { maxes, mins, sums } = this;
    if (!Array.isArray(counts)) throw new Error('no column');
    for (let row = 0; row < counts.length; row += 1) {
      if (row % itemsPerStep === 0) yield;
      for (let at = 0; at < this.#groupFields.length; at += 1) fields[at] = cellRule(group[at]?.[row]);
      const slot = this.slotOf(fields);
      this.addCount(count(counts[row]), slot);
      for (let at = 0; at < sums.length; at += 1) sums[at]?.merge(slot, sum[at]?.[row]);
      for (let at = 0; at < mins.length; at += 1) mins[at]?.add(slot, cellRule(min[at]?.[row]));
      for (let at = 0; at < maxes.length; at += 1) maxes[at]?.add(slot, cellRule(max[at]?.[row]));
    }
    if (this.best === undefined) return;
    if (!Array.isArray(best) || best.length > this.best.ordering.keep) throw new Error('no rows');
    for (let row = 0; row < best.length; row += 1) {
      if (row % itemsPerStep === 0) yield;
      this.best.merge(best[row]);
    }
  }

  #hold(bytes: number): void {
    this.#bytes += bytes;
    const most = this.spec.maxGroups > rowWorkLimits.groups ? rowWorkLimits.sortedBytes : rowWorkLimits.totalsBytes;
    if (this.#bytes > most)
      throw new RowWorkError(`aggregate: the fields of groupBy, min and max take more than ${most} bytes`);
  }
}

function* jsonOfColumns<Cell>(columns: readonly (readonly Cell[])[], jsonOf: (cell: Cell) => unknown): Steps<string> {
  const lists: string[] = [];
  for (const cells of columns) lists.push(yield* jsonOfList(cells, jsonOf));
  return `[${lists.join()}]`;
}

/** Says nothing of the content, since errors are logged. */
function describedTerm(term: unknown): string {
  if (typeof term === 'number') return 'NaN';
  if (typeof term === 'bigint') return 'a bigint of more than 255 bytes';
  return `${typeof term === 'object' ? 'an' : 'a'} ${typeof term}, and no number`;
}

/**
 * Makes the function that returns the group of a decoded entry. That returns `undefined` for an entry that only `add` can judge:
 * one with several groups, or one that is refused if it meets the condition.
 *
 * @throws {RowWorkError} for an unknown time zone.
 */
export function groupReaderOf(grouping: Grouping): RowCall<unknown, Field | undefined> {
  const read = sourceReaderOf(grouping);
  const fieldOfFound = groupFieldMakerOf(grouping);
  return (key, value) => {
    const found = read(key, value);
    try {
      return hasParts(found) ? undefined : fieldOfFound(found);
    } catch (error) {
      if (error instanceof RowWorkError) return undefined;
      throw error;
    }
  };
}

function sourceReaderOf({ of }: Grouping): RowCall<unknown, unknown> {
  if (typeof of === 'number') return (key) => tuplePartsFrom(key, ownKeyStartOf(key))?.[of];
  const read = valueReaders(of);
  return (_key, value) => read(value);
}

function groupFieldMakerOf(grouping: Grouping): (found: unknown) => Field {
  const calendar = grouping.by === 'value' ? undefined : new Calendar(grouping.timeZone);
  const length = grouping.by === 'day' ? 'YYYY-MM-DD'.length : 'YYYY-MM'.length;
  return (found) => {
    if (hasParts(found)) {
      const field = grouping.of === '' ? 'the value' : `the field ${JSON.stringify(grouping.of)}`;
      throw new RowWorkError(
        `groupBy: ${field} of an entry is an object, or an array in an array; group by a field inside it`,
      );
    }
    return calendar === undefined ? fieldOf(found) : (calendar.dayOf(found)?.slice(0, length) ?? null);
  };
}

/** The collection's name ends with the first byte ff behind the reserved ones. */
function ownKeyStartOf(key: Uint8Array): number {
  return key.indexOf(0xff, reservedStart.length) + 1;
}
