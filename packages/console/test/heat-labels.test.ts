import { expect, test } from 'vitest';
import { labelledRows } from '../pages/heat-labels.ts';

test.each([3, 17, 64])('the hottest of %i rows has a label wherever it lies, and no labels touch', (count) => {
  for (let hottest = 0; hottest < count; hottest += 1) {
    const labels = labelledRows(Array.from({ length: count }, (_, row) => (row === hottest ? [0, 9] : [1, 1])));
    expect(labels.filter(({ isHot }) => isHot)).toEqual([{ row: hottest, isHot: true }]);
    const rows = labels.map(({ row }) => row).sort((a, b) => a - b);
    for (const [at, row] of rows.slice(1).entries()) expect(row - (rows[at] ?? 0)).toBeGreaterThanOrEqual(count / 16);
  }
});
