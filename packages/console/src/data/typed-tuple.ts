import { encodeTuple, fieldOfText, tupleOfText } from '@flotilla/transaction';

/**
 * The bytes of a tuple as the console shows it. The brackets may be left out, and so may the quotes of a single part.
 *
 * @throws {TransactionError} with code `invalidArgument` that says what was expected where.
 */
export function keyOfTupleText(typed: string): Uint8Array {
  const text = typed.trim();
  if (/^[^[\]"',]+$/.test(text)) return encodeTuple('key', [fieldOfText(text)]);
  return encodeTuple('key', tupleOfText(`${text.startsWith('[') ? '' : '['}${text}${text.endsWith(']') ? '' : ']'}`));
}
