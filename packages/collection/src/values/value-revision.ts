// What `update` stores in a collection that has a schema and no `updateSchema`. These rules exist only so that programs written for 0.4 keep
// their results. Do not extend them: `updateSchema` is the answer to every further case.
//
// A standard schema cannot check without transforming. So it runs on its own output, which tells its transforms apart. One that leaves its own
// output alone (a default, trimming) is applied. One that changes its output again (euros to cents, a hash) is applied only
// to a changed part that is no number. A new number is usually computed from the stored one, whereas a new password must never be stored as it is.
// Further runs find the cases in which a part's output depends on other parts. Those are refused.
import { isDeepStrictEqual, types } from 'node:util';
import type { SchemaIssue } from '@flotilla/txn-client';
import { invalid, shown } from '../call-options.ts';
import { pathOf } from './value-flaw.ts';
import { copyOf, elementsOf, merged, opened, type Path, partAt, storedPartsOf } from './value-parts.ts';
import { outputOf, type SchemaResult, stepsOf, type ValueSchema } from './value-schema.ts';

const remedy = 'give the collection an updateSchema, or write the entry with put';

/** A part of the function's result that the schema changes, and would change again. */
interface ConvertedPart {
  readonly path: Path;
  readonly before: unknown;
  readonly after: unknown;
}

/** Two times that differ by less than this share, which is half an hour, may be two readings of a clock. */
const sameMoment = 1e-6;

/** A program may open one collection with many copies of a schema, or many collections with one schema. */
const warned = { collections: new Set<string>(), schemas: new WeakSet<ValueSchema>() };

/** @throws {TransactionError} with code `invalidArgument` if the schema refuses the value, or no right value can be told. */
export async function revisedOutput(
  collection: string,
  schema: ValueSchema,
  stored: unknown,
  given: unknown,
): Promise<unknown> {
  const first = await schema['~standard'].validate(copyOf(given));
  const once = outputOf(first, first.issues && hintAt(first.issues, stored, given));
  if (isDeepStrictEqual(once, given)) return once;
  const second = await trial(schema, once);
  const converted: ConvertedPart[] = [];
  /** What the function's result is after the transforms that leave their output alone. */
  const tidied = merged([], given, once, (path, before, after) => {
    if (isDeepStrictEqual(before, after) || second.gives(path, after)) return after;
    converted.push({ path, before, after });
    return before;
  });
  const old = opened(stored);
  const ofStored = await trial(schema, stored);
  if (converted.length > 0 || ofStored.changesPart) warnOnce(collection, schema);
  if (converted.length === 0) return once;
  const withNewTimes = merged([], given, once, (_, before, after) => (mayBeClock(before, after) ? after : before));
  const hasTimes = converted.some(({ after, before }) => mayBeClock(before, after));
  const ofTimes = hasTimes ? await trial(schema, withNewTimes) : undefined;
  const ofTidied = await trial(schema, tidied);
  // Only a salt or a clock makes this run differ from the first. It comes last, so that no other run has seen a later time.
  const again = await trial(schema, given);
  merged([], given, once, (path, _, after) => {
    const isMisplaced = ofTidied.isValid && again.gives(path, after) && !ofTidied.gives(path, after);
    if (isMisplaced) throw undecidable(path, 'moves or combines');
  });
  const isStored = storedPartsOf(old);
  const isApplied = ({ after, before, path }: ConvertedPart): boolean => {
    // Whether a clock has ticked between two runs is chance, and must not decide.
    const time = timeOf(after);
    const lastTime = timeOf(again.at(path));
    const isTime = mayBeClock(before, after) && Math.abs(lastTime - time) <= time * sameMoment;
    const timeBetween = timeOf(ofTimes?.at(path));
    if (isTime && time <= timeBetween && timeBetween <= lastTime) return true;
    const isSteady = isTime || again.gives(path, after);
    const ignoresInput = second.isValid && ofStored.gives(path, second.at(path));
    if (!isSteady && (isNumber(after) || types.isDate(after) || ignoresInput)) return true;
    if (isStored(path, opened(before))) {
      // An unchanged part of which the schema now makes something else is computed from changed ones.
      const timeOfStored = timeOf(ofStored.at(path));
      const isSame = isTime ? time <= timeOfStored && timeOfStored <= lastTime : ofStored.gives(path, after);
      const isStale = isSteady && ofStored.isValid && !isSame;
      if (isStale && isDeepStrictEqual(opened(before), partAt(old, path))) throw undecidable(path, 'moves or computes');
      return false;
    }
    const isRefusedAgain = second.refuses(path);
    if (isNumber(after) && typeof before === typeof after) {
      if (!second.isValid && !isRefusedAgain) throw undecidable(path, 'changes');
      return false;
    }
    if (isNumber(after) && before === undefined && second.isValid) throw undecidable(path, 'adds or renames');
    const isResized = elementsOf(before) !== undefined && elementsOf(after) !== undefined;
    if (isResized && !isRefusedAgain && partAt(old, path) !== undefined)
      throw undecidable(path, 'adds or drops elements of');
    return true;
  };
  const kept = new Set(converted.filter((part) => !isApplied(part)).map(({ path }) => pathOf(path)));
  return merged([], given, once, (path, before, after) => (kept.has(pathOf(path)) ? before : after));
}

