import { type ColumnFamily, columnFamilies, isColumnFamily } from '@flotilla/engine';
import { isForTransactions, transactionalKeyPrefix } from '@flotilla/region';

/** Why a request's name for a column family is none. */
export function columnFamilyRefusal(name: string): string | undefined {
  if (name === '' || isColumnFamily(name)) return undefined;
  return `unknown column family; one of ${columnFamilies.join(', ')} is meant`;
}

/** The column family that a checked request names; none means `default`. */
export function resolveColumnFamily(name: string): ColumnFamily {
  return name === '' ? 'default' : (name as ColumnFamily);
}

/** Whether raw calls may use the key. Lock and write records under the prefix of transactions are reserved for transactions. */
export function isForRawCalls(key: Uint8Array, family: ColumnFamily): boolean {
  return key[0] !== transactionalLetter || (family === 'default' && !isForTransactions(key));
}

const transactionalLetter = transactionalKeyPrefix.charCodeAt(0);
