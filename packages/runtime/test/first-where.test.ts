import { expect, it } from 'vitest';
import { firstWhere } from '../src/index.ts';

it('firstWhere finds every boundary, and asks only within its bounds', () => {
  for (let start = 0; start < 3; start += 1) {
    for (let end = start; end < 12; end += 1) {
      for (let boundary = start; boundary <= end; boundary += 1) {
        const found = firstWhere(start, end, (index) => {
          expect(index >= start && index < end).toBe(true);
          return index >= boundary;
        });
        expect(found).toBe(boundary);
      }
    }
  }
});
