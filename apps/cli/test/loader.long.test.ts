import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

test('compiled code is used again only while it and its source are unchanged', () => {
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-loader-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  copyFileSync(new URL('../loader.cjs', import.meta.url), join(folder, 'loader.cjs'));
  const kept = join(folder, `main.cjs.${process.version}-${process.arch}.cache`);
  const write = (word: string) =>
    writeFileSync(join(folder, 'main.cjs'), `process.stdout.write('${word}'); // ${'.'.repeat(20_000)}`);
  const run = () =>
    execFileSync(process.execPath, ['-e', "require('./loader.cjs').load('./main.cjs')"], { cwd: folder }).toString();

  write('former');
  expect(run()).toBe('former');
  write('latest');
  expect(run()).toBe('latest');

  const bytes = readFileSync(kept);
  bytes.write('broken', bytes.indexOf('latest'));
  writeFileSync(kept, bytes);
  expect(run()).toBe('latest');
  expect(readFileSync(kept).includes('broken')).toBe(false);

  const { ino } = statSync(kept);
  expect([run(), statSync(kept).ino]).toEqual(['latest', ino]);
});
