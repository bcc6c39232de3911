import { assert, utf8TextOf } from '@flotilla/runtime';
import type { StoredEntry } from '../stored-entry.ts';
import { formulaGuard } from './column-type.ts';
import { expiryField } from './expiry-field.ts';
import { field, guardedEncoding } from './table-records.ts';

/** The first line, with the mark by which spreadsheets know UTF-8. */
export function tableHeading(separator: ',' | '\t', hasExpiries: boolean): string {
  return `\ufeff${['key', 'value', 'encoding', ...(hasExpiries ? [expiryField] : [])].join(separator)}\r\n`;
}

/** An entry as a row under that heading. */
export function tableRow({ expiresAt, key, value }: StoredEntry, separator: ',' | '\t', hasExpiries: boolean): string {
  assert(hasExpiries || expiresAt === undefined, 'a table has a column for the expiries of its entries');
  const expiry = hasExpiries ? [expiresAt?.toISOString() ?? ''] : [];
  return `${[...pairCells(key, value), ...expiry].join(separator)}\r\n`;
}

/**
 * A pair as cells that `load` reads back byte for byte, and a spreadsheet opens without running anything in them.
 *
 * Spreadsheets take text for a formula that begins with one of a few characters. Such a text gets an apostrophe in front, and the third
 * column says so. What is no text, or holds characters that spreadsheets lose, is written in hexadecimal.
 */
function pairCells(key: Uint8Array, value: Uint8Array): string[] {
  const texts = [utf8TextOf(key), utf8TextOf(value)];
  if (texts.some((text) => text === undefined || hasLostCharacters(text))) {
    const hex = [key, value].map((bytes) => Buffer.from(bytes).toString('hex'));
    return [...hex, 'hex'];
  }
  const [keyText = '', valueText = ''] = texts;
  const isGuarded = isFormula(keyText) || isFormula(valueText);
  const guard = isGuarded ? formulaGuard : '';
  // `load` passes over a row whose cells are all blank.
  const plain = `${keyText}${valueText}`.trim() === '' ? 'utf8' : '';
  return [field(`${guard}${keyText}`), field(`${guard}${valueText}`), isGuarded ? guardedEncoding : plain];
}

/** Control characters other than tab and line ends, and the mark of byte order. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for.
const lost = /[\u0000-\u0008\u000b\u000c\u000e-\u001f\u007f\ufeff]/;

/** Whether a text would not survive in a cell. */
export function hasLostCharacters(text: string): boolean {
  return lost.test(text);
}

/** Source: OWASP, CSV injection; with the wide forms that some spreadsheets take for the same. Numbers are harmless. */
export function isFormula(text: string): boolean {
  return /^\s*[=+\-@\uff1d\uff0b\uff0d\uff20]|^[\t\r\n]/.test(text) && !/^[+-]?\d+([.,]\d+)?$/.test(text);
}
