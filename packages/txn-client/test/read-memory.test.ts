import { collectionPrefix } from '@flotilla/region';
import { expect, test } from 'vitest';
import { ReadMemory } from '../src/read-memory.ts';

const keyOf = (name: string) => Buffer.concat([collectionPrefix('users'), Buffer.from(name)]);
const pairOf = (name: string, bytes = 1) => ({ key: keyOf(name), value: Buffer.alloc(bytes) });
const keeping = () => Object.assign(new ReadMemory(), { keepsFound: true });

test('a pair ahead serves one read, in any order, and then counts as found', () => {
  const memory = keeping();
  for (const name of 'abc') memory.addAhead(keyOf(name), pairOf(name));
  expect([...'caxa'].map((name) => memory.takeAhead(keyOf(name)))).toEqual([
    pairOf('c'),
    pairOf('a'),
    undefined,
    undefined,
  ]);
  expect([...'abc'].filter((name) => memory.isAhead(keyOf(name)))).toEqual(['b']);
  expect(memory.aheadCount).toBe(1);
  expect(['a', 'aa', 'b', 'c'].filter((name) => memory.found(keyOf(name)))).toEqual(['a', 'c']);
});

test.each([
  { count: 256, bytes: 1 },
  { count: 2, bytes: 512 * 1024 },
])(
  'beyond $count entries of $bytes bytes a memory says that it lacks some, and so does its heir',
  ({ bytes, count }) => {
    const memory = keeping();
    for (let at = 0; at < count; at += 1) memory.addFound(pairOf(`${at}`, bytes));
    expect(memory.hasFoundOthers).toBe(false);
    memory.addFound(pairOf('more'));
    const heir = new ReadMemory();
    heir.inherit(memory);
    expect(heir.hasFoundOthers).toBe(true);
    expect(['0', 'more'].filter((name) => heir.found(keyOf(name)))).toEqual(['0']);
  },
);

test('a reader that will not commit keeps nothing', () => {
  const memory = new ReadMemory();
  memory.addFound(pairOf('a'));
  expect(memory.found(keyOf('a'))).toBeUndefined();
});
