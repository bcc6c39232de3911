import { expect, test } from 'vitest';
import { CommandBench } from '../run-command.ts';

test.each([
  ['del a', 'delete'],
  ['rm a', 'delete'],
  ['set a b', 'put'],
  ['ls', 'scan'],
  ['region ls', 'list'],
  ['store rm 1', 'remove'],
  ['config put a b', 'set'],
  ['stats', 'status'],
])('%s suggests %s', async (line, meant) => {
  const bench = new CommandBench();
  expect(await bench.run(...line.split(' '))).toBe(64);
  expect(bench.terminal.errors).toContain(`\n(Did you mean ${meant}?)\n`);
});
