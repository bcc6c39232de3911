import { createHash } from 'node:crypto';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ProcessUnderTest } from '@flotilla/test-harness';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { CommandCluster } from '../src/command-cluster.ts';
import { installedPackage } from '../src/installed-package.ts';
import { programs } from '../src/programs.ts';

/** Ends without closing, so that the last writes are in the raft log alone, and a lock is left behind. */
const program = `
import { open } from 'flotilla';
const db = await open(process.argv[2]);
const orders = db.collection('orders');
await db.put('ship', 'Endurance');
await orders.put('1', { knots: 10 });
await orders.put('gone', 0, { ttlMs: 1 });
await db.backup(process.argv[3]);
console.log(await orders.put('2', { knots: 12 }));
const tx = await db.begin();
await tx.in(orders).getForUpdate('2');
process.exit();
`;

let root: string;
let directory: string;
let backup: string;
let lostVersion: string;

beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), 'flotilla-embedded-data-'));
  [directory, backup] = [join(root, 'data'), join(root, 'all.backup')];
  const script = join(installedPackage().directory, 'embedded-data.mjs');
  await writeFile(script, program);
  const { code, errors, output } = await new ProcessUnderTest('program', [script, directory, backup]).ended;
  expect({ code, errors }).toEqual({ code: 0, errors: '' });
  lostVersion = output.toString().trim();
});
afterAll(() => rm(root, { recursive: true, force: true }));

async function flotilla(...args: string[]) {
  const { code, errors, output } = await new ProcessUnderTest('flotilla', [programs.flotilla, ...args]).ended;
  return { code, errors, output: output.toString() };
}

async function fingerprint(): Promise<string> {
  const hash = createHash('sha256');
  for (const name of (await readdir(directory, { recursive: true })).sort()) {
    hash.update(name).update(await readFile(join(directory, name)).catch(() => 'a folder'));
  }
  return hash.digest('hex');
}

test('commands read the directory of a program that has ended, and leave it as it is', async () => {
  const before = await fingerprint();
  expect(await flotilla('--data-dir', directory, 'get', '--', 'ship')).toEqual({
    code: 0,
    errors: '',
    output: 'Endurance',
  });
  expect(await flotilla('--timeout-ms', '60000', `--data-dir=${directory}`, 'scan', '--in', 'orders')).toEqual({
    code: 0,
    errors: '',
    output: '1\t{"knots":10}\n2\t{"knots":12}\n',
  });
  expect(await flotilla('export', '-', '--data-dir', directory)).toMatchObject({
    code: 0,
    output: expect.stringContaining('ship,Endurance'),
  });
  expect(await flotilla('--data-dir', directory, 'collection', 'list')).toMatchObject({ code: 0, output: 'orders\n' });
  expect(await flotilla('--data-dir', directory, 'status')).toMatchObject({
    code: 64,
    errors: expect.stringContaining('this command needs a cluster'),
  });
  expect(await fingerprint()).toBe(before);
});

test('a cluster restores the backup of a program', async () => {
  const cluster = await CommandCluster.start(1);
  onTestFinished(() => cluster.close());
  expect(await cluster.run(['restore', backup])).toMatchObject({ code: 0 });
  expect(`${(await cluster.run(['scan', '--in', 'orders'])).output}`).toBe('1\t{"knots":10}\n');
  expect(`${(await cluster.run(['get', 'ship'])).output}`).toBe('Endurance');

  // A watcher of the program has seen a write that the backup lacks.
  const resumed = ['--scheduler', cluster.schedulerAddress, 'watch', '--in', 'orders', '--after', lostVersion];
  const watch = new ProcessUnderTest('flotilla', [programs.flotilla, ...resumed]);
  onTestFinished(async () => void (await watch.stop()));
  await watch.heard(/current/);
  expect(watch.output.match(/^\w+/gm)).toEqual(['reset', 'put', 'current']);
});
