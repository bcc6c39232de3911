import { isDeepStrictEqual } from 'node:util';
import type { IndexModel, User } from '../index-models.ts';
import type { ConditionModel } from './conditions.ts';

/** A value of the collection `items`. No two writes have the same `id`. */
export interface Item extends User {
  readonly id: number;
  readonly padding?: string;
}

/** The collection `items` has indexes, and the two others have numbers. Calls get stuck on `aside`. */
export type CollectionName = 'items' | 'counters' | 'aside';

/** An entry's collection and key in one text, which sorts by the key within a collection. */
export type Place = `${CollectionName}/${string}`;

/** What a read of many items does with their values. */
export interface ValueWork {
  readonly condition?: ConditionModel | undefined;
  /** The answer is this total of the ids, or 0 without any. Ids are above 0, so it grows with each further entry, as a count does. */
  readonly total?: 'sum' | 'max' | undefined;
  /** The answer is that of one group of a `groupBy`. */
  readonly team?: number | undefined;
  /** The items sort by their teams in this direction, and then downwards by their ids, or else by their keys. */
  readonly sorted?: { readonly team: 'asc' | 'desc'; readonly byId: boolean } | undefined;
  /** The answer leaves out so many items. `answerOf` does not: it gives them too, before those of the answer. */
  readonly offset?: number | undefined;
}

/** What a read asks for. */
export type Query =
  | { readonly type: 'keys'; readonly places: readonly Place[] }
  | (ValueWork & {
      readonly type: 'range';
      readonly start: Place;
      readonly end: Place;
      readonly reverse?: boolean;
      readonly limit?: number;
    })
  | (ValueWork & {
      readonly type: 'index';
      readonly index: IndexModel;
      /** The rows that begin so, in the texts of the index's model. */
      readonly rowPrefix: string;
      readonly limit?: number;
    });

/** An entry, as far as a call has shown it. */
export interface Shown {
  readonly place: Place;
  readonly value?: Item | number | undefined;
  readonly version?: string | undefined;
}

/** The key of a place. */
export function keyOf(place: Place): string {
  return place.slice(place.indexOf('/') + 1);
}

/** The collection of a place. */
export function collectionOf(place: Place): CollectionName {
  return place.slice(0, place.indexOf('/')) as CollectionName;
}

/** The collections that a query reads. */
export function collectionsOf(query: Query): CollectionName[] {
  if (query.type === 'index') return ['items'];
  return query.type === 'keys' ? query.places.map(collectionOf) : [collectionOf(query.start)];
}

/** The answer to a query, where the database has these entries. */
export function answerOf<Entry extends Shown>(query: Query, entries: readonly Entry[]): Entry[] {
  if (query.type === 'keys') return query.places.flatMap((wanted) => entries.filter(({ place }) => place === wanted));
  const { condition, offset = 0, team } = query;
  const end = query.limit === undefined ? undefined : offset + query.limit;
  const isSelected = (item: Item) => condition?.holds(item) !== false && (team === undefined || item.team === team);
  const sorted = entries
    .filter(({ value }) => isSelected(value as Item))
    .sort((one, other) => compare(one.place, other.place));
  if (query.type === 'range') {
    const within = inOrder(
      query,
      sorted.filter(({ place }) => query.start <= place && place < query.end),
    );
    return (query.reverse ? within.reverse() : within).slice(0, end);
  }
  const rows = sorted
    .filter(({ place }) => collectionOf(place) === 'items')
    .flatMap((entry) => query.index.rowsOf(entry.value as Item).map((row) => ({ row, entry })))
    .filter(({ row }) => `${row} `.startsWith(query.rowPrefix))
    .sort((one, other) => compare(one.row, other.row));
  return inOrder(query, [...new Set(rows.map(({ entry }) => entry))]).slice(0, end);
}

/** An item without a team has the lowest one. */
function inOrder<Entry extends Shown>({ sorted }: ValueWork, entries: Entry[]): Entry[] {
  if (sorted === undefined) return entries;
  return entries.sort((one, other) => {
    const [left, right] = [one.value as Item, other.value as Item];
    const byTeam = ((left.team ?? -1) - (right.team ?? -1)) * (sorted.team === 'asc' ? 1 : -1);
    return byTeam || (sorted.byId ? right.id - left.id : compare(one.place, other.place));
  });
}

/** The number with which a count or a total answers, where `answerOf` gives these entries. */
export function numberOf(query: Query, entries: readonly Shown[]): number {
  if (query.type === 'keys' || query.total === undefined) return entries.length;
  const ids = entries.map(({ value }) => (value as Item).id);
  return query.total === 'max' ? Math.max(0, ...ids) : ids.reduce((sum, id) => sum + id, 0);
}

/** A query in words. */
export function describeQuery(query: Query): string {
  if (query.type === 'keys') return query.places.join(', ');
  const { condition, offset, sorted, team, total } = query;
  const details = [
    condition && `, where ${condition.name}`,
    team !== undefined && `, in the group of team ${team}`,
    total && `, for the ${total} of the ids`,
    sorted && `, by team ${sorted.team}${sorted.byId ? ' and id desc' : ''}`,
    offset && `, from ${offset} on`,
    query.limit !== undefined && `, up to ${query.limit}`,
  ]
    .filter(Boolean)
    .join('');
  if (query.type === 'index') return `the rows "${query.rowPrefix}…" of index ${query.index.name}${details}`;
  return `${query.start} to ${query.end}${query.reverse ? ' in reverse' : ''}${details}`;
}

/** An answer in words. */
export function describeAnswer(answer: readonly Shown[] | number): string {
  if (typeof answer === 'number') return `the number ${answer}`;
  const textOf = ({ place, value }: Shown) =>
    value === undefined ? place : `${place} = ${typeof value === 'number' ? value : `#${value.id}`}`;
  return `[${answer.map(textOf).join(', ')}]`;
}

/** Whether two values are the same. A patch leaves fields in the order that they had. */
export function isSameValue(one: Shown['value'], other: Shown['value']): boolean {
  if (typeof one !== 'object' || typeof other !== 'object') return one === other;
  return one.id === other.id && isDeepStrictEqual(one, other);
}

function compare(one: string, other: string): number {
  return Number(one > other) - Number(one < other);
}
