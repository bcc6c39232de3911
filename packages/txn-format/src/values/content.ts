import { decodeStructured, isStructured } from '../structured-content.ts';
import { parseExactJson } from './json-digits.ts';

/**
 * The value in a stored content, which begins at `from`, as conditions and totals see it, whichever way the program has opened the
 * collection. `undefined` for what is neither JSON nor structured.
 */
export function comparedContent(bytes: Uint8Array, from = 0): unknown {
  try {
    if (isStructured(bytes, from)) return decodeStructured(bytes.subarray(from));
    return parseExactJson((Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes)).toString(undefined, from));
  } catch {
    return undefined;
  }
}
