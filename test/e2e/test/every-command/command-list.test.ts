import { expect, test } from 'vitest';
import { commands, covered, groups } from './command-list.ts';

test('every command has a case, and every case a command', () => {
  expect([...covered].sort()).toEqual(commands.filter((name) => covered.has(name) || !groups.includes(name)).sort());
});
