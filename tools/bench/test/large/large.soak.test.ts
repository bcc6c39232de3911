import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { runLargeSuite } from '../../dist/large/suite.js';

it('runs each part of the large suite, small', { timeout: 300_000 }, async () => {
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-large-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const out = join(directory, 'large.svg');
  const lines: string[] = [];
  await runLargeSuite((line) => lines.push(line), ['--gib=.002', '--cluster-gib=.002', '--seconds=.2', '--out', out]);
  expect(lines.filter((line) => /load: 2,097 calls .* 0 failed$/.test(line))).toHaveLength(3);
  expect(lines.filter((line) => /^met .*no failed call/.test(line))).toHaveLength(2);
  expect((await readFile(out, 'utf8')).split('<polyline')).toHaveLength(10);
});
