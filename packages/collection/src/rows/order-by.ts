// From the option `orderBy` of `page` and of `aggregate` to an order as data.
import { isPlainObject } from '@flotilla/runtime';
import { type GroupOrder, isFieldPath, rowWorkLimits, type SortField, type TotalsSpec } from '@flotilla/txn-format';
import { invalid, shown } from '../call-options.ts';
import { checkPathLength } from '../path-length.ts';

/** The fields by which a page is sorted; none for `undefined` and `{}`. @throws {TransactionError} with code `invalidArgument`. */
export function sortFieldsIn(given: unknown): SortField[] {
  return termsIn(given, "{ cents: 'desc' }").map(([path, direction]) => {
    checkPathLength('orderBy', path);
    if (isFieldPath(path)) return { path, isDescending: isDescending(path, direction) };
    throw invalid(`orderBy: expected a path such as 'cents' or 'price.net', got ${shown(path)}`);
  });
}

/** The columns by which groups are sorted. @throws {TransactionError} with code `invalidArgument`. */
export function groupOrderIn(given: unknown, spec: TotalsSpec): GroupOrder[] {
  return termsIn(given, "{ sum: 'desc' }").flatMap(([of, direction]): GroupOrder[] => {
    if (of === 'count') return [{ of, at: 0, isDescending: isDescending(of, direction) }];
    if (of === 'group') return spec.groupBy.map((_, at) => ({ of, at, isDescending: isDescending(of, direction) }));
    if (of !== 'sum' && of !== 'min' && of !== 'max')
      throw invalid(`orderBy: groups sort by count, sum, min, max or group, got ${shown(of)}`);
    const paths = spec[of];
    if (paths.length === 0) throw invalid(`orderBy: ${of} needs the option ${of}`);
    if (isPlainObject(direction)) {
      return Object.entries(direction).map(([path, own]) => {
        if (paths.includes(path)) return { of, at: paths.indexOf(path), isDescending: isDescending(path, own) };
        throw invalid(`orderBy: ${of} has the paths ${shown(paths)}, got ${shown(path)}`);
      });
    }
    if (paths.length === 1) return [{ of, at: 0, isDescending: isDescending(of, direction) }];
    throw invalid(
      `orderBy: ${of} has several paths; name one, as in ${shown({ [of]: { [paths[0] as string]: 'desc' } })}`,
    );
  });
}

/** The names in their order. JavaScript puts a name such as `'2'` first in its object, so a list of objects is taken too. */
function termsIn(given: unknown, example: string): [name: string, direction: unknown][] {
  if (given === undefined) return [];
  const terms = (Array.isArray(given) ? Array.from(given) : [given]).flatMap((one) => {
    if (!isPlainObject(one))
      throw invalid(`orderBy: expected an object such as ${example}, or a list of such; got ${shown(given)}`);
    const named = Object.entries(one);
    if (named.length < 2 || !named.some(([name]) => /^(?:0|[1-9]\d*)$/.test(name))) return named;
    throw invalid(
      `orderBy: JavaScript moves a number first in ${shown(one)}; give a list with an object for each path`,
    );
  });
  if (terms.length <= rowWorkLimits.paths) return terms;
  throw invalid(`orderBy: has ${terms.length} fields, the limit is ${rowWorkLimits.paths}`);
}

function isDescending(name: string, direction: unknown): boolean {
  if (direction === 'asc' || direction === 'desc') return direction === 'desc';
  const hint = isPlainObject(direction) ? ". A nested field has a path, such as 'a.b'" : '';
  throw invalid(`orderBy: ${shown(name)}: expected 'asc' or 'desc', got ${shown(direction)}${hint}`);
}
