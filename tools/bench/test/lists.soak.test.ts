import { expect, it } from 'vitest';
import { listTitles } from '../src/rows/list-queries.ts';
import { runListsSuite } from '../src/rows/lists-suite.ts';

it('measures every list under open and on nodes, which agree', async () => {
  const lines: string[] = [];
  await runListsSuite((line) => lines.push(line), ['--rows', '3000', '--rounds', '1', '--peers', 'none']);
  expect(lines.slice(2).map((line) => line.replace(/( \| [\d.]+){2} \|$/, ''))).toEqual(
    listTitles.flatMap((title) => ['first', 'again', 'written'].map((phase) => `| ${title}, ${phase}`)),
  );
});
