import { expect, it } from 'vitest';
import { runOverviewSuite } from '../src/overview/suite.ts';

it('prints a rate without errors for each way to use a cluster', { timeout: 600_000 }, async () => {
  const lines: string[] = [];
  const small = ['--rounds', '1', '--seconds', '0.5', '--warm-up', '0.2', '--clients', '4', '--keys', '200'];
  await runOverviewSuite((line) => lines.push(line), small);
  expect(lines.slice(3)).toEqual(Array(9).fill(expect.stringMatching(/^\| .+ \| [1-9][\d,]*( \([\d.]+ ×\))? \|$/)));
});
