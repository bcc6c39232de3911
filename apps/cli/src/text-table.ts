import { type ColumnWidths, layOutTable, type TablePart } from './table-layout.ts';
import type { Terminal, TextStyle } from './terminal.ts';
import { shownText } from './terminal-filter.ts';
import { widthOf, wordsOf, wrapped } from './text-width.ts';

/** The text of a cell, alone or with a style. The table applies the style after it has measured and wrapped the text. */
export type Cell = string | StyledCell;

interface StyledCell {
  readonly text: string;
  readonly style?: TextStyle | undefined;
}

/** The options of a {@link TextTable}. */
export interface TextTableOptions {
  /** The columns with users' own text, whose words may be broken. Elsewhere ids, addresses and times stay whole if there is room. */
  readonly freeText?: readonly string[];
}

/** Rows between two headings, so that a heading is in sight wherever a long table is read. */
const rowsPerPage = 200;
/** Cells up to this width are never wrapped to save room. */
const shortCell = 14;

/**
 * A text table whose rendering cost is linear in its cells. It comes in pages, each with the heading, and all columns keep their
 * widths from the first page to the last. On a terminal the table fits the terminal's width; in a pipe or file each row is one line.
 */
export class TextTable {
  readonly #terminal: Terminal;
  readonly #heading: readonly StyledCell[];
  readonly #freeText: readonly string[];
  readonly #rows: (readonly StyledCell[])[] = [];

  constructor(terminal: Terminal, names: readonly string[], { freeText = [] }: TextTableOptions = {}) {
    this.#terminal = terminal;
    this.#heading = names.map((text) => ({ text, style: 'bold' }));
    this.#freeText = freeText;
  }

  /** Rows so far, without headings. */
  get length(): number {
    return this.#rows.length;
  }

  /** Adds a row of as many cells as there are names. A line break in a cell is shown as a space, and control characters as on a terminal, even in a pipe. */
  push(...cells: readonly Cell[]): void {
    const row = this.#heading.map((_name, position) => {
      const cell = cells[position] ?? '';
      const { text, style } = typeof cell === 'string' ? { text: cell, style: undefined } : cell;
      const line = text.replace(/[\t\r\n]+/g, ' ');
      return { text: shownText(line), style };
    });
    this.#rows.push(row);
  }

  /** The table in pieces that follow each other, each of whole lines. */
  *pages(): Generator<string> {
    const room = this.#terminal.isOutputTty ? this.#terminal.columns : Number.POSITIVE_INFINITY;
    const widths = this.#heading.map(({ text }, position) => this.#widthsOf(text, position));
    for (const part of layOutTable(widths, room)) {
      const heading = this.#lines(part, this.#heading);
      const middle = rule(part, '├', '┼', '┤');
      yield `${rule(part, '┌', '┬', '┐')}${heading}`;
      for (let from = 0; from < this.#rows.length; from += rowsPerPage) {
        const rows = this.#rows.slice(from, from + rowsPerPage).map((row) => this.#lines(part, row));
        yield `${from === 0 ? '' : `${middle}${heading}`}${middle}${rows.join('')}`;
      }
      yield rule(part, '└', '┴', '┘');
    }
  }

  /** The whole table; for those that stay small. */
  toString(): string {
    return [...this.pages()].join('');
  }

  #widthsOf(name: string, position: number): ColumnWidths {
    const keepsWords = this.#terminal.isOutputTty && !this.#freeText.includes(name);
    let full = widthOf(name);
    let least = longestWord(name);
    for (const row of this.#rows) {
      const text = row[position]?.text ?? '';
      const width = widthOf(text);
      full = Math.max(full, width);
      if (width > least) least = Math.max(least, Math.min(width, shortCell), keepsWords ? longestWord(text) : 0);
    }
    return { full, least };
  }

  #lines({ isBoxed, columns }: TablePart, row: readonly StyledCell[]): string {
    const cells = columns.map(({ position, width }) => {
      const { text, style } = row[position] ?? { text: '' };
      return (widthOf(text) > width ? wrapped(text, width) : [text]).map((line) => {
        const styled = style === undefined || line === '' ? line : this.#terminal.style('output', style, line);
        return `${styled}${' '.repeat(Math.max(0, width - widthOf(line)))}`;
      });
    });
    const height = Math.max(...cells.map(({ length }) => length));
    return Array.from({ length: height }, (_, line) => {
      const texts = columns.map(({ width }, place) => cells[place]?.[line] ?? ' '.repeat(width));
      return isBoxed ? `│ ${texts.join(' │ ')} │\n` : `${texts.join('  ').trimEnd()}\n`;
    }).join('');
  }
}

function longestWord(text: string): number {
  return wordsOf(text).reduce((longest, word) => Math.max(longest, widthOf(word.trimEnd())), 0);
}

function rule({ isBoxed, columns }: TablePart, left: string, middle: string, right: string): string {
  if (isBoxed) return `${left}${columns.map(({ width }) => '─'.repeat(width + 2)).join(middle)}${right}\n`;
  return `${columns.map(({ width }) => '─'.repeat(width)).join('──')}\n`;
}
