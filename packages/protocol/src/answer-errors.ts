import type { KeyError } from './generated/kvrpcpb.ts';

/** The fields in which a store's answers tell what was in the way on a key. The calls of raw keys have a text in `error`. */
export interface KeyErrorFields {
  readonly error?: KeyError | string | undefined;
  readonly errors?: readonly KeyError[] | undefined;
  readonly pairs?: readonly KeyErrorFields[] | undefined;
}

/** The first error that an answer has for one of its keys. */
export function firstKeyError({ error, errors, pairs }: KeyErrorFields): KeyError | undefined {
  if (typeof error === 'object') return error;
  if (errors !== undefined && errors.length > 0) return errors[0];
  // The pairs of a pass are packed into bytes.
  if (!Array.isArray(pairs)) return undefined;
  for (const pair of pairs) if (pair.error !== undefined) return pair.error;
  return undefined;
}
