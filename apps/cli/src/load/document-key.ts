// A document's key is the text of one field, or the tuple of several.
import { hasCode } from '@flotilla/runtime';
import { encodeTuple } from '@flotilla/transaction';
import { stringOf } from './json-members.ts';

/** The fields that `--key` names, with commas between them. A field that has the whole name comes first. None without the option. */
export function keyNamesOf(option: string | undefined, hasField: (name: string) => boolean): readonly string[] {
  if (option === undefined) return [];
  return option.includes(',') && !hasField(option) ? option.split(',').map((name) => name.trim()) : [option];
}

/** The key that one field stands for: its text, or the digits of a whole number, also of one that is written as `3.0` or `1E+06`. */
export function keyOf(json: string): string | undefined {
  if (/^-?\d+$/.test(json)) return json;
  const [, whole, fraction = '', exponent = '0'] = /^(-?\d+)(?:\.(\d{1,99}))?(?:e([+-]?\d{1,2}))?$/i.exec(json) ?? [];
  if (whole === undefined) return stringOf(json);
  const scale = Number(exponent) - fraction.length;
  const [digits, power] = [BigInt(whole + fraction), 10n ** BigInt(Math.abs(scale))];
  if (scale >= 0) return String(digits * power);
  return digits % power === 0n ? String(digits / power) : undefined;
}

function tuplePartOf(json: string): string | number | bigint | boolean | undefined {
  const value: unknown = JSON.parse(json);
  if (typeof value !== 'number') return typeof value === 'string' || typeof value === 'boolean' ? value : undefined;
  return /^-?\d+$/.test(json) && !Number.isSafeInteger(value) ? BigInt(json) : value;
}

/** The key of these fields, each as JSON text; `undefined` if they make no tuple. */
export function tupleKeyOf(fields: readonly string[]): Uint8Array | undefined {
  const parts = fields.map(tuplePartOf);
  try {
    return parts.every((part) => part !== undefined) ? encodeTuple('key', parts) : undefined;
  } catch (error) {
    if (hasCode(error, 'invalidArgument')) return undefined;
    throw error;
  }
}
