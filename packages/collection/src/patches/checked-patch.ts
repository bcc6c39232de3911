// From the argument of `patch` to a patch as data.
import { isPlainObject } from '@flotilla/runtime';
import { isPatchPath, namesOf, type Patch, pathOf, type Sum } from '@flotilla/txn-format';
import { checkOptions, invalid, shown, shownKind } from '../call-options.ts';
import { checkPathLength } from '../path-length.ts';

type Amount = number | bigint;

const known = { increment: true, set: true, remove: true, min: true, max: true, initial: true };

/** The result shares only the values of `set` and `initial` with the argument. @throws {TransactionError} with code `invalidArgument`. */
export function checkedPatch(given: unknown): Patch {
  if (!isPlainObject(given))
    throw invalid(`patch: expected an object such as { increment, set }, got ${shownKind(given)}`);
  checkOptions('patch', given, known);
  const { increment, initial, max, min, remove = [], set = {} } = given;
  if (increment === undefined && given['set'] === undefined && given['remove'] === undefined)
    throw invalid('patch: needs increment, set or remove');
  if (!isPlainObject(set)) throw invalid(`set: expected an object of paths and values, got ${shownKind(set)}`);
  if (!Array.isArray(remove)) throw invalid(`remove: expected an array of paths, got ${shown(remove)}`);
  const amounts = amountsOf(increment);
  const fields = Object.entries(set);
  for (const [path, value] of fields) {
    checkPath('set', path);
    if (value === undefined) throw invalid(`set: ${shown(path)} is undefined; remove takes a field away`);
  }
  for (const path of remove) checkPath('remove', path);
  checkApart([...amounts.keys(), ...Object.keys(set), ...remove]);
  const [lowest, highest] = [boundsOf('min', min, amounts), boundsOf('max', max, amounts)];
  return {
    sums: Array.from(amounts, ([path, by]) => sumOf(path, by, lowest(path), highest(path))),
    set: fields.length === 0 ? undefined : Object.fromEntries(fields),
    remove: remove.length === 0 ? undefined : [...remove],
    initial,
  };
}

function amountsOf(increment: unknown): Map<string, Amount> {
  if (increment === undefined) return new Map();
  if (!isPlainObject(increment)) return new Map([['', checkedAmount('increment', increment)]]);
  const amounts = new Map<string, Amount>();
  for (const [path, by] of Object.entries(increment)) {
    checkPath('increment', path);
    amounts.set(path, isAmount(by) ? by : checkedAmount(`increment: ${shown(path)}`, by));
  }
  return amounts;
}

/** Gives the bound of each sum. */
function boundsOf(name: string, given: unknown, amounts: ReadonlyMap<string, Amount>): (path: string) => unknown {
  if (given === undefined) return () => undefined;
  if (amounts.size === 0) throw invalid(`${name}: bounds a sum, and the patch has no increment`);
  if (!isPlainObject(given)) return () => given;
  for (const path of Object.keys(given)) {
    if (path === '' || !amounts.has(path)) throw invalid(`${name}: ${shown(path)} is not among the paths of increment`);
  }
  return (path) => (Object.hasOwn(given, path) ? given[path] : undefined);
}

function sumOf(path: string, by: Amount, lowest: unknown, highest: unknown): Sum {
  const min = lowest === undefined || lowest === Number.NEGATIVE_INFINITY ? undefined : checkedAmount('min', lowest);
  const max = highest === undefined || highest === Number.POSITIVE_INFINITY ? undefined : checkedAmount('max', highest);
  if (min !== undefined && max !== undefined && min > max)
    throw invalid(`min: must not be greater than max, got ${min} and ${max}`);
  return { path, by, min, max };
}

function isAmount(given: unknown): given is Amount {
  return typeof given === 'bigint' || Number.isFinite(given);
}

function checkedAmount(place: string, given: unknown): Amount {
  if (isAmount(given)) return given;
  const hint = isPlainObject(given) ? "; a nested field has a path, such as 'a.b'" : '';
  throw invalid(`${place}: must be a finite number, got ${shown(given)}${hint}`);
}

function checkPath(name: string, path: unknown): void {
  if (isPatchPath(path)) return;
  checkPathLength(name, path);
  throw invalid(`${name}: expected a path such as 'cents' or 'last.by', without __proto__; got ${shown(path)}`);
}

/** The result of a patch must not depend on the order of its parts. */
function checkApart(paths: readonly string[]): void {
  if (paths.length < 2) return;
  if (paths.includes('')) throw invalid('increment: a plain number has no fields to set or remove');
  const all = new Set<string>();
  for (const path of paths) {
    if (all.has(path)) throw invalid(`patch: changes ${shown(path)} twice`);
    all.add(path);
  }
  for (const path of paths) {
    const names = namesOf(path);
    for (let length = 1; length < names.length; length += 1) {
      const outer = pathOf(names.slice(0, length));
      if (all.has(outer)) throw invalid(`patch: changes both ${shown(outer)} and ${shown(path)}`);
    }
  }
}
