import { execFileSync } from 'node:child_process';
import { chmod, lstat, mkdtemp, readdir, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { writeWholeFile } from '../src/whole-file.ts';

let directory: string;
let path: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'flotilla-file-'));
  path = join(directory, 'out');
});
afterEach(() => rm(directory, { recursive: true }));

const writeText = (to: string) => writeWholeFile(to, (write) => write('new'));

test('work that fails leaves the former file, and nothing else', async () => {
  await writeFile(path, 'old');
  const failing = writeWholeFile(path, (write) => write('new').then(() => Promise.reject(new Error('stop'))));
  await expect(failing).rejects.toThrow('stop');
  expect([await readdir(directory), await readFile(path, 'utf8')]).toEqual([['out'], 'old']);
});

describe.skipIf(process.platform === 'win32')('as a Unix file', () => {
  test('a new file is private, and an existing one keeps its mode', async () => {
    await writeText(path);
    expect((await stat(path)).mode & 0o777).toBe(0o600);
    await chmod(path, 0o640);
    await writeText(path);
    expect((await stat(path)).mode & 0o777).toBe(0o640);
  });

  test('a link stays a link', async () => {
    await symlink('target', path);
    await writeText(path);
    expect((await lstat(path)).isSymbolicLink()).toBe(true);
    expect(await readFile(join(directory, 'target'), 'utf8')).toBe('new');
  });

  test('a pipe is written to, and stays a pipe', async () => {
    execFileSync('mkfifo', [path]);
    const [read] = await Promise.all([readFile(path, 'utf8'), writeText(path)]);
    expect([read, (await stat(path)).isFIFO()]).toEqual(['new', true]);
  });
});
