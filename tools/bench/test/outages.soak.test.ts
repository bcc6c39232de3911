import { expect, it } from 'vitest';
import { runOutagesSuite } from '../src/outages/suite.ts';

it('measures each event under load, and finds every write afterwards', { timeout: 900_000 }, async () => {
  const lines: string[] = [];
  await runOutagesSuite((line) => lines.push(line), ['--mb', '300', '--away', '5', '--rate', '50']);
  const rows = lines.filter((line) => line.includes('| this release |')).map((line) => line.split(' | '));
  expect(rows.map(([event]) => event?.slice(2))).toEqual([
    'a follower is away for 5 s',
    'the follower returns',
    'a restart',
    'a replaced disk',
    'a fourth node',
  ]);
  // A node with less memory than this was not sampled.
  for (const row of rows) expect(Number(row[4]?.replace(',', ''))).toBeGreaterThan(50);
  expect(lines.at(-1)).toBe('\nEvery acknowledged write is there.');
});
