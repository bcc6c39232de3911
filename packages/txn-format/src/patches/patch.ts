// What a patch does to a value. Leaders and clients apply the same function, so that every way of committing gives the same result.
import type { kvrpcpb } from '@flotilla/protocol';
import { isFieldPath, isRecord, namesOf, pathOf } from '../values/path.ts';
import { isNumberText } from './number-text.ts';

/** An amount that is added to the number at a path, with the bounds of the result. The empty path is the value itself. */
export interface Sum {
  readonly path: string;
  readonly by: number | bigint;
  readonly min?: number | bigint | undefined;
  readonly max?: number | bigint | undefined;
}

/** Changes of one value. */
export interface Patch {
  readonly sums: readonly Sum[];
  readonly set?: Readonly<Record<string, unknown>> | undefined;
  readonly remove?: readonly string[] | undefined;
  /** The value that is changed in the place of an absent one. Without it, and with `null`, the patch creates no entry. */
  readonly initial?: unknown;
}

/** Why a patch changes nothing. */
export type PatchRefusal = Omit<kvrpcpb.PatchRefusal, 'key'>;

/** A patched value, or why there is none. */
export type Patched<Value> =
  | { readonly value: Value; readonly refusal?: undefined }
  | { readonly value?: undefined; readonly refusal: PatchRefusal };

type Holder = Record<string, unknown>;

/** The reason for which a patch that creates no entry is refused. */
export const absentReason = 'the key is absent or has expired';

const position = /^(0|[1-9]\d*)$/;

/** Whether a patch may name this field. No path leads through `__proto__`, since an assignment to that name changes no field. */
export function isPatchPath(path: unknown): path is string {
  return isFieldPath(path) && path !== '' && !namesOf(path).includes('__proto__');
}

/**
 * Applies a patch to a value, which is `undefined` for an absent key. The value is changed in place, also by a patch that is refused, and
 * the objects in the patch become parts of it.
 */
export function applyPatch(present: unknown, patch: Patch, checksBounds = true): Patched<unknown> {
  const { initial, remove, set, sums } = patch;
  const value = present === undefined ? (initial ?? undefined) : present;
  if (value === undefined) return refused(absentReason);
  if (sums[0]?.path === '') return summed(value, sums[0], checksBounds);
  if (!hasFields(value)) return refused("the key's value has no fields");
  for (const sum of sums) {
    const refusal = replace(value, sum.path, (before) => summed(before, sum, checksBounds));
    if (refusal !== undefined) return refusal;
  }
  for (const [path, field] of set === undefined ? [] : Object.entries(set)) {
    const refusal = replace(value, path, () => ({ value: field }));
    if (refusal !== undefined) return refusal;
  }
  for (const path of remove ?? []) {
    const names = namesOf(path);
    const last = names.pop() as string;
    let holder: unknown = value;
    for (const [at, name] of names.entries()) {
      if (Array.isArray(holder) && !position.test(name))
        return refused(`${fieldTextUpTo(names, at)} is no position that its array has`, path);
      holder = fieldOf(holder, name);
      if (holder !== undefined && !hasFields(holder)) return refused(`${fieldTextUpTo(names, at)} has no fields`, path);
    }
    if (Array.isArray(holder)) return refused(`${fieldText(path)} lies in an array, which cannot have a hole`, path);
    if (hasFields(holder)) delete holder[last];
  }
  return { value };
}

/** What sums begin from where they create an entry by themselves, as `increment` does. */
export function zeroFor(sums: readonly Pick<Sum, 'by' | 'path'>[]): unknown {
  if (sums[0]?.path !== '') return {};
  return typeof sums[0].by === 'bigint' ? 0n : 0;
}

/** The refusal of a patch for any cause but a bound. */
export function refused(reason: string, path = ''): Patched<never> {
  return { refusal: { reason, path, beyond: undefined } };
}

function summed(found: unknown, { by, max, min, path }: Sum, checksBounds: boolean): Patched<number | bigint> {
  const zero = typeof by === 'bigint' ? 0n : 0;
  const before = (found === undefined ? zero : isNumberText(found) ? Number(found.rawJSON) : found) as number;
  if (typeof before !== typeof by || Number.isNaN(before))
    return refused(`${path === '' ? "the key's value" : fieldText(path)} is not a ${typeof by}`, path);
  const sum = before + (by as number);
  if (checksBounds && !((min === undefined || min <= sum) && (max === undefined || sum <= max))) {
    const bounds = { min: Number(min ?? Number.NEGATIVE_INFINITY), max: Number(max ?? Number.POSITIVE_INFINITY) };
    const [bigintValue, bigintBy, bigintMin, bigintMax] = [before, by, min, max].map((amount) =>
      typeof amount === 'bigint' ? String(amount) : undefined,
    );
    const beyond = { value: Number(before), by: Number(by), ...bounds, bigintValue, bigintBy, bigintMin, bigintMax };
    return { refusal: { reason: '', path, beyond } };
  }
  if (typeof by === 'bigint' || Math.max(Math.abs(before), Math.abs(sum)) <= Number.MAX_SAFE_INTEGER)
    return { value: sum };
  const what = path === '' ? 'the sum' : `the sum in ${fieldText(path)}`;
  return refused(`${what} would lie beyond ±(2^53 − 1), where numbers are not exact`, path);
}

/** Replaces the field at a path, and makes the objects that are missing on the way. Returns a refusal, if there is one. */
function replace(value: Holder, path: string, next: (before: unknown) => Patched<unknown>): Patched<never> | undefined {
  const names = namesOf(path);
  let holder = value;
  for (const [at, name] of names.entries()) {
    if (Array.isArray(holder) && !(position.test(name) && Number(name) < holder.length))
      return refused(`${fieldTextUpTo(names, at)} is no position that its array has`, path);
    const found = fieldOf(holder, name);
    if (at === names.length - 1) {
      const outcome = next(found);
      if (outcome.refusal !== undefined) return outcome;
      holder[name] = outcome.value;
      break;
    }
    if (found === undefined && position.test(names[at + 1] as string)) {
      const doubt = `${names[at + 1]} may be a position in an array or a name in an object`;
      return refused(
        `${fieldTextUpTo(names, at)} is missing, and ${doubt}; set the field first, or give initial`,
        path,
      );
    }
    const inner = found === undefined ? {} : found;
    if (!hasFields(inner)) return refused(`${fieldTextUpTo(names, at)} has no fields`, path);
    holder[name] = inner;
    holder = inner;
  }
  return undefined;
}

/** Only own properties count, so that no path reaches a prototype. */
function fieldOf(holder: unknown, name: string): unknown {
  return hasFields(holder) && Object.hasOwn(holder, name) ? holder[name] : undefined;
}

function hasFields(value: unknown): value is Holder {
  return Array.isArray(value) || (isRecord(value) && !isNumberText(value));
}

function fieldTextUpTo(names: readonly string[], at: number): string {
  return fieldText(pathOf(names.slice(0, at + 1)));
}

function fieldText(path: string): string {
  return `the field ${JSON.stringify(path)}`;
}
