import { expect, it } from 'vitest';
import { runBurstsSuite } from '../src/bursts/suite.ts';

it('measures every kind of call under open and connect', async () => {
  const lines: string[] = [];
  await runBurstsSuite((line) => lines.push(line), ['--rounds', '1', '--timeout-ms', '1000', '--load', '2']);
  expect(lines.filter((line) => /^(open|connect), [a-z ]+: \d+\.\d\d of \d+\/s/.test(line))).toHaveLength(8);
});
