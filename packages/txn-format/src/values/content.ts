// Content that is neither JSON nor well-formed CBOR has no fields, on every machine. Any other failure to decode depends on the process, as
// with a time zone that only a later Node.js knows. It fails the call, because an answer without that entry would be silently wrong.
import { isBuiltInError } from '@flotilla/runtime';
import { RowWorkError } from '../row-work-error.ts';
import { decodeStructured, isStructured } from '../structured-content.ts';
import { parseExactJson } from './json-digits.ts';

/**
 * The value in a stored content, which begins at `from`, as conditions and totals see it, whichever way the program has opened the
 * collection. `undefined` for what is neither JSON nor structured.
 *
 * @throws {RowWorkError} for a value that this process cannot decode.
 */
export function comparedContent(bytes: Uint8Array, from = 0): unknown {
  try {
    if (isStructured(bytes, from)) return decodeStructured(bytes.subarray(from));
    return parseExactJson((Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes)).toString(undefined, from));
  } catch (error) {
    const reason = reasonOfFailedDecoding(error, bytes, from);
    if (reason !== undefined) throw new RowWorkError(reason, { cause: error });
    return undefined;
  }
}

/** What users are told of the error with which the decoding of a content has failed; `undefined` if it is neither JSON nor structured. */
export function reasonOfFailedDecoding(error: unknown, bytes: Uint8Array, from: number): string | undefined {
  const { message } = error as Error;
  const isMalformed = isStructured(bytes, from)
    ? message.startsWith('CBOR decode error')
    : isBuiltInError(error, 'SyntaxError');
  // The message may quote the value, which can be long.
  return isMalformed ? undefined : `Node.js cannot decode a value of the collection: ${message.slice(0, 200)}`;
}
