// The types of `where` and `aggregate`, by which a path that the values lack, or a value of another type, does not compile.
import type { TemporalDuration } from '@flotilla/runtime';
import type { Comparable, OrderedTemporal, TuplePart } from '@flotilla/txn-format';
import type { brand, Compared, OfElements, Operator, Widened } from './operators.ts';
import type { Spelled, Steps } from './path.ts';

type Leaf = Comparable | ReadonlyMap<unknown, unknown> | RegExp | TemporalDuration;
type List<Item> = readonly Item[] | ReadonlySet<Item>;
type ElementOf<Field> = Field extends List<infer Item> ? Item : Field;

/** The paths of all fields, also of those in the elements of arrays. */
type PathsOf<Value, Depth extends readonly unknown[] = []> = unknown extends Value
  ? string
  : Depth['length'] extends 5
    ? string
    : Value extends Leaf
      ? never
      : Value extends List<infer Item>
        ? PathsThrough<number, Item, Depth> | (Item extends List<unknown> ? never : PathsOf<Item, Depth>)
        : Value extends object
          ? { [Name in keyof Value & (string | number)]: PathsThrough<Name, Value[Name], Depth> }[keyof Value &
              (string | number)]
          : never;

type PathsThrough<Name extends string | number, Field, Depth extends readonly unknown[]> =
  Spelled<Name> | `${Spelled<Name>}.${PathsOf<Field, [...Depth, unknown]>}`;

/** Collections of text or bytes may hold JSON, of which their type says nothing. */
type Shown<Value> = [Value] extends [Uint8Array] ? unknown : [Value] extends [string] ? unknown : Value;

type Property<Value, Name extends string, IsEach> = unknown extends Value
  ? unknown
  : Value extends Leaf
    ? never
    : Value extends List<infer Item>
      ? Name extends `${number}`
        ? Item
        : IsEach extends true
          ? Property<Item, Name, false>
          : never
      : Name extends keyof Value
        ? Value[Name]
        : Name extends `${infer Position extends keyof Value & number}`
          ? Value[Position]
          : never;

/** The field at a path. With `IsEach` the path may lead through arrays. */
type FieldAt<Value, Path, IsEach = false> = string extends Path
  ? unknown
  : Path extends ''
    ? Value
    : FieldAt<Property<Value, Steps<Path>[0], IsEach>, Steps<Path>[1], IsEach>;

type PartOf<Field> = unknown extends Field ? Comparable : Extract<Field, Comparable>;

/** What a path reaches, with the elements in the place of arrays. */
type ElementAt<Value, Path> = ElementOf<FieldAt<Value, Path, true>>;

type ElementPartAt<Value, Path> = PartOf<ElementAt<Shown<Value>, Path>>;

type PartAt<Value, Path> = PartOf<FieldAt<Shown<Value>, Path>>;

/** What an index holds of the field at a path. */
export type IndexedPart<Value, Path, IsEach> = Extract<
  IsEach extends true ? ElementPartAt<Value, Path> : PartAt<Value, Path>,
  Comparable
>;

/** An object that is a time. */
export type TimeObject = Date | (OrderedTemporal & { readonly [Symbol.toStringTag]: `Temporal.${DatedName}` });
type DatedName = 'Instant' | 'ZonedDateTime' | 'PlainDate' | 'PlainDateTime';

/** What a field of this type can be compared with. A string or a number may be a time, unless its type names its values. */
type Alike<Part> =
  | Part
  | (Part extends TimeObject ? TimeObject | string | number : never)
  | (string extends Part ? TimeObject : never)
  | (number extends Part ? bigint | TimeObject : never)
  | (bigint extends Part ? number : never);

type Operand<Part, More> = Alike<Part> | null | Compared<Widened<Alike<Part>>> | More | Operator<Operand<Part, More>>;

type Has<Element> = OfElements<ElementTest<Element>, PathsOf<Element>>;

