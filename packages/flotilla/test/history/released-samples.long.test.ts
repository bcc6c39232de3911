import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { nodeFormats } from '@flotilla/engine';
import { findFreePorts, ProcessUnderTest } from '@flotilla/test-harness';
import { expect, onTestFinished, type TestContext, test } from 'vitest';
import { restore } from '../../src/index.ts';
import { temporaryDirectory } from '../databases.ts';

// Each sample has what a released build has written, and the output of a script that reads all of it.

const run = promisify(execFile);
const checkout = join(import.meta.dirname, '../../../..');
const samples = join(checkout, '../shared/released');

const backup = 'cluster.backup';

/** The commit of a release, what is read of its sample, the script that reads it, and that script's output. */
const cases = [
  ...['embedded', 'node', backup].map((source) => ['3a98dc6', source, 'read.mjs', 'expected.txt']),
  ...['embedded', 'node', backup].map((source) => ['35ecc5bb', source, 'read-collections.mjs', 'expected.txt']),
  ...['embedded', 'node', backup].map((source) => ['d2b40c51', source, 'read-application.mjs', 'expected.txt']),
  ...['embedded', backup, 'archive'].map((source) => ['8b411967', source, 'read-archive-era.mjs', 'expected.txt']),
  ...['embedded', 'node'].map((source) => ['22e9f9a6', source, 'read-history.mjs', `expected-${source}.txt`]),
  ...['embedded', 'archive'].map((source) => ['406656b0', source, 'read-raw-changes.mjs', `expected-${source}.txt`]),
  ...['embedded', 'archive'].map((source) => ['01f6990f', source, 'read-queries.mjs', `expected-${source}.txt`]),
] as [string, string, string, string][];

test.for(cases)('what %s has left as %s reads as it did then', async ([commit, source, reader, expected], context) => {
  if (commit === '22e9f9a6' && Date.now() > Date.parse('2028-01-01'))
    return context.skip("the lifetime of the sample's old versions is over");
  const root = await unpacked(commit, context);
  const path = join(root, source);
  const keyFile = join(root, 'sample.key');
  const directory = source === 'embedded' || source === 'node' ? path : join(root, 'restored');
  if (directory !== path)
    await restore(path, directory, source === 'archive' && existsSync(keyFile) ? { keyFile } : {});
  const place = source === 'node' ? await serve(directory) : directory;
  const { stdout } = await run(process.execPath, [join(samples, reader), place], { cwd: checkout });
  expect(stdout).toBe(await readFile(join(root, expected), 'utf8'));
  expect(JSON.parse(await readFile(join(directory, 'FLOTILLA'), 'utf8')).format).toBe(nodeFormats.latest);
});

test('what e486613 has left as node reads as it did then', async (context) => {
  const root = await unpacked('e486613', context);
  const command = [join(checkout, 'apps/cli/bin/flotilla.js'), '--scheduler', await serve(join(root, 'node'))];
  const { stdout } = await run(process.execPath, [...command, 'scan', '--json']);
  expect(stdout).toBe(await readFile(join(root, 'scan.ndjson'), 'utf8'));
});

async function unpacked(commit: string, context: TestContext): Promise<string> {
  const sample = join(samples, `${commit}.tgz`);
  if (!existsSync(sample)) context.skip('the samples of released builds are not beside the checkout');
  const root = await temporaryDirectory();
  await run('tar', ['xzf', sample, '-C', root]);
  return root;
}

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
