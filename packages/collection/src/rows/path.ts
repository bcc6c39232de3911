// Paths of names that may hold dots. `txn-format/src/values/path.ts` has their spelling.
import { pathOf } from '@flotilla/txn-format';
import { invalid, shown } from '../call-options.ts';

type Name = string | number;

/** A name as a path has it. */
export type Spelled<One extends Name> = One extends `${string}.${string}` | '' ? `."${One}"` : `${One}`;

/** The first name of a path, and the path behind it, which is empty at the end. */
export type Steps<Path> = Path extends `."${infer First}".${infer Rest}`
  ? [First, Rest]
  : Path extends `."${infer Only}"`
    ? [Only, '']
    : Path extends `${infer First}.${infer Rest}`
      ? [First, Rest]
      : [Path & string, ''];

type Joined<Names> = Names extends readonly [infer Only extends Name]
  ? Spelled<Only>
  : Names extends readonly [infer First extends Name, ...infer Rest]
    ? `${Spelled<First>}.${Joined<Rest>}`
    : string;

/**
 * The path of these names, which may hold dots, for conditions, totals, indexes and patches. A number is a position in an array.
 *
 * @throws {TransactionError} with code `invalidArgument`.
 */
export function path<const Names extends readonly Name[]>(...names: Names): Joined<Names> {
  if (names.length === 0) throw invalid('path: needs a name');
  for (const name of names) {
    if (typeof name !== 'string' && !Number.isSafeInteger(name))
      throw invalid(`path: a name is a string or a whole number, got ${shown(name)}`);
  }
  return pathOf(names.map(String)) as Joined<Names>;
}
