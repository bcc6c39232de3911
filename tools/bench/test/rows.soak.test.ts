import { expect, it } from 'vitest';
import { jobsOf } from '../src/rows/jobs.ts';
import { runRowsSuite } from '../src/rows/suite.ts';

it('measures every job under open and on nodes', async () => {
  const lines: string[] = [];
  await runRowsSuite((line) => lines.push(line), ['--rows', '20000', '--rounds', '1']);
  const titles = jobsOf(20_000).map(({ title }) => title);
  expect(lines.map((line) => line.replace(/: \d+ ms.*/, ''))).toEqual(
    ['open', 'nodes'].flatMap((system) => titles.map((title) => `${system}, 20000 rows, ${title}`)),
  );
});
