// A table is one stop of the Tab key, and the arrow keys move among its links and buttons. Each of these is rendered with `tabIndex={-1}`.
import { useLayoutEffect, useRef } from 'preact/hooks';

const rowsOfStride = 10;

interface Cell {
  readonly row: number;
  readonly column: number;
}

/** The properties that make a table one tab stop. */
export function useCellFocus() {
  const ref = useRef<HTMLTableElement>(null);
  // Row 0 has the headings.
  const stop = useRef<Cell>({ row: 1, column: 0 });
  const markStop = (): void => {
    for (const former of ref.current?.querySelectorAll<HTMLElement>('[tabindex="0"]') ?? []) former.tabIndex = -1;
    const control = controlNear(ref.current, stop.current);
    if (control !== undefined) control.tabIndex = 0;
  };
  useLayoutEffect(markStop);
  const onFocusIn = ({ target }: FocusEvent): void => {
    const row = (target as HTMLElement).closest('tr');
    const column = controlsOf(row).indexOf(target as HTMLElement);
    if (row !== null && column >= 0) stop.current = { row: row.rowIndex, column };
    markStop();
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    const next = event.altKey || event.metaKey || event.shiftKey ? undefined : cellAfter(event, stop.current);
    if (next === undefined) return;
    event.preventDefault();
    controlNear(ref.current, next)?.focus();
  };
  return { ref, onFocusIn, onKeyDown };
}

function cellAfter({ ctrlKey, key }: KeyboardEvent, { column, row }: Cell): Cell | undefined {
  const last = Number.POSITIVE_INFINITY;
  const cells: Readonly<Record<string, Cell>> = {
    ArrowUp: { row: row - 1, column },
    ArrowDown: { row: row + 1, column },
    ArrowLeft: { row, column: column - 1 },
    ArrowRight: { row, column: column + 1 },
    PageUp: { row: row - rowsOfStride, column },
    PageDown: { row: row + rowsOfStride, column },
    Home: { row: ctrlKey ? 1 : row, column: 0 },
    End: { row: ctrlKey ? last : row, column: last },
  };
  return cells[key];
}

function controlNear(table: HTMLTableElement | null, { column, row }: Cell): HTMLElement | undefined {
  const rows = [...(table?.rows ?? [])];
  const nearest = <Item>(items: readonly Item[], at: number) => items[Math.max(0, Math.min(at, items.length - 1))];
  return nearest(controlsOf(nearest(rows, row)), column);
}

function controlsOf(row: HTMLTableRowElement | null | undefined): HTMLElement[] {
  return [...(row?.querySelectorAll<HTMLElement>('a, button') ?? [])];
}
