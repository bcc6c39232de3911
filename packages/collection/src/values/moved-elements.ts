// A stripped field goes back to the position at which the new value has it. That is right for an element from which the schema has only
// stripped fields, and for all elements of an array that the schema takes one by one. The second is checked and not guessed: the schema has
// to return such an array in reverse when it gets it in reverse. One that sorts or numbers the elements does not.

import { isPlainObject } from '@flotilla/runtime';
import { copyOf, differenceOf, elementsOf, isRecord, type Path, partAt, withElements } from './value-parts.ts';
import { andThen, trySchema, type ValueSchema } from './value-schema.ts';

/** The outermost arrays of `given` whose changed elements the schema may have moved. Only an asynchronous schema returns a promise. */
export function movedArraysOf(schema: ValueSchema, given: unknown, output: unknown): Path[] | Promise<Path[]> {
  const changed: Path[] = [];
  const outer = new Set<unknown>();
  /** Copies of a part and of its output, with the changed arrays in reverse. Within an array there is no path. */
  const reversed = (before: unknown, after: unknown, path?: Path): readonly [unknown, unknown] => {
    if (outer.has(after) || isOnlyStripped(before, after)) return [before, after];
    outer.add(after);
    let pair: readonly [unknown, unknown] = [before, after];
    const [wanted, made] = [elementsOf(before), elementsOf(after, before)];
    if (isRecord(before) && isPlainObject(after)) {
      const [fields, results] = [{ ...before }, { ...after }];
      for (const name of Object.keys(results).filter((one) => Object.hasOwn(fields, one)))
        [fields[name], results[name]] = reversed(fields[name], results[name], path && [...path, name]);
      pair = [fields, results];
    } else if (wanted !== undefined && wanted.length === made?.length && made.some((one) => typeof one === 'object')) {
      if (path !== undefined) changed.push(path);
      const pairs = wanted.map((element, at) => reversed(element, made[at])).reverse();
      pair = [
        withElements(
          before,
          pairs.map(([one]) => one),
        ),
        withElements(
          after,
          pairs.map(([, one]) => one),
        ),
      ];
    }
    outer.delete(after);
    return pair;
  };
  const [input, expected] = reversed(given, output, []);
  if (changed.length === 0) return [];
  return andThen(trySchema(schema, copyOf(input)), (result) =>
    changed.filter((path) => {
      if (result.issues !== undefined) return true;
      const elementsIn = (value: unknown) => elementsOf(partAt(value, path), partAt(input, path));
      return differenceOf(elementsIn(expected), elementsIn(result.value)) !== undefined;
    }),
  );
}

/** Whether `after` is `before`, apart from fields that it lacks. */
export function isOnlyStripped(before: unknown, after: unknown, seen = new Map<unknown, unknown>()): boolean {
  if (typeof after !== 'object' || after === null) return differenceOf(before, after) === undefined;
  if (seen.has(after) && seen.get(after) === before) return true;
  seen.set(after, before);
  if (isRecord(before) && isPlainObject(after)) {
    return Object.entries(after).every(
      ([name, field]) => field === undefined || isOnlyStripped(before[name], field, seen),
    );
  }
  const [wanted, made] = [elementsOf(before), elementsOf(after, before)];
  if (wanted === undefined || made === undefined) return differenceOf(before, after) === undefined;
  return wanted.length === made.length && made.every((element, at) => isOnlyStripped(wanted[at], element, seen));
}
