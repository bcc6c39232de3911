import { expect, it } from 'vitest';
import { runFreshSuite } from '../src/fresh/suite.ts';

it('founds a cluster in each round, and measures a thousand puts on it', { timeout: 600_000 }, async () => {
  const lines: string[] = [];
  await runFreshSuite((line) => lines.push(line), ['--rounds', '2', '--only', 'tls', '--json']);
  const measured = { system: 'tls', result: { operations: 1_000, errors: 0 } };
  expect(JSON.parse(lines.join('')).measurements).toMatchObject([measured, measured]);
});