/** Advice for a refusal of a part that the function has only taken over from the stored value. */
function hintAt(issues: readonly SchemaIssue[], stored: unknown, given: unknown): string {
  const isStored = storedPartsOf(opened(stored));
  const wanted = opened(given);
  const isOfStored = issues.map(stepsOf).some((path) => isStored(path, partAt(wanted, path)));
  return isOfStored ? ` (the schema refuses this part as it is stored; ${remedy})` : '';
}

/** Runs the schema to learn what it does. A transform may refuse its own output, or throw at it. */
async function trial(schema: ValueSchema, value: unknown) {
  // A schema may change its argument.
  const run = async () => schema['~standard'].validate(copyOf(value));
  const result = await run().catch((): SchemaResult<unknown> => ({ issues: [{ message: '' }] }));
  const output = result.issues === undefined ? opened(result.value) : undefined;
  const refused = result.issues?.map(stepsOf) ?? [];
  let changesPart = false;
  merged([], opened(value), output, (_, before, after) => {
    changesPart ||= before !== undefined && after !== undefined && !isDeepStrictEqual(before, after);
  });
  return {
    isValid: result.issues === undefined,
    /** Whether the schema has changed a part, and has not only added or dropped some. */
    changesPart,
    at: (path: Path) => partAt(output, path),
    gives: (path: Path, part: unknown) =>
      result.issues === undefined && isDeepStrictEqual(opened(part), partAt(output, path)),
    refuses: (path: Path) => refused.some((other) => other.every((step, at) => at >= path.length || step === path[at])),
  };
}

function undecidable(path: Path, action: string): Error {
  const cause = `the schema ${action} this part and also converts values, so update cannot tell what to store`;
  return invalid(`value${pathOf(path)}: ${cause}; ${remedy}`);
}

function warnOnce(collection: string, schema: ValueSchema): void {
  if (warned.collections.has(collection) || warned.schemas.has(schema)) return;
  warned.collections.add(collection);
  warned.schemas.add(schema);
  const text = `The schema of collection ${shown(collection)} converts values, so update and increment have to infer which conversions to apply. Give the collection the option updateSchema: a schema for values as they are stored.`;
  process.emitWarning(text, { type: 'FlotillaWarning', code: 'FLOTILLA_UPDATE_SCHEMA' });
}

/** Whether a part looks like a time, and the schema is likely to take it in the place of what it was made from. */
function mayBeClock(before: unknown, after: unknown): boolean {
  // The seconds since 1970 passed a billion in 2001.
  return timeOf(after) >= 1e9 && (before === undefined || typeof before === typeof after);
}

/** A part as a number that grows with time; NaN if it is neither a number nor a date, nor the text of either. */
function timeOf(part: unknown): number {
  if (typeof part !== 'string') return isNumber(part) || types.isDate(part) ? Number(part) : Number.NaN;
  if (/^\d{10,13}$/.test(part)) return Number(part);
  return /\d\d:\d\d:\d\d/.test(part) ? Date.parse(part) : Number.NaN;
}

function isNumber(part: unknown): boolean {
  return typeof part === 'number' || typeof part === 'bigint';
}
