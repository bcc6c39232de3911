import { utf8TextOf } from '@flotilla/runtime';
import { formulaGuard } from './column-type.ts';
import { guardedEncoding } from './table-records.ts';

/** The first line, with the mark by which spreadsheets know UTF-8. */
export function tableHeading(separator: ',' | '\t'): string {
  return `\ufeffkey${separator}value${separator}encoding\r\n`;
}

/**
 * A pair as a row that `load` reads back byte for byte, and a spreadsheet opens without running anything in it.
 *
 * Spreadsheets take text for a formula that begins with one of a few characters. Such a text gets an apostrophe in front, and the third
 * column says so. What is no text, or holds characters that spreadsheets lose, is written in hexadecimal.
 */
export function tableRow(key: Uint8Array, value: Uint8Array, separator: ',' | '\t'): string {
  const texts = [utf8TextOf(key), utf8TextOf(value)];
  if (texts.some((text) => text === undefined || hasLostCharacters(text))) {
    const hex = [key, value].map((bytes) => Buffer.from(bytes).toString('hex'));
    return `${[...hex, 'hex'].join(separator)}\r\n`;
  }
  const [keyText = '', valueText = ''] = texts;
  const isGuarded = isFormula(keyText) || isFormula(valueText);
  const guard = isGuarded ? formulaGuard : '';
  // `load` passes over a row whose cells are all blank.
  const plain = `${keyText}${valueText}`.trim() === '' ? 'utf8' : '';
  const fields = [field(`${guard}${keyText}`), field(`${guard}${valueText}`), isGuarded ? guardedEncoding : plain];
  return `${fields.join(separator)}\r\n`;
}

/** Control characters other than tab and line ends, the mark of byte order, and what stands for characters that could not be read. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for.
const lost = /[\u0000-\u0008\u000b\u000c\u000e-\u001f\u007f\ufeff\ufffd]/;

/** Whether a text would not survive in a cell. */
export function hasLostCharacters(text: string): boolean {
  return lost.test(text);
}

/** Source: OWASP, CSV injection; with the wide forms that some spreadsheets take for the same. Numbers are harmless. */
export function isFormula(text: string): boolean {
  return /^\s*[=+\-@\uff1d\uff0b\uff0d\uff20]|^[\t\r\n]/.test(text) && !/^[+-]?\d+([.,]\d+)?$/.test(text);
}

/** A text as a cell, in quotes where it needs them. */
export function field(text: string): string {
  return /[",;\t\r\n]|^\s|\s$/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
