// Most schemas strip the fields that they do not know. In a stored entry such fields are those of another release. So a field that the schema
// strips from a new value stays if the stored entry has it with that value, and the schema strips it there too. Positions do not count.
//
// Invariant: a field that the schema has not checked is stored only where the new value has it, and with a value that the entry has already.

import { inspect } from 'node:util';
import { isPlainObject } from '@flotilla/runtime';
import { invalid, shown } from '../call-options.ts';
import { withTemporalTexts } from '../temporal-parts.ts';
import { isOnlyStripped, movedArraysOf } from './moved-elements.ts';
import { pathOf } from './value-flaw.ts';
import { copyOf, differenceOf, elementsOf, isRecord, type Path, partAt, placeOf, withElements } from './value-parts.ts';
import { andThen, stepsOf, trySchema, type ValueSchema } from './value-schema.ts';

/** A field that a value has, and the schema's output for it lacks. */
interface StrippedField {
  readonly path: Path;
  readonly value: unknown;
  /** The path of the array around the field, if the schema may have moved the field's element. Then the output has no certain place for the field. */
  readonly reordered?: Path;
}

/** Whether `output` may lack a field of `given`, wherever the schema has put the elements of arrays. */
export function stripsFields(given: unknown, output: unknown): boolean {
  return given !== undefined && possibleFields(given, output).length > 0;
}

/**
 * `output` with the fields that stay, or `output` itself if none does. Only an asynchronous schema returns a promise.
 *
 * @throws {TransactionError} with code `invalidArgument` if such a field lies in an array that the schema has sorted, filtered or numbered.
 */
export function withStoredFields(schema: ValueSchema, stored: unknown, given: unknown, output: unknown): unknown {
  const possible = possibleFields(given, output);
  const places = new Set(possible.map(({ path }) => placeOf(path)));
  const finderOf = (fields: readonly StrippedField[]) => {
    const byLook = Map.groupBy(
      fields.filter(({ path }) => places.has(placeOf(path))),
      lookOf,
    );
    return (field: StrippedField) =>
      byLook.get(lookOf(field))?.find(({ value }) => differenceOf(value, field.value) === undefined);
  };
  const inStored = finderOf(fieldsIn(stored));
  if (!possible.some(inStored)) return output;
  return andThen(strippedThere(schema, stored, given), (there) =>
    andThen(strippedBy(schema, given, output), (candidates) => {
      const isStrippedThere = finderOf(there);
      const kept = new Map<string, unknown>();
      for (const field of candidates) {
        const same = isStrippedThere(field) && inStored(field);
        if (same === undefined) continue;
        if (field.reordered !== undefined) {
          const cause = `the schema sorts, filters or numbers this array, whose elements have the stored field ${shown(field.path.at(-1))} that it strips`;
          const advice = 'do that before the write, or add the field to the schema';
          throw invalid(`value${pathOf(field.reordered)}: ${cause}; ${advice}`);
        }
        kept.set(pathOf(field.path), same.value);
      }
      const holders = new Set(
        candidates.flatMap(({ path }) =>
          kept.has(pathOf(path)) ? path.map((_, at) => pathOf(path.slice(0, at))) : [],
        ),
      );
      const restored = (from: unknown, part: unknown, path: string): unknown => {
        if (!holders.has(path)) return part;
        const [before, after] = [elementsOf(from), elementsOf(part, from)];
        if (after !== undefined) {
          const elements = after.map((element, at) => restored(before?.[at], element, path + pathOf([at])));
          return withElements(part, elements);
        }
        const [fields, made] = [from, part] as [Record<string, unknown>, Record<string, unknown>];
        // The fields keep their order, so that a value which is written back unchanged has the same bytes.
        const entries = Object.keys({ ...fields, ...made }).flatMap((name) => {
          const inner = path + pathOf([name]);
          if (Object.hasOwn(made, name)) return [[name, restored(fields[name], made[name], inner)]];
          return kept.has(inner) ? [[name, kept.get(inner)]] : [];
        });
        return Object.fromEntries(entries);
      };
      return restored(given, output, '');
    }),
  );
}

/**
 * The fields that the schema strips from a stored entry. One that it refuses, as before a migration, gets the new value's parts in the place of
 * the refused ones. If that does not help, the schema keeps none of its fields.
 */
function strippedThere(
  schema: ValueSchema,
  stored: unknown,
  given: unknown,
): StrippedField[] | Promise<StrippedField[]> {
  return andThen(trySchema(schema, copyOf(stored)), (result) => {
    if (result.issues === undefined) return strippedBy(schema, stored, result.value);
    const mended = copyOf(stored);
    for (const path of result.issues.map(stepsOf).filter(({ length }) => length > 0)) {
      const holder = partAt(mended, path.slice(0, -1));
      const value = copyOf(partAt(given, path));
      if (isPlainObject(holder) || Array.isArray(holder))
        Object.defineProperty(holder, path.at(-1) as PropertyKey, {
          value,
          enumerable: true,
          writable: true,
          configurable: true,
        });
    }
    return andThen(trySchema(schema, copyOf(mended)), (again) =>
      again.issues === undefined ? strippedBy(schema, mended, again.value) : fieldsIn(stored),
    );
  });
}

