import { diff } from 'node:util';

/** A line of a comparison of two texts. */
export interface LineChange {
  readonly type: 'same' | 'removed' | 'added';
  readonly line: string;
}

/**
 * The lines of both texts in order, with as few removed and added as can be. Takes time and memory in the square of the lines
 * that differ; beyond `maxCells` of these, what lies between common beginning and end is removed and added whole.
 */
export function lineDiff(before: string, after: string, maxCells = 16_000_000): LineChange[] {
  const old = before.split('\n');
  const next = after.split('\n');
  let start = 0;
  while (start < old.length && start < next.length && old[start] === next[start]) start += 1;
  let tail = 0;
  while (
    tail < old.length - start &&
    tail < next.length - start &&
    old[old.length - 1 - tail] === next[next.length - 1 - tail]
  ) {
    tail += 1;
  }
  const middle = middleDiff(old.slice(start, old.length - tail), next.slice(start, next.length - tail), maxCells);
  return [...linesOf('same', old.slice(0, start)), ...middle, ...linesOf('same', old.slice(old.length - tail))];
}

function linesOf(type: LineChange['type'], lines: readonly string[]): LineChange[] {
  return lines.map((line) => ({ type, line }));
}

function middleDiff(old: string[], next: string[], maxCells: number): LineChange[] {
  if ((old.length + next.length) ** 2 > maxCells) return [...linesOf('removed', old), ...linesOf('added', next)];
  if (old.length + next.length === 0) return [];
  return diff(old, next).map(([sign, line]) => ({ type: sign === 0 ? 'same' : sign > 0 ? 'removed' : 'added', line }));
}
