import { expect, it } from 'vitest';
import { runStartSuite } from '../src/start/suite.ts';

it('measures each script with a new directory and with an existing one', async () => {
  const lines: string[] = [];
  await runStartSuite((line) => lines.push(line), ['--rounds', '1']);
  expect(lines.filter((line) => /: \d+ ms \(\d+\.\d\d ×\) with a new directory, \d+ ms/.test(line))).toHaveLength(3);
});
