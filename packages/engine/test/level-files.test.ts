import { spawnSync } from 'node:child_process';
import { fstatSync, statSync } from 'node:fs';
import { type FileHandle, open, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, expect, test, vi } from 'vitest';
import { levelFilesIn } from '../src/level-files.ts';
import { makeTemporaryDirectory } from './temporary-directory.ts';

let path: string;
/** The names of the files that were synced through Node. */
let synced: string[];

beforeEach(async () => {
  path = await makeTemporaryDirectory();
  for (const name of ['CURRENT', 'LOCK', '999999.log', '1000000.log', '000005.ldb'])
    await writeFile(join(path, name), '');
  const names = new Map((await readdir(path)).map((name) => [statSync(join(path, name)).ino, name]));
  const handle = await open(join(path, 'CURRENT'));
  await handle.close();
  synced = [];
  const spy = vi.spyOn(Object.getPrototypeOf(handle), 'sync').mockImplementation(async function (this: FileHandle) {
    synced.push(names.get(fstatSync(this.fd).ino) ?? 'another file');
  });
  return async () => {
    spy.mockRestore();
    await rm(path, { recursive: true });
  };
});

test('syncs the log files before the one with the highest number', async () => {
  await levelFilesIn(path).syncOlderLogs();
  expect(synced).toEqual(['999999.log']);
});

test("empties the disk's cache on macOS alone, and not through LOCK, whose closing would end LevelDB's lock", async () => {
  expect(levelFilesIn(path, 'linux').flushDiskCache).toBeUndefined();
  await levelFilesIn(path, 'darwin').flushDiskCache?.();
  expect(synced).toEqual(['CURRENT']);
});

test.runIf(process.platform === 'linux')('a synced write needs no free descriptor', () => {
  const program = join(import.meta.dirname, 'write-without-descriptors.mjs');
  const args = ['-c', 'ulimit -n 128 && exec "$@"', 'sh', process.execPath, program, join(path, 'database')];
  expect(spawnSync('sh', args, { encoding: 'utf8', timeout: 60_000 })).toMatchObject({ status: 0, stderr: '' });
});