function strippedBy(schema: ValueSchema, given: unknown, output: unknown): StrippedField[] | Promise<StrippedField[]> {
  return andThen(movedArraysOf(schema, given, output), (moved) => {
    const paths = new Set(moved.map(pathOf));
    return strippedFields(given, output, (path) => paths.has(pathOf(path)));
  });
}

/** The fields that are stripped if no element has moved, and those that are if any may have. */
function possibleFields(given: unknown, output: unknown): StrippedField[] {
  return [false, true].flatMap((isMoved) => strippedFields(given, output, () => isMoved));
}

/**
 * Refuses the result of an `update` that leaves out a stored field which the schema strips, at the top level. The callback's author could not
 * know the field, and so may not have meant to remove it.
 */
export async function checkNoneLeftOut(schema: ValueSchema, stored: unknown, given: unknown): Promise<void> {
  if (!isPlainObject(stored) || !isRecord(given)) return;
  let leftOut = Object.keys(stored).filter((name) => stored[name] !== undefined && !Object.hasOwn(given, name));
  if (leftOut.length === 0) return;
  let result = await trySchema(schema, copyOf(stored));
  if (result.issues !== undefined) {
    // The schema returns nothing for an entry that it refuses, so it gets the new value with these fields.
    const refused = new Set(result.issues.map((issue) => stepsOf(issue)[0]));
    leftOut = leftOut.filter((name) => !refused.has(name));
    const whole = { ...given, ...Object.fromEntries(leftOut.map((name) => [name, stored[name]])) };
    result = await trySchema(schema, copyOf(whole));
  }
  const output = result.issues === undefined ? result.value : undefined;
  const name = isPlainObject(output) ? leftOut.find((one) => !Object.hasOwn(output, one)) : undefined;
  if (name === undefined) return;
  const cause = 'the result of update leaves out this stored field, which the schema strips';
  throw invalid(
    `value${pathOf([name])}: ${cause}; keep it, as { ...old, count } does, or set it to undefined to remove it`,
  );
}

/** `isMoved` tells whether the changed elements of an array may lie elsewhere in the output. */
function strippedFields(given: unknown, output: unknown, isMoved: (array: Path) => boolean): StrippedField[] {
  const found: StrippedField[] = [];
  const outer = new Set<unknown>();
  const visit = (before: unknown, after: unknown, path: Path): void => {
    if (typeof before !== 'object' || before === after || outer.has(after)) return;
    outer.add(after);
    if (isRecord(before) && isPlainObject(after)) {
      for (const [name, value] of Object.entries(before)) {
        if (value === undefined) continue;
        if (!Object.hasOwn(after, name)) found.push({ path: [...path, name], value });
        else if (typeof value === 'object') visit(value, after[name], [...path, name]);
      }
    }
    const [wanted = [], made = []] = [elementsOf(before), elementsOf(after, before)];
    if (made.some((element) => typeof element === 'object')) {
      const hasSameLength = wanted.length === made.length;
      const keepsAll = hasSameLength && !isMoved(path);
      let places: Set<string> | undefined;
      for (const [at, element] of wanted.entries()) {
        if (keepsAll || (hasSameLength && isOnlyStripped(element, made[at]))) {
          visit(element, made[at], [...path, at]);
          continue;
        }
        places ??= new Set(fieldsIn(made, path).map((field) => placeOf(field.path)));
        for (const field of fieldsIn(element, [...path, at]))
          if (!places.has(placeOf(field.path))) found.push({ ...field, reordered: path });
      }
    }
    outer.delete(after);
  };
  visit(given, output, []);
  return found;
}

/** The fields of a value at all depths. */
function fieldsIn(value: unknown, path: Path = [], found: StrippedField[] = [], seen = new Set()): StrippedField[] {
  if (typeof value !== 'object' || seen.has(value)) return found;
  seen.add(value);
  for (const [at, element] of elementsOf(value)?.entries() ?? []) fieldsIn(element, [...path, at], found, seen);
  for (const [name, field] of isRecord(value) ? Object.entries(value) : []) {
    if (field !== undefined) found.push({ path: [...path, name], value: field });
    fieldsIn(field, [...path, name], found, seen);
  }
  return found;
}

/** Fields with equal values at one place have the same look, by which long arrays are compared in linear time. */
function lookOf({ path, value }: StrippedField): string {
  const whole = { depth: null, maxArrayLength: null, maxStringLength: null, sorted: true };
  const text = typeof value === 'object' ? inspect(withTemporalTexts(copyOf(value)), whole) : String(value);
  return `${placeOf(path)} ${typeof value} ${text}`;
}
