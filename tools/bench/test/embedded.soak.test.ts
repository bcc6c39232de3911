import { expect, it } from 'vitest';
import { runEmbeddedSuite } from '../src/embedded/suite.ts';

it('measures every row, and judges those that have a peer', async () => {
  const lines: string[] = [];
  await runEmbeddedSuite(
    (line) => lines.push(line),
    ['--rounds', '1', '--ms', '10', '--keys', '500', '--sizes', '60,30', '--peers', 'none'],
  );
  expect(lines.filter((line) => /: Flotilla \d+\/s, collection \d+\/s/.test(line))).toHaveLength(6);
  expect(lines.filter((line) => /× the CPU at the smallest size; the goal/.test(line))).toHaveLength(7);
  expect(lines.filter((line) => /\d × classic-level; the goal of [\d.]+ is (met|missed)$/.test(line))).toHaveLength(8);
});

it('names an option that is no whole number', async () => {
  await expect(runEmbeddedSuite(() => {}, ['--ms', '0.5'])).rejects.toThrow('--ms needs a whole number above 0');
});
