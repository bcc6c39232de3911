import { types } from 'node:util';
import { TransactionError } from './transaction-error.ts';

/** Any iterable but a string, whose characters nobody means. */
export type Many<Item> = Iterable<Item> & object;

const usedIterators = new WeakSet<object>();

/**
 * The items of a call that takes many. A string or bytes are one key that was given by mistake. An iterator would be empty the second time,
 * as in the second run of a transaction's closure, and so serves only one call.
 *
 * @throws {TransactionError} with code `invalidArgument`.
 */
export function checkedIterable<Item>(field: string, given: Many<Item>): Iterable<Item> {
  if (Array.isArray(given)) return given;
  const isBytes = types.isUint8Array(given);
  if (typeof given !== 'object' || isBytes || typeof given?.[Symbol.iterator] !== 'function') {
    const kind = isBytes ? 'bytes' : given === null ? 'null' : typeof given;
    throw new TransactionError('invalidArgument', `${field}: must be an array or another iterable, got ${kind}`);
  }
  if (usedIterators.has(given))
    throw new TransactionError('invalidArgument', `${field}: an earlier call has used this iterator up; pass an array`);
  if (given instanceof Iterator) usedIterators.add(given);
  return given;
}
