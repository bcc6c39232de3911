import type { CloseWaits, Runtime } from '@flotilla/runtime';
import { type CollectionFactory, TransactionError } from '@flotilla/transaction';

/** What an adapter needs of a database. */
export interface AdaptedDatabase {
  readonly collection: CollectionFactory;
}

/** What the close of an adapter shares with the closes of its database's parts. */
export const closeWaitsOf = new WeakMap<object, { readonly runtime: Runtime; readonly waits: CloseWaits }>();

/**
 * Checks the first argument of an adapter. Other stores of Level and Keyv take a path or a URL there.
 *
 * @throws {TransactionError} with code `invalidArgument`.
 */
export function checkDatabase(adapter: string, database: AdaptedDatabase): void {
  if (typeof database?.collection === 'function') return;
  throw new TransactionError(
    'invalidArgument',
    `${adapter}: the first argument must be an open database, as in new ${adapter}(await open('./data'), 'name')`,
  );
}
