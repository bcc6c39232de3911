import type { ValidationError } from '../coordination-error.ts';

/**
 * Marks a result whose text cannot be decrypted, and makes a read of that field throw. So the other results of a list or a watch stay
 * usable, and no program takes such a value for an empty or a missing one. The field is not enumerable: the result can be logged.
 */
export function withUnreadable<Rest extends object, Field extends string>(
  rest: Rest,
  field: Field,
  error: ValidationError,
): Rest & Readonly<Record<Field, string>> & { readonly unreadable: string } {
  const refuse = (): never => {
    throw error;
  };
  return Object.defineProperty({ ...rest, unreadable: error.message }, field, { get: refuse }) as never;
}
