// The paths of a value's type, so that an index on a field which the type lacks does not compile.

import type { TemporalDuration } from '@flotilla/runtime';
import type { Comparable } from '@flotilla/txn-format';
import type { Spelled, Steps } from '../rows/path.ts';

/** What an index can sort by: a string, a number, a bigint, a boolean, bytes, a Date, or a Temporal value that has an order. */
export type IndexPart = Comparable;

type Leaf = IndexPart | ReadonlyMap<unknown, unknown> | ReadonlySet<unknown> | RegExp | TemporalDuration;

type PathsOf<Value, Depth extends readonly unknown[]> = unknown extends Value
  ? string
  : Depth['length'] extends 5
    ? string
    : Value extends Leaf
      ? never
      : Value extends readonly (infer Item)[]
        ? PathsThrough<number, Item, Depth>
        : Value extends object
          ? { [Name in keyof Value & (string | number)]: PathsThrough<Name, Value[Name], Depth> }[keyof Value &
              (string | number)]
          : never;

type PathsThrough<Name extends string | number, Field, Depth extends readonly unknown[]> =
  PathTo<Name, Field> | `${Spelled<Name>}.${PathsOf<Field, [...Depth, unknown]>}`;

type PathTo<Name extends string | number, Field> = unknown extends Field
  ? Spelled<Name>
  : Field extends IndexPart
    ? Spelled<Name>
    : never;

/** The paths, such as `'profile.joined'`, of the fields of a value that an index can have. Any string for a value of unknown type. */
export type IndexPath<Value> = [Value] extends [string | Uint8Array] ? string : PathsOf<Value, []>;

type ElementOf<Field> = Field extends readonly (infer Item)[] | ReadonlySet<infer Item> ? Item : Field;

type ElementPathsOf<Value, Depth extends readonly unknown[]> = unknown extends Value
  ? string
  : Depth['length'] extends 5
    ? string
    : Value extends Leaf | readonly unknown[]
      ? never
      : Value extends object
        ? {
            [Name in keyof Value & (string | number)]: ElementPathsThrough<Name, ElementOf<Value[Name]>, Depth>;
          }[keyof Value & (string | number)]
        : never;

type ElementPathsThrough<Name extends string | number, Element, Depth extends readonly unknown[]> =
  PathTo<Name, Element> | `${Spelled<Name>}.${ElementPathsOf<Element, [...Depth, unknown]>}`;

/** The paths that a field with `each` can have. They may end at an array or a Set, as `'tags'` does, or lead through one, as `'lines.sku'`. */
export type ElementPath<Value> = [Value] extends [string | Uint8Array] ? string : ElementPathsOf<ElementOf<Value>, []>;

/** What an index can hold of the field at a path. */
type PartAt<Value, Path extends string> = unknown extends Value
  ? IndexPart
  : Steps<Path>[1] extends ''
    ? PartOf<Property<Value, Steps<Path>[0]>>
    : PartAt<Property<Value, Steps<Path>[0]>, Steps<Path>[1]>;

type PartOf<Field> = unknown extends Field ? IndexPart : Extract<Field, IndexPart>;

type Property<Value, Name extends string> = Value extends readonly (infer Item)[]
  ? Item
  : Name extends keyof Value
    ? Value[Name]
    : Name extends `${infer Position extends keyof Value & number}`
      ? Value[Position]
      : never;

/** The values that the entries of an index have at some paths. `null` also matches a missing field. */
export type IndexWhere<Value> = {
  readonly [Path in IndexPath<Value> & string]?: (string extends Path ? IndexPart : PartAt<Value, Path>) | null;
};
