/** The room that a column of a table needs. */
export interface ColumnWidths {
  /** The width at which no cell wraps. */
  readonly full: number;
  /** The least width at which the wrapped cells are still easy to read. */
  readonly least: number;
}

/** Columns that are printed side by side. */
export interface TablePart {
  /** Whether lines are drawn around the cells. Without them, two spaces stand between columns. */
  readonly isBoxed: boolean;
  /** The position of each column in the table, and its width. */
  readonly columns: readonly { readonly position: number; readonly width: number }[];
}

/**
 * Fits a table into `room` columns of a terminal without leaving anything out. The first of these that fits is taken: a box whose cells wrap
 * where they have to; the same without the box; several boxes below each other, each of which repeats the first column.
 */
export function layOutTable(widths: readonly ColumnWidths[], room: number): TablePart[] {
  const columns = widths.map((column, position) => ({ ...column, position }));
  for (const isBoxed of [true, false]) {
    if (fits(columns, isBoxed, room)) return [partOf(columns, isBoxed, room)];
  }
  const [first, ...others] = columns;
  if (first === undefined) return [];
  let group = [first];
  const groups = [group];
  for (const column of others) {
    if (group.length > 1 && !fits([...group, column], true, room)) {
      group = [first];
      groups.push(group);
    }
    group.push(column);
  }
  return groups.map((each) => partOf(each, true, room));
}

interface Column extends ColumnWidths {
  readonly position: number;
}

function fits(columns: readonly Column[], isBoxed: boolean, room: number): boolean {
  return columns.reduce((sum, { least }) => sum + least, frameWidth(columns.length, isBoxed)) <= room;
}

function frameWidth(columns: number, isBoxed: boolean): number {
  return isBoxed ? 3 * columns + 1 : 2 * (columns - 1);
}

/** The widest character takes two columns. */
const narrowest = 2;

/** Narrows the widest columns first, and goes below a column's least width only in a terminal that leaves no other choice. */
function partOf(columns: readonly Column[], isBoxed: boolean, room: number): TablePart {
  const sized = columns.map(({ position, full, least }) => ({ position, least, width: Math.min(full, room) }));
  let excess = sized.reduce((sum, { width }) => sum + width, frameWidth(sized.length, isBoxed)) - room;
  for (; excess > 0; excess -= 1) {
    const roomy = sized.filter(({ width, least }) => width > least);
    const widest = (roomy.length > 0 ? roomy : sized).reduce((a, b) => (b.width > a.width ? b : a));
    if (widest.width <= narrowest) break;
    widest.width -= 1;
  }
  return { isBoxed, columns: sized };
}
