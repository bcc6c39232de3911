import { expect, test } from 'vitest';
import { ReadMemory } from '../src/read/read-memory.ts';

const pairOf = (name: string) => ({ key: Buffer.from(name), value: Buffer.alloc(1) });

test('a pair ahead serves one read, in any order', () => {
  const memory = new ReadMemory();
  for (const name of 'abc') memory.addAhead(Buffer.from(name), pairOf(name));
  expect([...'caxa'].map((name) => memory.takeAhead(name))).toEqual([pairOf('c'), pairOf('a'), undefined, undefined]);
  expect([...'abc'].filter((name) => memory.isAhead(Buffer.from(name)))).toEqual(['b']);
  expect(memory.aheadCount).toBe(1);
});
