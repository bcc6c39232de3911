import { TransactionError } from '@flotilla/transaction';
import type { Database } from './database.ts';

/**
 * Checks the first argument of an adapter. Other stores of Level and Keyv take a path or a URL there.
 *
 * @throws {TransactionError} with code `invalidArgument`.
 */
export function checkDatabase(adapter: string, database: Pick<Database, 'collection'>): void {
  if (typeof database?.collection === 'function') return;
  throw new TransactionError(
    'invalidArgument',
    `${adapter}: the first argument must be an open database, as in new ${adapter}(await open('./data'), 'name')`,
  );
}
