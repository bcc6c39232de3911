/**
 * Binary search: the first index from `start` up to but without `end` at which `holds` is true, or `end` if there is none. `holds`
 * must be false for all indexes before that one and true for all after it.
 */
export function firstWhere(start: number, end: number, holds: (index: number) => boolean): number {
  let low = start;
  let high = end;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (holds(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
