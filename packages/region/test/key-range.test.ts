import { expect, it } from 'vitest';
import { keyOfText, keyText, prefixEnd, successorOf } from '../src/index.ts';

it.each([
  [
    [1, 2],
    [1, 3],
  ],
  [[1, 0xff, 0xff], [2]],
  [[0xff], []],
  [[], []],
])('%j is the prefix of all keys before %j', (prefix, end) => {
  // A slice of a Buffer shares its memory.
  const given = Buffer.from(prefix);
  expect([...prefixEnd(given)]).toEqual(end);
  expect([...given]).toEqual(prefix);
});

it.each([[[]], [[0]], [[1, 0xff]]])('the first key after %j has a zero byte more', (key) => {
  expect([...successorOf(Uint8Array.from(key))]).toEqual([...key, 0]);
});

it.each([0, 1, 96, 97, 256])('a key of %i bytes comes back from its text', (length) => {
  const key = Buffer.from(Array.from({ length }, (_, at) => (255 + 3 * at) % 256));
  expect(keyOfText(keyText(key))).toEqual(key);
});
