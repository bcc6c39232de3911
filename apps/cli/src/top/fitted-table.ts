// A table with one line for each row, for a screen that is drawn again and again. Unlike `TextTable` it leaves out what does not fit.
import { shownText } from '../terminal-filter.ts';
import { shortened, widthOf } from '../text-width.ts';

/** A column of a fitted table. */
export interface FittedColumn<Row> {
  readonly title: string;
  readonly cell: (row: Row) => string;
  /** Text stands on the left, and may be cut. Numbers stand on the right. */
  readonly isText?: boolean;
  /** A narrow screen lacks the columns with the highest numbers here. */
  readonly spare?: number;
}

/** Columns are left out rather than that a text is cut to less than this. */
const leastText = 16;
const gap = '  ';

/** The heading and the rows, in `room` columns if that can be done. */
export function fittedLines<Row>(rows: readonly Row[], columns: readonly FittedColumn<Row>[], room: number): string[] {
  let sized = columns.map(({ cell, isText = false, spare = 0, title }) => {
    const cells = [title, ...rows.map((row) => shownText(cell(row)).replace(/[\t\n]/g, ' '))];
    return { cells, isText, spare, width: cells.reduce((widest, text) => Math.max(widest, widthOf(text)), 0) };
  });
  const excessAt = (textWidth: number): number =>
    sized.reduce((sum, { isText, width }) => sum + gap.length + (isText ? Math.min(width, textWidth) : width), 0) -
    gap.length -
    room;
  for (let spare = Math.max(...sized.map((column) => column.spare)); spare > 0 && excessAt(leastText) > 0; spare -= 1) {
    sized = sized.filter((column) => column.spare < spare);
  }
  let textWidth = Math.max(...sized.map(({ width }) => width));
  while (textWidth > 4 && excessAt(textWidth) > 0) textWidth -= 1;
  return Array.from({ length: rows.length + 1 }, (_, line) => {
    const texts = sized.map(({ cells, isText, width }) => {
      const fitted = isText ? Math.min(width, textWidth) : width;
      const text = shortened(cells[line] ?? '', fitted);
      const padding = ' '.repeat(Math.max(0, fitted - widthOf(text)));
      return isText ? text + padding : padding + text;
    });
    return texts.join(gap).trimEnd();
  });
}
