import { execFile } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { makeTemporaryDirectory } from './temporary-directory.ts';

const program = fileURLToPath(new URL('./end-threads.mjs', import.meta.url));

/** Rejects if the process ends by a signal. */
async function run(way: string, ...args: string[]): Promise<unknown> {
  const path = await makeTemporaryDirectory();
  onTestFinished(() => rm(path, { recursive: true, force: true }));
  const { stdout } = await promisify(execFile)(process.execPath, [program, way, path, ...args]);
  return JSON.parse(stdout);
}

test.each(['is terminated', 'exits'])('when the host %s, all reads of its sibling fail as closed', async (how) => {
  expect(await run('siblings', how)).toEqual({
    before: Array(4).fill('served'),
    after: Array(4).fill('engineClosed'),
    kept: 4_000,
  });
});

test('a guarded termination waits for each call that would not survive it', async () => {
  const gated = 'db_open db_put db_del batch_do batch_write db_get_many iterator_init snapshot_init db_clear';
  expect(await run('lingerers', ...gated.split(' '))).toEqual([]);
});

test('a process survives the guarded termination of threads that scan, and of threads whose children do', async () => {
  expect(await run('scanners', '30')).toBe('survived');
});

test('a process that exits waits until its threads have left the addon', async () => {
  expect(await run('exit')).toEqual({ hasReturned: true });
});