type ElementTest<Element> =
  | Operand<PartOf<Element>, never>
  | OfElements<ElementTest<ElementOf<Element>>, PathsOf<ElementOf<Element>>>
  | ([PathsOf<Element>] extends [never] ? never : FieldTests<Element>)
  | Operator<ElementTest<Element>, PathsOf<Element>>;

/** `has` needs an array, at the end of its path or on the way. */
type HasAt<Value, Path, Field = FieldAt<Value, Path>> = unknown extends Field
  ? Has<ElementAt<Value, Path>>
  : [Field] extends [never]
    ? Has<ElementAt<Value, Path>>
    : Field extends List<unknown>
      ? Has<ElementAt<Value, Path>>
      : never;

type FieldTest<Element, More> = Alike<PartOf<Element>> | null | Operator<Operand<PartOf<Element>, More>>;

/** A spread of an operator is no object of paths. */
type FieldTests<Value> = {
  readonly [Path in PathsOf<Value> & string]?: FieldTest<ElementAt<Value, Path>, HasAt<Value, Path>>;
} & { readonly [brand]?: never };

type WholeTest<Value> =
  | FieldTests<Value>
  | Operand<PartOf<ElementOf<Value>>, Has<ElementOf<Value>>>
  | Operator<WholeTest<Value>, PathsOf<Value>>;

/**
 * A condition on the values of a collection: an object of paths, all of which must hold, or an operator for the whole value. A plain value
 * means equality, and `null` also matches a missing field. A path through an array tests its elements.
 */
export type Where<Value = unknown> =
  FieldTests<Shown<Value>> | Operator<WholeTest<Shown<Value>>, PathsOf<Shown<Value>>>;

/**
 * The option that narrows a range by the values of its entries. A method passes a type parameter of its own, whose default is the type of the values.
 * The compiler leaves that out when it compares two collections, so that one still fits the type of another with wider values.
 */
export interface WhereOption<Value> {
  /** Only the entries that meet this condition, which the nodes check. `{}` takes all, and `undefined` is refused. */
  // `NoInfer` around `Value` would keep a union from being taken apart, and leave only the paths that all its members have.
  readonly where?: NoInfer<Where<Value>>;
}

/** The paths at which the values can have one of these types. The empty path is the value itself. */
type PathTo<Value, Wanted, IsEach = false, Path = PathsOf<Shown<Value>> | ''> = Path extends string
  ? [Extract<IsEach extends true ? ElementPartAt<Value, Path> : PartAt<Value, Path>, Wanted>] extends [never]
    ? never
    : Path
  : never;

/** An item, or a list of such. */
export type OneOrMore<Item> = Item | readonly Item[];

/** From the lowest value, or from the highest. */
export type Direction = 'asc' | 'desc';

/** A total that was not asked for has no direction, and a list of paths has one for each. */
type DirectionOf<Paths> = Paths extends readonly (infer Path extends string)[]
  ? { readonly [One in Path]?: Direction }
  : Direction;

/** What groups are sorted by, in the order in which it counts. */
type GroupOrderBy<Sum, Min, Max> = OneOrMore<{
  readonly count?: Direction;
  readonly sum?: DirectionOf<Sum>;
  readonly min?: DirectionOf<Min>;
  readonly max?: DirectionOf<Max>;
  readonly group?: Direction;
}>;

/** A part of a tuple key, counted from 0. */
interface KeyPart {
  readonly keyPart: number;
}

type TimeSource<Value> = PathTo<Value, TimeObject | number | bigint | string, true> | KeyPart;

/** What the entries of a group share: a field or an element of an array, a part of their tuple key, or the day or month of a time, as `'2024-03-31'` or `'2024-03'`. */
export type GroupBy<Value = unknown> =
  | PathTo<Value, Comparable, true>
  | KeyPart
  | { readonly day: TimeSource<Value>; readonly timeZone: string }
  | { readonly month: TimeSource<Value>; readonly timeZone: string };

