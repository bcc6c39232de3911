// Most schemas strip the fields that they do not know. In a stored value such fields are those of another release, and a change keeps them.
//
// Invariant: a field that the schema has not checked is stored only with a value that the entry has in that field already.

import { isDeepStrictEqual } from 'node:util';
import { isPlainObject } from '@flotilla/runtime/internal';
import { invalid } from '../call-options.ts';
import { originsOf } from './element-origins.ts';
import { pathOf } from './value-flaw.ts';
import { copyOf, elementsOf, fieldOf, type Path, withElements } from './value-parts.ts';
import type { ValueSchema } from './value-schema.ts';

/**
 * The call that has changed a value, which decides what becomes of an unknown field that the result lacks. The function of `update` cannot
 * know the field, and so has not meant to drop it. A patch has named the field, and dropping fields is a job of `rewrite`.
 */
export type ChangeCall = 'update' | 'rewrite' | 'patch';

/** One part of a value as it is stored, as the change has left it, and as the schema has given it. */
interface Versions {
  readonly stored: unknown;
  readonly given: unknown;
  readonly output: unknown;
}

/** The values of the fields of a value by their places. A place is a path without the positions of elements. */
type Fields = Map<string, unknown[]>;

/** The schema's output with the stored fields that the schema does not know. @throws {TransactionError} with code `invalidArgument`. */
export async function withUnknownFields(schema: ValueSchema, call: ChangeCall, whole: Versions): Promise<unknown> {
  if (!lacksField(whole.stored, whole.output) && !lacksField(whole.given, whole.output)) return whole.output;
  const storedFields = fieldsIn(whole.stored);
  const known = call === 'patch' ? undefined : await knowledgeOf(schema, whole);
  const wasStored = (place: string, field: unknown) =>
    storedFields.get(place)?.some((one) => one === field || (typeof one === 'object' && isDeepStrictEqual(one, field)));
  const restoresOmitted = (place: string) => call === 'update' && known?.get(place) === 'never';

  const keptFields = (stored: unknown, given: Record<string, unknown>, output: object, path: Path) => {
    const fields = new Map<string, unknown>();
    // The stored order of the fields stays.
    for (const name of Object.keys({ ...(isPlainObject(stored) && stored), ...given, ...output })) {
      const inner = [...path, name];
      const [before, after, place] = [fieldOf(stored, name), fieldOf(given, name), placeOf(inner)];
      if (Object.hasOwn(output, name)) {
        fields.set(name, kept({ stored: before, given: after, output: fieldOf(output, name) }, inner));
      } else if (!Object.hasOwn(given, name)) {
        if (restoresOmitted(place)) fields.set(name, before);
      } else if (after !== undefined && known?.get(place) !== 'always') {
        if (isDeepStrictEqual(before, after) || wasStored(place, after)) fields.set(name, after);
        else if (before !== undefined) fields.set(name, before);
      }
    }
    return Object.fromEntries(fields);
  };

  /** Refuses an element that may be a new one, or the stored one without its unknown fields. */
  const checkNew = (stored: unknown, given: unknown, path: Path): void => {
    if (!isPlainObject(stored) || !isPlainObject(given)) return;
    const names = Object.keys(stored);
    const lost = names.find((name) => !Object.hasOwn(given, name) && restoresOmitted(placeOf([...path, name])));
    if (lost === undefined || !names.some((name) => typeof stored[name] === 'string' && stored[name] === given[name]))
      return;
    const cause = `update cannot tell whether this element is the stored one, which has the field ${JSON.stringify(lost)} that the schema lacks`;
    throw invalid(`value${pathOf(path)}: ${cause}; return { ...element } with your changes, or use patch or put`);
  };

  const kept = ({ given, output, stored }: Versions, path: Path): unknown => {
    if (isPlainObject(given) && isPlainObject(output)) return keptFields(stored, given, output, path);
    const [wanted, made] = [elementsOf(given), elementsOf(output, given)];
    if (wanted === undefined || !made?.some((element) => typeof element === 'object')) return output;
    const before = elementsOf(stored) ?? [];
    // A schema may sort or filter the elements, and it may change their texts.
    const sources = originsOf(wanted, made);
    const isUnmoved = made.length === wanted.length && sources.every((from, at) => (from ?? at) === at);
    const origins = call === 'patch' ? [...wanted.keys()] : originsOf(before, wanted);
    const taken = new Set(origins);
    const elements = made.map((element, at) => {
      const from = (isUnmoved ? at : sources[at]) ?? -1;
      if (origins[from] === undefined && !taken.has(from)) checkNew(before[from], wanted[from], [...path, from]);
      return kept({ stored: before[origins[from] ?? -1], given: wanted[from], output: element }, [...path, at]);
    });
    return withElements(output, elements);
  };
  return kept(whole, []);
}

/**
 * Tells for each place of the stored value whether the schema keeps its fields. A variant of a union may know a field that another strips.
 * A stored value that the schema refuses is tried with the change laid over it.
 */
async function knowledgeOf(schema: ValueSchema, { given, stored }: Versions) {
  const known = new Map<string, 'always' | 'sometimes' | 'never'>();
  for (const sample of [stored, overlaid(stored, given)]) {
    const run = async () => schema['~standard'].validate(copyOf(sample));
    const result = await run().catch(() => undefined);
    if (result === undefined || result.issues !== undefined) continue;
    const left = fieldsIn(result.value);
    for (const [place, { length }] of fieldsIn(sample)) {
      const count = left.get(place)?.length ?? 0;
      known.set(place, count === 0 ? 'never' : count < length ? 'sometimes' : 'always');
    }
    break;
  }
  return known;
}

/** `given` with the stored fields that it lacks. */
function overlaid(stored: unknown, given: unknown): unknown {
  if (Array.isArray(stored) && Array.isArray(given)) return given.map((element, at) => overlaid(stored[at], element));
  if (!isPlainObject(stored) || !isPlainObject(given)) return given;
  const fields = Object.entries(given).map(([name, field]) => [name, overlaid(fieldOf(stored, name), field)]);
  return { ...stored, ...Object.fromEntries(fields) };
}

/** Whether `output` may lack a field of `value`. Mostly it does not, and nothing else has to be worked out. */
function lacksField(value: unknown, output: unknown): boolean {
  if (typeof value !== 'object' || value === output) return false;
  if (isPlainObject(value)) {
    if (!isPlainObject(output)) return true;
    return Object.keys(value).some((name) => !Object.hasOwn(output, name) || lacksField(value[name], output[name]));
  }
  const made = elementsOf(output, value);
  return elementsOf(value)?.some((element, at) => lacksField(element, made?.[at])) === true;
}

function fieldsIn(value: unknown, place = '', fields: Fields = new Map()): Fields {
  for (const element of elementsOf(value) ?? []) fieldsIn(element, place + placeOf([0]), fields);
  for (const [name, field] of isPlainObject(value) ? Object.entries(value) : []) {
    const inner = place + placeOf([name]);
    if (fields.get(inner)?.push(field) === undefined) fields.set(inner, [field]);
    fieldsIn(field, inner, fields);
  }
  return fields;
}

function placeOf(path: Path): string {
  return pathOf(path.map((step) => (typeof step === 'number' ? 0 : step)));
}
