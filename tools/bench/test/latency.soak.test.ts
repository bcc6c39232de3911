import { expect, it } from 'vitest';
import { runLatencySuite } from '../src/latency/suite.ts';

it('delays every link, in both placements', { timeout: 600_000 }, async () => {
  const lines: string[] = [];
  await runLatencySuite((line) => lines.push(line), ['--rounds', '1', '--rtt', '20', '--json']);
  const rows: { title: string; best: { own: number }; worst: { own: number } }[] = JSON.parse(lines.join('')).rows;
  // A slow machine only adds time, so these are lower bounds.
  const put = rows.find(({ title }) => title === 'put');
  expect(put?.best.own).toBeGreaterThan(1.8);
  expect(put?.worst.own).toBeGreaterThan(2.7);
});
