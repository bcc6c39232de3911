import { expect, test } from 'vitest';
import { collectionPrefix, entriesPrefix } from '../src/index.ts';

test.for(['users', '\x7f', '\x80', 'Bücher', '船', 'a⛵🚢', '\ud800'])('the name %j is stored as UTF-8', (name) => {
  expect([...collectionPrefix(name)]).toEqual([...entriesPrefix, ...new TextEncoder().encode(name), 0xff]);
});
