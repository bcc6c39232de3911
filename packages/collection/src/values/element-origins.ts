// Elements have no names, and a function may move, add, drop or rebuild them. What an element inherits from the stored value depends on
// which stored element it stands for.

import { inspect } from 'node:util';
import { isPlainObject } from '@flotilla/runtime/internal';

/**
 * For each element of `after`, the position of its origin in `before`; `undefined` for a new element, and for one that is in doubt.
 *
 * An origin has the same fields, among those that both lists have. Failing that it has the same texts, since names and ids are mostly texts.
 * Elements that look alike are paired in their order, unless some of them are gone.
 */
export function originsOf(before: readonly unknown[], after: readonly unknown[]): (number | undefined)[] {
  const names = [...namesIn(before)];
  const later = namesIn(after);
  const shared = names.filter((name) => later.has(name));
  const origins = new Array<number | undefined>(after.length).fill(undefined);
  for (const onlyTexts of [false, true]) {
    const taken = new Set(origins);
    const groups = new Map<string, { readonly from: number[]; readonly to: number[] }>();
    const groupOf = (element: unknown) => {
      const fields = isPlainObject(element) ? shared.map((name) => element[name]) : [element];
      const look = lookOf(onlyTexts ? fields.map((field) => typeof field === 'string' && field) : fields);
      const group = groups.get(look) ?? { from: [], to: [] };
      groups.set(look, group);
      return group;
    };
    for (const [at, element] of before.entries()) if (!taken.has(at)) groupOf(element).from.push(at);
    for (const [at, element] of after.entries()) if (origins[at] === undefined) groupOf(element).to.push(at);
    for (const { from, to } of groups.values()) {
      if (from.length > to.length) continue;
      // Among more elements than before, those that have changed are known only by their positions.
      const stayers = onlyTexts && from.length < to.length ? new Set(to) : undefined;
      for (const [place, origin] of from.entries()) {
        if (stayers === undefined) origins[to[place] as number] = origin;
        else if (stayers.has(origin)) origins[origin] = origin;
      }
    }
  }
  return origins;
}

function namesIn(elements: readonly unknown[]): Set<string> {
  return new Set(elements.flatMap((element) => (isPlainObject(element) ? Object.keys(element) : [])));
}

function lookOf(fields: readonly unknown[]): string {
  const isFlat = fields.every((field) => typeof field !== 'object');
  if (isFlat) return fields.map((field) => (typeof field === 'string' ? JSON.stringify(field) : String(field))).join();
  return inspect(fields, { depth: null, maxArrayLength: null, maxStringLength: null, sorted: true, compact: true });
}
