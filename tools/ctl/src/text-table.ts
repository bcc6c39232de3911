import { stripVTControlCharacters } from 'node:util';
import stringWidth from 'string-width';
import type { Terminal } from './terminal.ts';

/** Rows between two headings, so that a heading is in sight wherever a long table is read. */
const rowsPerPage = 200;

/**
 * A text table whose rendering cost is linear in its cells. It comes in pages, each with the heading, and all columns keep their
 * widths from the first page to the last.
 */
export class TextTable {
  readonly #names: readonly string[];
  readonly #heading: readonly string[];
  readonly #widths: number[];
  readonly #rows: (readonly string[])[] = [];

  constructor(terminal: Terminal, names: readonly string[]) {
    this.#names = names;
    this.#heading = names.map((name) => terminal.style('output', 'bold', name));
    this.#widths = names.map(widthOf);
  }

  /** Rows so far, without headings. */
  get length(): number {
    return this.#rows.length;
  }

  /** Adds a row of as many cells as there are names. A cell is one line; a line break is shown as a space. */
  push(...cells: readonly string[]): void {
    const row = this.#names.map((_name, column) => (cells[column] ?? '').replace(/[\t\r\n]+/g, ' '));
    for (const [column, cell] of row.entries()) {
      this.#widths[column] = Math.max(this.#widths[column] ?? 0, widthOf(cell));
    }
    this.#rows.push(row);
  }

  /** The table in pieces that follow each other, each of whole lines. */
  *pages(): Generator<string> {
    yield `${this.#rule('┌', '┬', '┐')}${this.#line(this.#heading)}`;
    for (let from = 0; from < this.#rows.length; from += rowsPerPage) {
      const heading = from === 0 ? '' : `${this.#rule('├', '┼', '┤')}${this.#line(this.#heading)}`;
      const rows = this.#rows.slice(from, from + rowsPerPage).map((row) => this.#line(row));
      yield `${heading}${this.#rule('├', '┼', '┤')}${rows.join('')}`;
    }
    yield this.#rule('└', '┴', '┘');
  }

  /** The whole table; for those that stay small. */
  toString(): string {
    return [...this.pages()].join('');
  }

  #rule(left: string, middle: string, right: string): string {
    return `${left}${this.#widths.map((width) => '─'.repeat(width + 2)).join(middle)}${right}\n`;
  }

  #line(cells: readonly string[]): string {
    const padded = cells.map((cell, column) => ` ${cell}${' '.repeat((this.#widths[column] ?? 0) - widthOf(cell))} `);
    return `│${padded.join('│')}│\n`;
  }
}

/** Characters that are one column wide: the letters, digits and signs of which most cells are made. */
const plainText = /^[ -~¡-¬®-ÿ–…∞✓]*$/;

/** Columns that a text takes in a terminal. Most texts are plain, and their length is their width: measuring others takes long. */
function widthOf(text: string): number {
  if (plainText.test(text)) return text.length;
  const shown = stripVTControlCharacters(text);
  return plainText.test(shown) ? shown.length : stringWidth(shown);
}
