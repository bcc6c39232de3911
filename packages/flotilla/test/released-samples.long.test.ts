import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { findFreePorts, ProcessUnderTest } from '@flotilla/test-harness';
import { expect, onTestFinished, test } from 'vitest';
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

test.for(['embedded', 'node'])(
  'what 22e9f9a6 has left as %s reads as it did then, also in the past',
  async (source, context) => {
    const sample = join(samples, '22e9f9a6.tgz');
    if (!existsSync(sample)) return context.skip('the samples of released builds are not beside the checkout');
    if (Date.now() > Date.parse('2028-01-01')) return context.skip("the lifetime of the sample's old versions is over");
    const root = await temporaryDirectory();
    await run('tar', ['xzf', sample, '-C', root]);
    const place = source === 'node' ? await serve(join(root, source)) : join(root, source);
    const { stdout } = await run(process.execPath, [join(samples, 'read-history.mjs'), place], { cwd: checkout });
    expect(stdout).toBe(await readFile(join(root, `expected-${source}.txt`), 'utf8'));
  },
);

test.for(['embedded', 'archive'])('what 406656b0 has left as %s reads as it did then', async (source, context) => {
  const sample = join(samples, '406656b0.tgz');
  if (!existsSync(sample)) return context.skip('the samples of released builds are not beside the checkout');
  const root = await temporaryDirectory();
  await run('tar', ['xzf', sample, '-C', root]);
  const directory = join(root, source === 'embedded' ? source : 'restored');
  if (source === 'archive') await restore(join(root, source), directory);
  const { stdout } = await run(process.execPath, [join(samples, 'read-raw-changes.mjs'), directory], { cwd: checkout });
  expect(stdout).toBe(await readFile(join(root, `expected-${source}.txt`), 'utf8'));
});

/** Starts a node on a directory, and resolves with its address. */
async function serve(directory: string): Promise<string> {
  const [listen = '', http = '', scheduler = ''] = (await findFreePorts(3)).map((port) => `127.0.0.1:${port}`);
  const program = join(checkout, 'apps/storage-node/bin/flotilla-node.js');
  const flags = ['--data-dir', directory, '--listen', listen, '--http', http, '--scheduler-listen', scheduler];
  const node = new ProcessUnderTest('node', [program, ...flags]);
  onTestFinished(async () => void (await node.stop('SIGKILL')));
  await node.heard(/is ready/);
  return listen;
}
