import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

test('compiled code is used again only while it and its source are unchanged', () => {
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-loader-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  for (const name of ['loader.cjs', 'code-cache.cjs'])
    copyFileSync(new URL(`../dist/bundle/${name}`, import.meta.url), join(folder, name));
  const write = (word: string) =>
    writeFileSync(join(folder, 'main.cjs'), `process.stdout.write('${word}'); // ${'.'.repeat(20_000)}`);
  const run = (first = '') =>
    execFileSync(process.execPath, ['-e', `${first}require('./loader.cjs').load('./main.cjs')`], {
      cwd: folder,
    }).toString();

  write('former');
  expect(run("process.versions.bun = '1.2.0';")).toBe('former');
  expect(readdirSync(folder).filter((name) => name.endsWith('.cache'))).toEqual([]);
  expect(run()).toBe('former');
  write('latest');
  expect(run()).toBe('latest');

  const kept = join(folder, readdirSync(folder).find((name) => name.endsWith('.cache'))!);
  const bytes = readFileSync(kept);
  bytes.write('broken', bytes.lastIndexOf('latest'));
  writeFileSync(kept, bytes);
  expect(run()).toBe('latest');
  expect(readFileSync(kept).includes('broken')).toBe(false);

  // The second run adds its code.
  expect(run()).toBe('latest');
  const { ino } = statSync(kept);
  expect([run(), statSync(kept).ino]).toEqual(['latest', ino]);
});
