// A bound that is missing by mistake must not make `clear` delete everybody's entries.
import { callOptions, checkRange, invalid, shown } from '../call-options.ts';
import { boundOptions } from '../entries/collection-shape.ts';
import { equalParts } from '../entries/part-bounds.ts';
import { whereOption } from '../rows/where.ts';

const clearOptions = { ...callOptions, ...boundOptions, ...whereOption, all: true };

/**
 * Checks the argument of a `clear` that has one. It needs a bound, a condition, or `all: true`. `noun` is what errors call a part.
 *
 * @throws {TransactionError} with code `invalidArgument`.
 */
export function checkClearRange(range: unknown, noun: 'field' | 'part'): void {
  if (range === undefined) refuseEmpty('the range undefined');
  checkRange('clear', range, clearOptions);
  equalParts(range as object, noun);
  const given = Object.entries(range as object).filter(([name]) => !Object.hasOwn(callOptions, name));
  if (given.length === 0) refuseEmpty('a range without a bound');
  if (given.some(([name, value]) => name === 'all' && (value !== true || given.length > 1)))
    throw invalid('clear: all must be true, and cannot be combined with a bound or with where');
  for (const [name, bound] of given) {
    // `equals` cannot widen a range, since it stands for whole parts.
    if (name !== 'equals' && Object.hasOwn(boundOptions, name) && isEmptyBound(bound))
      refuseEmpty(`${name}: ${shown(bound)}`);
  }
}

/** Whether a bound is `undefined`, or a text, a tuple or bytes of no length. */
export function isEmptyBound(bound: unknown): boolean {
  const hasLength = typeof bound === 'string' || Array.isArray(bound) || ArrayBuffer.isView(bound);
  return bound === undefined || (hasLength && (bound as ArrayLike<unknown>).length === 0);
}

/** Refuses a `clear` that has got `what`. */
export function refuseEmpty(what: string): never {
  throw invalid(
    `clear: got ${what}, which may delete more than was meant; leave an open bound out, and write clear() for all entries, or clear({ all: true, signal, timeoutMs })`,
  );
}
