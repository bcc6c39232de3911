// Elements have no names. This finds them again in a schema's output, which may be sorted or filtered, and finds the stored text of their numbers.

import { inspect } from 'node:util';
import { isPlainObject } from '@flotilla/runtime';
import { withTemporalTexts } from '../temporal-parts.ts';

/**
 * For each element of `after`, the position of its origin in `before`; `undefined` for a new element, and for one that is in doubt.
 *
 * An origin has the same fields, among those that both lists have. Failing that it has the same fields apart from objects, or the same texts, since names and ids are mostly texts.
 * Elements that look alike are paired in their order, unless some of them are gone.
 */
export function originsOf(before: readonly unknown[], after: readonly unknown[]): (number | undefined)[] {
  const names = [...namesIn(before)];
  const later = namesIn(after);
  const shared = names.filter((name) => later.has(name));
  const origins = new Array<number | undefined>(after.length).fill(undefined);
  for (const counts of [() => true, isFlat, isText]) {
    const onlyTexts = counts === isText;
    const taken = new Set(origins);
    const groups = new Map<string, { readonly from: number[]; readonly to: number[] }>();
    const groupOf = (element: unknown) => {
      const fields = isPlainObject(element) ? shared.map((name) => element[name]) : [element];
      const look = lookOf(fields.map((field) => counts(field) && field));
      return groups.getOrInsertComputed(look, () => ({ from: [], to: [] }));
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

function isFlat(field: unknown): boolean {
  return typeof field !== 'object';
}

function isText(field: unknown): boolean {
  return typeof field === 'string';
}

function namesIn(elements: readonly unknown[]): Set<string> {
  return new Set(elements.flatMap((element) => (isPlainObject(element) ? Object.keys(element) : [])));
}

function lookOf(fields: readonly unknown[]): string {
  if (fields.every(isFlat))
    return fields.map((field) => (typeof field === 'string' ? JSON.stringify(field) : String(field))).join();
  return inspect(withTemporalTexts(fields), {
    depth: null,
    maxArrayLength: null,
    maxStringLength: null,
    sorted: true,
    compact: true,
  });
}
