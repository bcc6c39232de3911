import { expect, test } from 'vitest';
import {
  collectionOfIndexRange,
  collectionPrefix,
  entriesPrefix,
  indexJobKey,
  indexRowsPrefix,
  prefixEnd,
  successorOf,
} from '../src/index.ts';

test.for(['users', '\x7f', '\x80', 'Bücher', '船', 'a⛵🚢', '\ud800'])('the name %j is stored as UTF-8', (name) => {
  expect([...collectionPrefix(name)]).toEqual([...entriesPrefix, ...new TextEncoder().encode(name), 0xff]);
});

test.for(['users', 'u', 'u'.repeat(64), 'u'.repeat(65), '\0\x7f', 'Bücher', '船'])(
  'a range belongs to the indexes of %j only within its rows',
  (name) => {
    const rows = indexRowsPrefix(name);
    const row = Uint8Array.of(...rows, 1, 0xff, 2);
    for (const end of [successorOf(row), Uint8Array.of(...rows, 0xff), prefixEnd(rows)])
      expect([collectionOfIndexRange(rows, end), collectionOfIndexRange(row, end)]).toEqual([name, name]);
    const entries = collectionPrefix(name);
    const outside = [
      [row, successorOf(prefixEnd(rows))],
      [row, new Uint8Array(0)],
      [rows.subarray(0, -1), row],
      [indexRowsPrefix(`${name}s`), row],
      [entries, successorOf(entries)],
      [indexJobKey(name), indexJobKey(`${name}s`)],
    ] as const;
    for (const [start, end] of outside) expect(collectionOfIndexRange(start, end)).toBeUndefined();
  },
);
