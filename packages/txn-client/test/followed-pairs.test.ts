import { expect, test } from 'vitest';
import { FollowedPairs } from '../src/followed-pairs.ts';

test('each pair serves one read, in any order and across answers', () => {
  const followed = new FollowedPairs();
  const add = (names: string) =>
    followed.add([...names].map((name) => ({ key: Buffer.from(name), value: Buffer.from(name.toUpperCase()) })));
  const take = (names: string) => [...names].map((name) => followed.take(Buffer.from(name))?.value ?? '-').join('');
  add('abcd');
  expect([take('ab'), followed.size]).toEqual(['AB', 2]);
  add('efg');
  expect([take('e'), followed.has('c'), followed.has('e')]).toEqual(['E', true, false]);
  expect([take('gadxcfg'), followed.size]).toEqual(['G-D-CF-', 0]);
});
