import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { runOverloadSuite } from '../src/overload/suite.ts';

it('floods three nodes from several programs, and draws the work done', { timeout: 600_000 }, async () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-overload-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const out = join(directory, 'overload.svg');
  const lines: string[] = [];
  const plan = ['--only', 'flotilla', '--factors', '3', '--rounds', '1', '--processes', '2', '--out', out];
  await runOverloadSuite((line) => lines.push(line), plan);
  const cells = lines.find((line) => line.startsWith('| Flotilla | 3×'))?.split(' | ') ?? [];
  const [offered = 0, done, , , refused, unknown] = cells.slice(2).map((cell) => Number(cell.replaceAll(',', '')));
  expect(done).toBeGreaterThan(0);
  expect(done).toBeLessThan(offered);
  expect(refused).toBeGreaterThan(0);
  expect(unknown).toBe(0);
  expect(readFileSync(out, 'utf8')).toMatch(/<polyline points="[\d.]+,[\d.]+ [\d.]+,[\d.]+"/);
});
