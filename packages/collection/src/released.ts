// The old forms that programs still import from this package. See `test/compat/README.md`.
import type { FirstOverloads, LastOverload } from './collection-calls.ts';
import type { CollectionOptions as WholeCollectionOptions } from './entries/collection-shape.ts';
import type { IndexPath, IndexOptions as WholeIndexOptions } from './indexes/index-calls.ts';
import type { MigrationContext } from './migration/migration-calls.ts';
import type { ValueSchema } from './values/value-schema.ts';

export { DatabaseSnapshot as WholeSnapshot, DatabaseTransaction as WholeTransaction } from './collection-readers.ts';
export type { MigrationSteps as WholeMigrationSteps } from './migration/migration-calls.ts';
export type { WholeCollectionOptions, WholeIndexOptions };

/** How a collection's keys and values are given and returned, without a codec of the program's own. */
export interface CollectionOptions extends WholeCollectionOptions {
  /** `'json'` unless given. A schema checks each value that is written. */
  readonly values?: 'json' | 'structured' | 'text' | 'bytes' | ValueSchema | undefined;
}

/** `WholeIndexOptions` whose fields are paths without options. */
export interface IndexOptions<Value = unknown> extends WholeIndexOptions<Value> {
  readonly on: IndexPath<Value> | readonly IndexPath<Value>[];
}

/** The steps of a program by their numbers, which are whole and above 0. No step has options. */
export type MigrationSteps = { readonly [step: number]: (context: MigrationContext) => unknown };

/** A `TypedCollectionFactory` that takes no schema together with the type of a tuple key, and whose indexes have no `clear`. */
export interface WholeCollectionFactory extends FirstOverloads<false>, LastOverload<false> {}
