// What a change stores in a collection that has a schema and no `updateSchema`.
//
// A standard schema cannot check without transforming. So it runs on its own output, which tells its transforms apart. One that leaves its own
// output alone (a default, trimming) is applied, and so is a clock. One that changes its output again (euros to cents, a hash) is a conversion.
// A part that the change has left alone is not converted again. Nobody can tell whether a changed part is converted already, so that is refused,
// and so are the cases in which a part's output depends on other parts. Do not extend these rules: `updateSchema` is the answer to further cases.

import { types } from 'node:util';
import { asDate } from '@flotilla/runtime';
import type { SchemaIssue } from '@flotilla/txn-client';
import { invalid } from '../call-options.ts';
import { isSameValue } from '../temporal-parts.ts';
import { pathOf } from './value-flaw.ts';
import { copyOf, leftOut, merged, opened, type Path, partAt, placeOf, storedPartsOf } from './value-parts.ts';
import { outputOf, type SchemaResult, stepsOf, type ValueSchema } from './value-schema.ts';

const remedy =
  'give the collection an updateSchema, which describes values as they are stored, or write the entry with put';

/** A part of the function's result that the schema changes, and would change again. */
interface ConvertedPart {
  readonly path: Path;
  readonly before: unknown;
  readonly after: unknown;
}

/** Two times that differ by less than this share, which is half an hour, may be two readings of a clock. */
const sameMoment = 1e-6;

/** @throws {TransactionError} with code `invalidArgument` if the schema refuses the value, or no right value can be told. */
export async function revisedOutput(schema: ValueSchema, stored: unknown, given: unknown): Promise<unknown> {
  const first = await schema['~standard'].validate(copyOf(given));
  const once = outputOf(first, first.issues && hintAt(first.issues, stored, given));
  if (isSameValue(once, given)) return once;
  const second = await trial(schema, once);
  const converted: ConvertedPart[] = [];
  /** What the function's result is after the transforms that leave their output alone. */
  const tidied = merged([], given, once, (path, before, after) => {
    if (isSameValue(before, after) || second.gives(path, after)) return after;
    converted.push({ path, before, after });
    return before;
  });
  if (converted.length === 0) return once;
  const old = opened(stored);
  const ofStored = await trial(schema, stored);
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
    if (!isSteady && (isNumber(after) || types.isDate(asDate(after)) || ignoresInput)) return true;
    if (isStored(path, opened(before))) {
      // An unchanged part of which the schema now makes something else is computed from changed ones.
      const timeOfStored = timeOf(ofStored.at(path));
      const isSame = isTime ? time <= timeOfStored && timeOfStored <= lastTime : ofStored.gives(path, after);
      const isStale = isSteady && ofStored.isValid && !isSame;
      if (isStale && isSameValue(opened(before), partAt(old, path))) throw undecidable(path, 'moves or computes');
      return false;
    }
    // A default, or an input of a type that no stored part has, is certainly not converted yet.
    if (before === undefined ? !second.isValid : second.refuses(path) && kindOf(before) !== kindOf(after)) return true;
    throw undecidable(path, 'converts');
  };
  const kept = new Set(converted.filter((part) => !isApplied(part)).map(({ path }) => pathOf(path)));
  return merged([], given, once, (path, before, after) => (kept.has(pathOf(path)) ? before : after));
}

/**
 * A schema's output for a changed value, without what the schema would also do to the value as it is stored: trimming or a fallback in a
 * field that the change has left alone, and for a patch also a default. What the schema works out from changed fields or from a clock stays.
 */
