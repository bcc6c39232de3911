import { execFile } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { makeTemporaryDirectory } from './temporary-directory.ts';

const script = fileURLToPath(new URL('note-zeros.mjs', import.meta.url));
const mebibyte = [...new Array(16).fill(64), 'sync'];

test.each([
  // The last sync is that of the record.
  ['log', [...mebibyte, ...mebibyte, 'sync']],
  ['worker', [...mebibyte, ...mebibyte, 2, 'sync']],
])('a %s writes zeros in pieces of 64 KiB, and syncs each MiB of them once', async (who, calls) => {
  const path = await makeTemporaryDirectory();
  onTestFinished(() => rm(path, { recursive: true }));
  const { stdout } = await promisify(execFile)(process.execPath, [script, who, path]);
  expect(JSON.parse(stdout)).toEqual(calls);
});
