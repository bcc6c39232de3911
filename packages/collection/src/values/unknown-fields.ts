// Most schemas strip the fields that they do not know. In a stored value such fields are those of another release, and a change keeps them.
// The value that a change starts from has these fields, so they travel with their object through mutations, spreads, filters and sorts.
//
// Invariant: a field that the schema has not checked is stored only with a value that the entry has already. It is never given to an
// object that lacks it, except to the whole value, whose identity is the key.

import { types } from 'node:util';
import { isPlainObject } from '@flotilla/runtime';
import { invalid } from '../call-options.ts';
import { isSameValue } from '../temporal-parts.ts';
import { originsOf } from './element-origins.ts';
import { pathOf } from './value-flaw.ts';
import { copyOf, elementsOf, fieldOf, objectsIn, type Path, placeOf, withElements } from './value-parts.ts';
import type { SchemaResult, ValueSchema } from './value-schema.ts';

/**
 * The call that has changed a value, which decides what becomes of an unknown field that the result lacks. The function of `update` cannot
 * know the field, and so has not meant to drop it. The other calls drop it.
 */
export type ChangeCall = 'update' | 'rewrite' | 'patch' | 'put';

/** A value as it is stored, as the change has left it, and as the schema has given it. */
interface Versions {
  readonly stored: unknown;
  readonly given: unknown;
  readonly output: unknown;
  /** What `objectsIn` gave for the argument of the change's function, before that ran. */
  readonly handed?: readonly object[] | undefined;
}

type Holder = Record<string, unknown>;

/** Tells for each place of the stored value whether the schema keeps its fields. A variant of a union may know a field that another strips. */
type Knowledge = ReadonlyMap<string, 'always' | 'sometimes' | 'never'>;

/** A nested object of the stored value, with the names of the fields that the schema never keeps. */
interface Owner {
  readonly place: string;
  readonly stored: Holder;
  readonly names: readonly string[];
}

/**
 * The schema's output with the stored fields that the schema does not know. Only an asynchronous schema gives a promise.
 *
 * @throws {TransactionError} with code `invalidArgument` if nobody can tell to which object such a field belongs.
 */
export function withUnknownFields(schema: ValueSchema, call: ChangeCall, whole: Versions): unknown {
  if (!lacksField(whole.stored, whole.output) && !lacksField(whole.given, whole.output)) return whole.output;
  // A stored value that the schema refuses is tried with the change laid over it.
  const known = knowledgeOf(schema, call === 'patch' ? [] : [whole.stored, overlaid(whole.stored, whole.given)]);
  return types.isPromise(known) ? known.then((late) => restored(call, whole, late)) : restored(call, whole, known);
}

function restored(call: ChangeCall, whole: Versions, known: Knowledge): unknown {
  const storedFields = fieldsIn(whole.stored);
  const owners = call === 'update' || call === 'put' ? ownersOf(call, whole, known) : undefined;

  /** What is stored of a field that the schema's output lacks. */
  const keptField = (given: Holder, path: Path, name: string): unknown => {
    const [field, place] = [fieldOf(given, name), placeOf([...path, name])];
    if (path.length === 0) {
      const isDropped = Object.hasOwn(given, name)
        ? field === undefined || known.get(place) === 'always'
        : call !== 'update' || known.get(place) !== 'never';
      return isDropped ? undefined : fieldOf(whole.stored, name);
    }
    if (field === undefined || known.get(place) === 'always') return undefined;
    const owner = owners?.get(given);
    if (owner?.names.includes(name)) return owner.stored[name];
    if (owners !== undefined && known.get(place) === 'never') return undefined;
    return storedFields.get(place)?.some((one) => isSame(one, field)) ? field : undefined;
  };

  const kept = (given: unknown, output: unknown, path: Path): unknown => {
    if (isPlainObject(given) && isPlainObject(output)) {
      // The stored order of the fields stays.
      const names = Object.keys({
        ...(path.length === 0 && isPlainObject(whole.stored) && whole.stored),
        ...given,
        ...output,
      });
      const fields = names.flatMap((name) => {
        if (Object.hasOwn(output, name)) return [[name, kept(fieldOf(given, name), output[name], [...path, name])]];
        const field = keptField(given, path, name);
        return field === undefined ? [] : [[name, field]];
      });
      return Object.fromEntries(fields);
    }
    const [wanted, made] = [elementsOf(given), elementsOf(output, given)];
    if (wanted === undefined || !made?.some((element) => typeof element === 'object')) return output;
    // A schema may sort or filter the elements, and it may change their texts.
    const sources = originsOf(wanted, made);
    const isUnmoved = made.length === wanted.length && sources.every((from, at) => (from ?? at) === at);
    const elements = made.map((element, at) =>
      kept(wanted[(isUnmoved ? at : sources[at]) ?? -1], element, [...path, at]),
    );
    return withElements(output, elements);
  };
  return kept(whole.given, whole.output, []);
}