/** Bigints add up to a bigint, but no entries to the number 0. */
type SumAt<Value, Path> =
  unknown extends ElementAt<Shown<Value>, Path>
    ? number
    : [Extract<ElementPartAt<Value, Path>, bigint>] extends [never]
      ? number
      : bigint | ([Extract<ElementPartAt<Value, Path>, number>] extends [never] ? 0 : number);

type Sums<Value, Paths> = Paths extends readonly (infer Path extends string)[]
  ? { readonly [One in Path]: SumAt<Value, One> }
  : SumAt<Value, Paths>;

type Extremes<Value, Paths> = Paths extends readonly (infer Path extends string)[]
  ? { readonly [One in Path]: ElementPartAt<Value, One> | null }
  : ElementPartAt<Value, Paths> | null;

type KeyPartOf<Key, At> = Key extends readonly unknown[] ? (At extends keyof Key ? Key[At] : TuplePart) : TuplePart;

type GroupPart<Value, Key, By> =
  | (By extends string
      ? ElementPartAt<Value, By>
      : By extends KeyPart
        ? NonNullable<KeyPartOf<Key, By['keyPart']>>
        : string)
  | null;

type GroupOf<Value, Key, By> = By extends readonly unknown[]
  ? { readonly [At in keyof By]: GroupPart<Value, Key, By[At]> }
  : GroupPart<Value, Key, By>;

type IfAsked<Paths, Members> = [Paths] extends [never] ? unknown : Members;

type TotalsOf<Value, Sum, Min, Max> = { readonly count: number } & IfAsked<Sum, { readonly sum: Sums<Value, Sum> }> &
  IfAsked<Min, { readonly min: Extremes<Value, Min> }> &
  IfAsked<Max, { readonly max: Extremes<Value, Max> }>;

/** Which totals `aggregate` gives beside the count. A list of paths gives an object with a total for each. */
export interface TotalsOptions<Sum, Min, Max, By> {
  /** Adds up the numbers at a path, and refuses any other field but null. A whole total of numbers is refused if a number would round it. */
  readonly sum?: Sum;
  /** The lowest field; `null` if no entry has one. */
  readonly min?: Min;
  /** The highest field; `null` if no entry has one. */
  readonly max?: Max;
  /** Gives a list of groups, in the order of `group`. Without a `limit` there may be up to 10,000. */
  readonly groupBy?: By;
  /** Sorts the groups by `count` or by a total, as `{ sum: 'desc' }` does, and then by `group`. */
  readonly orderBy?: NoInfer<GroupOrderBy<Sum, Min, Max>> | undefined;
  /** Gives only the first groups, of up to two million. */
  readonly limit?: number | undefined;
}

/** What `sum` takes. */
export type SumPaths<Value> = OneOrMore<PathTo<Value, number | bigint, true>>;

/** What `min` and `max` take. */
export type FieldPaths<Value> = OneOrMore<PathTo<Value, Comparable, true>>;

/** What `groupBy` takes. */
export type Groupings<Value> = OneOrMore<GroupBy<Value>>;

/** What `aggregate` resolves with: the totals, or with `groupBy` those of each group. */
export type Aggregated<Value, Key, Sum, Min, Max, By> = [By] extends [never]
  ? TotalsOf<Value, Sum, Min, Max>
  : ({ readonly group: GroupOf<Value, Key, By> } & TotalsOf<Value, Sum, Min, Max>)[];

/** The `aggregate` of a collection or an index. */
export interface AggregateCall<Value, Key, Range, Options> {
  /** Counts and adds up the entries of a range in one snapshot. The nodes do that, and send only the totals. */
  aggregate<
    const Sum extends SumPaths<Value> = never,
    const Min extends FieldPaths<Value> = never,
    const Max extends FieldPaths<Value> = never,
    const By extends Groupings<Value> = never,
    Same = Value,
  >(
    range?: Range & WhereOption<Same> & TotalsOptions<Sum, Min, Max, By> & Options,
    options?: Options,
  ): Promise<NoInfer<Aggregated<Value, Key, Sum, Min, Max, By>>>;
}
