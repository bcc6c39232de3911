import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { restore } from '../src/index.ts';
import { temporaryDirectory } from './databases.ts';

// Each sample has what a released build has written, and the output of a script that reads all of it.

const run = promisify(execFile);
const checkout = join(import.meta.dirname, '../../..');
const samples = join(checkout, '../shared/released');

const cases = [
  ['d2b40c51', 'embedded', 'read-application.mjs'],
  ['d2b40c51', 'cluster.backup', 'read-application.mjs'],
  ['8b411967', 'embedded', 'read-archive-era.mjs'],
  ['8b411967', 'cluster.backup', 'read-archive-era.mjs'],
  ['8b411967', 'archive', 'read-archive-era.mjs'],
] as const;

test.for(cases)('what %s has left as %s reads as it did then', async ([commit, source, reader], context) => {
  const sample = join(samples, `${commit}.tgz`);
  if (!existsSync(sample)) return context.skip('the samples of released builds are not beside the checkout');
  const root = await temporaryDirectory();
  await run('tar', ['xzf', sample, '-C', root]);
  const directory = join(root, source === 'embedded' ? source : 'restored');
  if (source !== 'embedded')
    await restore(join(root, source), directory, source === 'archive' ? { keyFile: join(root, 'sample.key') } : {});
  const { stdout } = await run(process.execPath, [join(samples, reader), directory], { cwd: checkout });
  expect(stdout).toBe(await readFile(join(root, 'expected.txt'), 'utf8'));
});
