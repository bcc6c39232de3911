import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ScrubPlace } from '../src/integrity/scrub-place.ts';
import { scratch } from './damaged-database.ts';

const tables = [9, 3, 5, 12, 7].map((number) => ({ number, size: 128 * 1024 * 1024 }));

test('processes that each end in the middle of a pass verify all tables between them', async () => {
  const path = join(await scratch(), 'SCRUBBED');
  const verified: number[] = [];
  for (let start = 0; start < 3; start += 1) {
    const place = new ScrubPlace(path);
    for (const table of place.beginPass(tables).slice(0, 2)) {
      verified.push(table.number);
      await place.passed(table);
    }
  }
  expect(verified).toEqual([3, 5, 7, 9, 12, 3]);
});

test('a pass has all tables whatever the file holds', async () => {
  const path = join(await scratch(), 'SCRUBBED');
  for (const text of ['', 'torn', '6', '99999']) {
    writeFileSync(path, text);
    expect(new Set(new ScrubPlace(path).beginPass(tables))).toEqual(new Set(tables));
  }
});
