import { expect, it } from 'vitest';
import { runQueueSuite } from '../src/queue/suite.ts';

it('measures every row under open and connect, and the ages of a queue', async () => {
  const lines: string[] = [];
  await runQueueSuite(
    (line) => lines.push(line),
    ['--rounds', '1', '--jobs', '200', '--aged', '500', '--peers', 'none'],
  );
  expect(lines.filter((line) => /: open \d+\/s \(\d+ µs\), connect \d+\/s/.test(line))).toHaveLength(9);
  expect(lines.at(-1)).toMatch(/^added and done, up to job 500: \d+\/s/);
});
