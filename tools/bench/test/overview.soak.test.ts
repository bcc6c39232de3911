import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { runOverviewSuite } from '../src/overview/suite.ts';

const small = ['--rounds', '1', '--seconds', '0.5', '--warm-up', '0.2', '--clients', '4', '--keys', '200'];

it('prints a rate without errors for each way to use a cluster', { timeout: 600_000 }, async () => {
  const lines: string[] = [];
  await runOverviewSuite((line) => lines.push(line), small);
  expect(lines.slice(3)).toEqual(Array(10).fill(expect.stringMatching(/^\| .+ \| [1-9][\d,]*( \([\d.]+ ×\))? \|$/)));
});

it('gives each rate as a multiple of that of the release in another project', { timeout: 600_000 }, async () => {
  const lines: string[] = [];
  const project = fileURLToPath(new URL('../../..', import.meta.url));
  await runOverviewSuite((line) => lines.push(line), [...small, '--beside', project]);
  expect(lines.slice(3)).toEqual(Array(10).fill(expect.stringMatching(/ \[[\d.]+ ×\] \|$/)));
});

it('refuses a project without flotilla', async () => {
  const run = runOverviewSuite(() => {}, [...small, '--beside', 'nowhere']);
  await expect(run).rejects.toThrow('--beside: flotilla is not installed in nowhere');
});
