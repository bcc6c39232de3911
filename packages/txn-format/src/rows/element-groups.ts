// The groups of an entry in which a path of `groupBy` meets an array.
//
// The entry is in a group for each element. A _choice_ takes one element of each array that the groupings meet, and so names one group.
// Paths that lead through the same array see the same element: with `lines.sku`, the sum of `lines.cents` is that of the product's lines.
//
// Invariant: a group gets each field of the entry at most once, however many choices lead to that group.

import { RowWorkError } from '../row-work-error.ts';
import { fieldAt, isList, isPosition, namesOf, pathOf, propertyOf } from '../values/path.ts';
import { rowWorkLimits } from './row-work.ts';

/** A path as its names, and for each number of names the path that leads so far. */
interface Way {
  readonly names: readonly string[];
  readonly paths: readonly string[];
}

/** The chosen element of each array, by the array's path. */
type Choice = Map<string, { readonly position: number; readonly element: unknown }>;

/** How far a path leads under a choice. */
interface Reached {
  readonly found: unknown;
  /** If `found` is an array of which no element is chosen, the number of names that lead to it. */
  readonly openAt: number | undefined;
  /** The positions of the chosen elements on the way, which tell this field from the others of the path. */
  readonly place: string;
}

/** The totals that get an entry. */
export interface GroupReceiver {
  /** The slot of the group whose groupings have found these values. */
  slotOf(found: readonly unknown[]): number;
  /** Counts the entry for a group. */
  count(slot: number): void;
  /** Adds a field to the total at this position. */
  take(at: number, slot: number, field: unknown): void;
}

/** Divides entries among the groups of their elements. */
export class ElementGroups {
  readonly #groupings: readonly (Way | undefined)[];
  readonly #totals: readonly Way[];

  /** A grouping by a part of the key has no path. */
  constructor(groupings: readonly (string | undefined)[], totals: readonly string[]) {
    this.#groupings = groupings.map((path) => (path === undefined ? undefined : wayOf(path)));
    this.#totals = totals.map(wayOf);
  }

  /** `found` has what the groupings without a path have found, and is overwritten. @throws {RowWorkError} for too many choices. */
  add(value: unknown, found: unknown[], receiver: GroupReceiver): void {
    const choice: Choice = new Map();
    const given = new Set<number | string>();
    const isNew = (name: number | string): boolean => given.size < given.add(name).size;
    let choices = 0;
    const give = (): void => {
      choices += 1;
      if (choices > rowWorkLimits.groupedElements)
        throw new RowWorkError(
          `groupBy: the arrays of one entry have over ${rowWorkLimits.groupedElements} elements, or combinations of elements`,
        );
      const slot = receiver.slotOf(found);
      if (isNew(slot)) receiver.count(slot);
      for (const [at, way] of this.#totals.entries()) {
        const { found: field, openAt, place } = follow(value, way, choice);
        if (!isNew(`${slot} ${at}${place}`)) continue;
        const fields = openAt === undefined ? [field] : (fieldAt(field, way.names.slice(openAt)) as unknown[]);
        for (const one of fields) receiver.take(at, slot, one);
      }
    };
    const choose = (from: number): void => {
      for (let grouping = from; grouping < this.#groupings.length; grouping += 1) {
        const way = this.#groupings[grouping];
        if (way === undefined) continue;
        const reached = follow(value, way, choice);
        if (reached.openAt !== undefined) {
          chooseEach(grouping, way.paths[reached.openAt] as string, [...(reached.found as Iterable<unknown>)]);
          return;
        }
        found[grouping] = reached.found;
      }
      give();
    };
    const chooseEach = (grouping: number, path: string, elements: readonly unknown[]): void => {
      // An empty array leaves the entry in the group of the missing fields.
      for (let position = 0; position < Math.max(1, elements.length); position += 1) {
        choice.set(path, { position, element: elements[position] });
        choose(grouping);
      }
      choice.delete(path);
    };
    choose(0);
  }
}

function wayOf(path: string): Way {
  const names = namesOf(path);
  return { names, paths: Array.from({ length: names.length + 1 }, (_, at) => pathOf(names.slice(0, at))) };
}

/** Goes as `fieldAt` does, but into the chosen elements alone. It stops at an array of which none is chosen. */
function follow(value: unknown, { names, paths }: Way, choice: Choice): Reached {
  let [found, place] = [value, ''];
  for (let at = 0; ; at += 1) {
    const name = names[at];
    if (isList(found) && (name === undefined || !isPosition(name))) {
      const chosen = choice.get(paths[at] as string);
      if (chosen === undefined) return { found, openAt: at, place };
      // An array that lies directly in another is one element, and has no fields.
      found = name !== undefined && isList(chosen.element) ? undefined : chosen.element;
      place += ` ${chosen.position}`;
    }
    if (name === undefined) return { found, openAt: undefined, place };
    found = propertyOf(found, name);
  }
}
