// The types of `patch`, by which a path that the values lack, or a value of another type, does not compile.
import type { TemporalDuration } from '@flotilla/runtime';
import type { Comparable } from '@flotilla/txn-format';
import type { CollectionCallOptions } from '../call-options.ts';
import type { ExpiryOptions } from '../entries/write-expiry.ts';
import type { Spelled } from '../rows/path.ts';

type Leaf = Comparable | ReadonlyMap<unknown, unknown> | ReadonlySet<unknown> | RegExp | TemporalDuration;

/** A field by its path. Below five levels, and within a value of unknown type, any path goes. */
interface Field<Path extends string, Type, IsOptional> {
  readonly path: Path;
  readonly type: Type;
  readonly isOptional: IsOptional;
}

type FieldsOf<Value, Before extends string = '', Depth extends readonly unknown[] = []> = unknown extends Value
  ? Field<`${Before}${string}`, unknown, true>
  : Value extends Leaf
    ? never
    : Value extends object
      ? Depth['length'] extends 5
        ? Field<`${Before}${string}`, unknown, true>
        : Value extends readonly (infer Item)[]
          ? FieldsThrough<`${Before}${number}`, Item, false, Depth>
          : {
              [Name in keyof Value & (string | number)]: FieldsThrough<
                `${Before}${Spelled<Name>}`,
                Value[Name],
                Record<never, never> extends Pick<Value, Name> ? true : false,
                Depth
              >;
            }[keyof Value & (string | number)]
      : never;

type FieldsThrough<Path extends string, Type, IsOptional, Depth extends readonly unknown[]> =
  Field<Path, Type, IsOptional> | FieldsOf<Type, `${Path}.`, [...Depth, unknown]>;

type AnyField = Field<string, unknown, boolean>;

type Amount<Type> = unknown extends Type
  ? number | bigint
  : Type extends number
    ? number
    : Type extends bigint
      ? bigint
      : never;

/** Any name that is no path of a number fails to compile, also where the values have no number at all. */
type ByPath<Paths> = [keyof Paths] extends [never] ? never : Paths;

type Amounts<Fields> = ByPath<{
  readonly [One in Extract<Fields, AnyField> as [Amount<One['type']>] extends [never] ? never : One['path']]?: Amount<
    One['type']
  >;
}>;

/** The keys of a record may have dots, so a path into its values matches the pattern of its keys too. */
type Settable<Fields, One extends AnyField> =
  Record<never, never> extends Record<One['path'], 1>
    ? Extract<Fields, { readonly path: One['path'] }>[keyof Extract<Fields, { readonly path: One['path'] }> & 'type']
    : One['type'];

type Assignments<Fields> = ByPath<{
  readonly [One in Extract<Fields, AnyField> as One['path']]?: Settable<Fields, One>;
}>;

/** Changes of one value, which need no read. A path names a field, as `'cents'`, `'last.by'` or `'lines.0.count'` do. */
export interface Patch<Value = unknown> {
  /** Adds to the fields at these paths, or to a value that is a plain number. A missing field counts as 0. */
  readonly increment?: Amount<Value> | Amounts<FieldsOf<Value>> | undefined;
  /** Sets fields. Objects that are missing on the way are made. */
  readonly set?: Assignments<FieldsOf<Value>> | undefined;
  /** Removes optional fields. One that is missing is no failure. */
  readonly remove?: readonly Extract<FieldsOf<Value>, Field<string, unknown, true>>['path'][] | undefined;
  /** The patch is refused if a sum would be less than this. One number holds for all sums of `increment`. */
  readonly min?: number | bigint | Amounts<FieldsOf<Value>> | undefined;
  /** The patch is refused if a sum would be greater than this. */
  readonly max?: number | bigint | Amounts<FieldsOf<Value>> | undefined;
  /** The value to which the patch is applied if the key is absent. Without it, the patch creates no entry. */
  readonly initial?: Value | undefined;
}

/** The `patch` of a collection. Its type parameter leaves the collection assignable to one of wider values, as in `WhereOption`. */
export interface PatchCall<Value, Key> {
  /**
   * Changes fields of the key's newest value, exactly once, and resolves with the new value. `ttlMs` and `expiresAt` apply when the key is created.
   *
   * @throws {BoundsError} if a sum would lie beyond `min` or `max`.
   * @throws {TransactionError} with code `notFound` if the key is absent, and the patch has no `initial`.
   */
  patch<Same = Value>(
    key: Key,
    patch: Patch<NoInfer<Same>>,
    options?: CollectionCallOptions & ExpiryOptions,
  ): Promise<Value>;
}