export async function withUntouchedParts(
  schema: ValueSchema,
  { given, output, stored }: Readonly<Record<'stored' | 'given' | 'output', unknown>>,
  isPatch: boolean,
): Promise<unknown> {
  if (isSameValue(given, output)) return output;
  const old = opened(stored);
  // A function may move elements, and a patch cannot.
  const isStored = isPatch ? (path: Path, part: unknown) => isSameValue(part, partAt(old, path)) : storedPartsOf(old);
  const untouched = new Set<string>();
  merged([], given, output, (path, before, after) => {
    const isTime = mayBeClock(before, after) || (!isPatch && isLaterText(before, after));
    const isAltered = !isSameValue(before, after) && !isTime;
    if (isAltered && isStored(path, opened(before))) untouched.add(pathOf(path));
  });
  if (untouched.size === 0) return output;
  const ofStored = await trial(schema, stored);
  if (!ofStored.isValid) return output;
  const storedParts: ConvertedPart[] = [];
  merged([], old, ofStored.at([]), (path, before, after) => storedParts.push({ path, before, after }));
  const byPlace = Map.groupBy(storedParts, ({ path }) => placeOf(path));
  // Where the schema only sorts, a part that is put back would take the place of another.
  const sorted = new Set<string>();
  for (const [place, parts] of byPlace) {
    const left = new Set(parts.map(({ after }) => after));
    if (parts.every(({ before }) => left.has(before))) sorted.add(place);
  }
  return merged([], given, output, (path, before, after) => {
    if (!untouched.has(pathOf(path)) || sorted.has(placeOf(path))) return after;
    const [from, to] = [opened(before), opened(after)];
    const isAlike = (part: ConvertedPart) => isSameValue(part.before, from) && isSameValue(part.after, to);
    if (!(isPatch ? ofStored.gives(path, after) : byPlace.get(placeOf(path))?.some(isAlike))) return after;
    return before === undefined && typeof path.at(-1) === 'string' ? leftOut : before;
  });
}

/**
 * A schema's output for a value that was read from the collection, and so has been through the schema. Only a doubt gives a promise.
 * Of a value that may be a copy, only the parts count that equal those of `stored`.
 *
 * @throws {TransactionError} with code `invalidArgument` if the schema converts a part again.
 */
export function outputOfRead(schema: ValueSchema, read: unknown, output: unknown, stored?: () => unknown): unknown {
  const changed: ConvertedPart[] = [];
  merged([], read, output, (path, before, after) => {
    const isChanged = before !== undefined && !isSameValue(before, after);
    if (isChanged && !mayBeClock(before, after)) changed.push({ path, before, after });
  });
  if (changed.length === 0) return output;
  const isStored = stored && storedPartsOf(opened(stored()));
  const taken = changed.filter(({ before, path }) => isStored?.(path, opened(before)) ?? true);
  if (taken.length === 0) return output;
  return trial(schema, output).then((second) => {
    const again = second.isValid && taken.find(({ after, path }) => !second.gives(path, after));
    if (!again) return output;
    if (stored !== undefined) {
      const cause =
        'this part equals the stored one that the program has read, and the schema would convert it a second time';
      throw invalid(
        `value${pathOf(again.path)}: ${cause}; change the entry with update, or for new input delete the key before the put, in one batch or transaction`,
      );
    }
    const cause = 'this value was read from the collection, and the schema would convert this part a second time';
    throw invalid(`value${pathOf(again.path)}: ${cause}; change the entry with update, or give put a new value`);
  });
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
  return {
    isValid: result.issues === undefined,
    at: (path: Path) => partAt(output, path),
    gives: (path: Path, part: unknown) =>
      result.issues === undefined && isSameValue(opened(part), partAt(output, path)),
    refuses: (path: Path) => refused.some((other) => other.every((step, at) => at >= path.length || step === path[at])),
  };
}

function undecidable(path: Path, action: string): Error {
  const cause = `the schema ${action} this part and would change its own output again, so a change of the entry cannot tell what to store`;
  return invalid(`value${pathOf(path)}: ${cause}; ${remedy}`);
}

function kindOf(part: unknown): string {
  return Object.prototype.toString.call(part);
}

/** Whether a part looks like a time, and the schema is likely to take it in the place of what it was made from. */
function mayBeClock(before: unknown, after: unknown): boolean {
  // The seconds since 1970 passed a billion in 2001.
  return timeOf(after) >= 1e9 && (before === undefined || typeof before === typeof after);
}

/** Whether two texts look like an earlier and a later time in a program's own format. No run of the schema tells such a clock from a fallback. */
function isLaterText(before: unknown, after: unknown): boolean {
  if (typeof before !== 'string' || typeof after !== 'string' || !/\d{4}/.test(after)) return false;
  return before < after && before.replaceAll(/\d/g, '0') === after.replaceAll(/\d/g, '0');
}

/** A part as a number that grows with time; NaN if it is neither a number nor a date, nor the text of either. */
function timeOf(part: unknown): number {
  if (typeof part !== 'string') return isNumber(part) || types.isDate(asDate(part)) ? Number(asDate(part)) : Number.NaN;
  if (/^\d{10,13}$/.test(part)) return Number(part);
  return /\d\d:\d\d:\d\d/.test(part) ? Date.parse(part) : Number.NaN;
}

function isNumber(part: unknown): boolean {
  return typeof part === 'number' || typeof part === 'bigint';
}