/** For the nested objects of the changed value, the stored objects that they are, or of which they are copies with all unknown fields. */
function ownersOf(call: ChangeCall, { given, handed = [], stored }: Versions, known: Knowledge): Map<object, Owner> {
  const byStored = new Map<object | undefined, Owner>();
  for (const [part, path] of checkedObjectsIn(stored, known)) {
    const names = Object.keys(part).filter((name) => known.get(placeOf([...path, name])) === 'never');
    if (names.length > 0) byStored.set(part, { place: placeOf(path), stored: part, names });
  }
  const storedObjects = objectsIn(stored);
  const originals = new Map(handed.map((part, at) => [part, byStored.get(storedObjects[at])]));
  const owners = new Map<object, Owner>();
  const built = new Map<Holder, Path>();
  // A copy that has the fields of two objects is that of the one with more.
  const missing = new Set([...byStored.values()].sort((one, other) => other.names.length - one.names.length));
  for (const [part, path] of checkedObjectsIn(given, known)) {
    const owner = originals.get(part);
    if (!originals.has(part)) built.set(part, path);
    if (owner === undefined) continue;
    owners.set(part, owner);
    missing.delete(owner);
  }
  const copied = [...missing];
  const carries = (part: Holder, { names, stored }: Owner) =>
    names.every((name) => Object.hasOwn(part, name) && (part[name] === undefined || isSame(stored[name], part[name])));
  for (const mayHaveMoved of [false, true]) {
    for (const [part, path] of built) {
      const place = placeOf(path);
      const owner = missing.values().find((one) => (mayHaveMoved || one.place === place) && carries(part, one));
      if (owner === undefined) continue;
      owners.set(part, owner);
      missing.delete(owner);
      built.delete(part);
    }
  }
  for (const [part, path] of built) {
    const place = placeOf(path);
    const isReplaced = (one: Owner) => call === 'update' && missing.has(one);
    const rival = copied.find((one) => one.place === place && (isReplaced(one) || carries(part, one)));
    if (rival === undefined) continue;
    const cause = `${call} cannot tell whether this object is the stored one that has the field ${JSON.stringify(rival.names[0])}, which the schema lacks`;
    const advice =
      'change the stored object or one copy { ...object } of it, remove and add in separate calls, or replace it with patch or a put of a new value';
    throw invalid(`value${pathOf(path)}: ${cause}; ${advice}`);
  }
  return owners;
}

/** The nested objects of a value, apart from those within unknown fields. */
function* checkedObjectsIn(value: unknown, known: Knowledge, path: Path = []): Generator<[Holder, Path]> {
  for (const [at, element] of elementsOf(value)?.entries() ?? [])
    yield* checkedObjectsIn(element, known, [...path, at]);
  if (!isPlainObject(value)) return;
  if (path.length > 0) yield [value, path];
  for (const [name, field] of Object.entries(value)) {
    if (typeof field === 'object' && known.get(placeOf([...path, name])) !== 'never')
      yield* checkedObjectsIn(field, known, [...path, name]);
  }
}

/** Learns from the first sample that the schema takes. */
function knowledgeOf(schema: ValueSchema, samples: readonly unknown[]): Knowledge | Promise<Knowledge> {
  if (samples.length === 0) return new Map();
  const next = () => knowledgeOf(schema, samples.slice(1));
  const learn = (result: SchemaResult<unknown>): Knowledge | Promise<Knowledge> => {
    if (result.issues !== undefined) return next();
    const left = fieldsIn(result.value);
    return new Map(
      Array.from(fieldsIn(samples[0]), ([place, { length }]) => {
        const count = left.get(place)?.length ?? 0;
        return [place, count === 0 ? 'never' : count < length ? 'sometimes' : 'always'];
      }),
    );
  };
  try {
    const result = schema['~standard'].validate(copyOf(samples[0]));
    return 'then' in result ? Promise.resolve(result).then(learn, next) : learn(result);
  } catch {
    // A transform may throw at its own output.
    return next();
  }
}

/** `given` with the stored fields that it lacks. */
function overlaid(stored: unknown, given: unknown): unknown {
  if (Array.isArray(stored) && Array.isArray(given)) return given.map((element, at) => overlaid(stored[at], element));
  if (!isPlainObject(stored) || !isPlainObject(given)) return given;
  const fields = Object.entries(given).map(([name, field]) => [name, overlaid(fieldOf(stored, name), field)]);
  return { ...stored, ...Object.fromEntries(fields) };
}

/** Whether `output` may lack a field of `value`. Mostly it does not, and nothing else has to be worked out. */
export function lacksField(value: unknown, output: unknown): boolean {
  if (typeof value !== 'object' || value === output) return false;
  if (isPlainObject(value)) {
    if (!isPlainObject(output)) return true;
    return Object.keys(value).some((name) => !Object.hasOwn(output, name) || lacksField(value[name], output[name]));
  }
  const made = elementsOf(output, value);
  return elementsOf(value)?.some((element, at) => lacksField(element, made?.[at])) === true;
}

/** The values of the fields of a value by their places. */
function fieldsIn(value: unknown, place = '', fields = new Map<string, unknown[]>()): Map<string, unknown[]> {
  for (const element of elementsOf(value) ?? []) fieldsIn(element, place + placeOf([0]), fields);
  for (const [name, field] of isPlainObject(value) ? Object.entries(value) : []) {
    const inner = place + placeOf([name]);
    if (fields.get(inner)?.push(field) === undefined) fields.set(inner, [field]);
    fieldsIn(field, inner, fields);
  }
  return fields;
}

function isSame(one: unknown, other: unknown): boolean {
  return one === other || (typeof one !== 'string' && isSameValue(one, other));
}
