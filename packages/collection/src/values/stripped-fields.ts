// Most schemas strip the fields that they do not know. In a stored entry such fields are those of another release. So a field that the schema
// strips from a new value stays if the stored entry has it with that value, and the schema strips it there too. Positions do not count.
//
// Invariant: a field that the schema has not checked is stored only where the new value has it, and with a value that the entry has already.

import { inspect } from 'node:util';
import { isPlainObject } from '@flotilla/runtime';
import { invalid, shown } from '../call-options.ts';
import { withTemporalTexts } from '../temporal-parts.ts';
import { pathOf } from './value-flaw.ts';
import { copyOf, differenceOf, elementsOf, isRecord, type Path, placeOf, withElements } from './value-parts.ts';
import { andThen, stepsOf, trySchema, type ValueSchema } from './value-schema.ts';

/** A field that a value has, and the schema's output for it lacks. */
interface StrippedField {
  readonly path: Path;
  readonly value: unknown;
  /** The path of the array around the field, if the schema has sorted or filtered that. Then the output has no place for the field. */
  readonly reordered?: Path;
}

/** Whether `output` lacks a field of `given`. */
export function stripsFields(given: unknown, output: unknown): boolean {
  return strippedFields(given, output).length > 0;
}

/**
 * `output` with the fields that stay, or `output` itself if none does. Only an asynchronous schema returns a promise.
 *
 * @throws {TransactionError} with code `invalidArgument` if such a field lies in an array that the schema has sorted or filtered.
 */
export function withStoredFields(schema: ValueSchema, stored: unknown, given: unknown, output: unknown): unknown {
  const storedFields = Map.groupBy(fieldsIn(stored), ({ path }) => placeOf(path));
  const candidates = strippedFields(given, output).filter(({ path }) => storedFields.has(placeOf(path)));
  if (candidates.length === 0) return output;
  return andThen(trySchema(schema, copyOf(stored)), (result) => {
    // Of an entry that it refuses, such as one that awaits a migration, the schema keeps no field.
    const there = result.issues === undefined ? strippedFields(stored, result.value) : fieldsIn(stored);
    const places = new Set(candidates.map(({ path }) => placeOf(path)));
    const byLook = Map.groupBy(
      there.filter(({ path }) => places.has(placeOf(path))),
      lookOf,
    );
    const kept = new Map<string, unknown>();
    for (const field of candidates) {
      const same = byLook.get(lookOf(field))?.find(({ value }) => differenceOf(value, field.value) === undefined);
      if (same === undefined) continue;
      if (field.reordered !== undefined) {
        const cause = `the schema sorts or filters this array, whose elements have the stored field ${shown(field.path.at(-1))} that it strips`;
        const advice = 'sort and filter before the write, or add the field to the schema';
        throw invalid(`value${pathOf(field.reordered)}: ${cause}; ${advice}`);
      }
      kept.set(pathOf(field.path), same.value);
    }
    const holders = new Set(
      candidates.flatMap(({ path }) => (kept.has(pathOf(path)) ? path.map((_, at) => pathOf(path.slice(0, at))) : [])),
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
  });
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

function strippedFields(given: unknown, output: unknown): StrippedField[] {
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
      if (keepsPositions(wanted, made)) {
        for (const [at, element] of wanted.entries()) visit(element, made[at], [...path, at]);
      } else {
        const places = new Set(fieldsIn(made, path).map((field) => placeOf(field.path)));
        for (const field of fieldsIn(wanted, path))
          if (!places.has(placeOf(field.path))) found.push({ ...field, reordered: path });
      }
    }
    outer.delete(after);
  };
  visit(given, output, []);
  return found;
}

/** False if the output has another length, or has a part that it has taken from one element in another. */
function keepsPositions(given: readonly unknown[], output: readonly unknown[]): boolean {
  if (given.length !== output.length) return false;
  const [taken, put] = [new Set<string>(), new Set<string>()];
  const outer = new Set<unknown>();
  const note = (before: unknown, after: unknown, path: Path): void => {
    if (before === after || outer.has(after)) return;
    outer.add(after);
    const [wanted, made] = [elementsOf(before), elementsOf(after, before)];
    if (isRecord(before) && isPlainObject(after)) {
      for (const name of Object.keys({ ...before, ...after })) note(before[name], after[name], [...path, name]);
    } else if (wanted !== undefined && made !== undefined) {
      for (let at = 0; at < Math.max(wanted.length, made.length); at += 1) note(wanted[at], made[at], [...path, at]);
    } else if (differenceOf(before, after) !== undefined) {
      if (before !== undefined) taken.add(lookOf({ path, value: before }));
      if (after !== undefined) put.add(lookOf({ path, value: after }));
    }
    outer.delete(after);
  };
  for (const [at, element] of given.entries()) note(element, output[at], []);
  return taken.isDisjointFrom(put);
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
