// The types of a page with an order, an offset or a total, by which a path that the values lack does not compile.
import type { Page } from '../entries/pager.ts';
import type { Direction, FieldPaths, OneOrMore } from './where-calls.ts';

/** The paths by which entries are sorted, in the order in which they count. */
export type OrderBy<Value = unknown> = OneOrMore<{
  readonly [Path in Extract<FieldPaths<Value>, string>]?: Direction;
}>;

/** The options of a sorted or numbered page. `Value` is a method's own type parameter, as in `WhereOption`. */
export interface ListingOptions<Value, Total extends boolean = boolean> {
  /** Sorts by these fields, and then by the key. That needs no index; the nodes look at the whole range. */
  readonly orderBy?: NoInfer<OrderBy<Value>> | undefined;
  /** Leaves out so many entries before the page. With a cursor they are counted from there. */
  readonly offset?: number | undefined;
  /** Also counts all entries of the range that meet `where`, in the snapshot of the page. */
  readonly total?: Total | undefined;
}

/** The nodes do not see a `filter`, and so cannot count or skip the entries that it leaves. */
export type FilterOrCount =
  { readonly filter?: undefined } | { readonly offset?: 0 | undefined; readonly total?: false | undefined };

/** What `page` resolves with. */
export type ListedPage<Value, Key, Total> = Page<Value, Key> &
  NoInfer<[Total] extends [true] ? { readonly total: number } : unknown>;
