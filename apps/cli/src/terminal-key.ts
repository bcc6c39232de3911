import { utf8TextOf } from '@flotilla/runtime';
import { escapeTsvField } from './tsv-field.ts';

/** Turns the key of a listed pair into text for a person at a terminal. A pipe gets the key's bytes, which `load` reads back. */
export type TerminalKey = (key: Uint8Array) => string;

/** Shows a collection's tuple as a tuple, and bytes that are no text as `0x` and hexadecimal digits. Only collections need the formats of keys. */
export async function terminalKeys(isInCollection: boolean): Promise<TerminalKey> {
  const hexOf = (key: Uint8Array): string => `0x${Buffer.from(key).toString('hex')}`;
  const plain: TerminalKey = (key) => utf8TextOf(escapeTsvField(key)) ?? hexOf(key);
  if (!isInCollection) return plain;
  const { tupleTextOf } = await import('@flotilla/transaction');
  const { keyKindOf } = await import('@flotilla/transaction');
  return (key) => tupleTextOf(key) ?? (keyKindOf(key) === 'bytes' ? hexOf(key) : plain(key));
}
