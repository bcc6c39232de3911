import { randomBytes } from 'node:crypto';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ProcessCluster, ProcessUnderTest } from '@flotilla/test-harness';
import { expect, onTestFinished, test } from 'vitest';
import { installedPackage } from '../src/installed-package.ts';
import { programs } from '../src/programs.ts';

const lifetimeMs = 10_000;
/** Random text is not compressed, so it can be found in a table. A key may lose its first letters to the key before it. */
const newNames = () =>
  Array.from({ length: 500 }, () => `${randomBytes(3).toString('hex')}${randomBytes(9).toString('base64')}`);
const searchedLength = 12;
const [keys, values] = [newNames(), newNames()];

/** Erases an account in a cluster and in two directories, and goes on holding the shared one. */
const program = `
import { connect, open } from 'flotilla';
const [address, closed, shared] = process.argv.slice(2);
const [keys, values] = ${JSON.stringify([keys, values])};
const versionLifetimeMs = ${lifetimeMs};
const all = [await connect(address), await open(closed, { versionLifetimeMs }), await open(shared, { versionLifetimeMs, shared: true })];
for (const db of all) {
  const events = db.collection('events');
  await events.createIndex('name', { on: 'name' });
  await events.put('stays', { name: 'Ada' });
  const puts = keys.map((name, at) => ({ type: 'put', key: 'gone/' + name, value: { name, note: values[at] }, ttlMs: 3_600_000 }));
  await events.batch(puts);
  await db.put(keys[0], values[0]);
  await db.delete(keys[0]);
  await events.clear({ prefix: 'gone/' });
  await events.count();
}
await all[0].close();
await all[1].close();
console.log('erased');
setInterval(() => {}, 1_000);
`;

async function filesWith(directory: string, names: readonly string[]): Promise<string[]> {
  const searched = new Set(names.map((name) => name.slice(-searchedLength)));
  const hasName = (word: string) => [...word].some((_, at) => searched.has(word.slice(at, at + searchedLength)));
  const found: string[] = [];
  for (const file of await readdir(directory, { recursive: true })) {
    // A stored key has the byte 255 after every eight, which LevelDB's text log spells out.
    const text = (await readFile(join(directory, file), 'latin1').catch(() => '')).replaceAll(/\xff|\\xff/g, '');
    if (text.match(/[\w+/]{12,}/g)?.some(hasName)) found.push(file);
  }
  return found;
}

async function flotilla(...args: string[]) {
  const { code, errors, output } = await new ProcessUnderTest('flotilla', [programs.flotilla, ...args]).ended;
  return { code, errors, output: output.toString() };
}

test('purge removes erased entries from the files of a cluster, of a closed directory and of a shared one', async () => {
  const cluster = await ProcessCluster.start({
    programs,
    scheduler: 'inside',
    nodeOptions: ['--version-lifetime-ms', `${lifetimeMs}`],
  });
  onTestFinished(() => cluster.close());
  await cluster.awaitReplicas();
  const [closed, shared] = [join(cluster.directory, 'closed'), join(cluster.directory, 'shared')];
  const script = join(installedPackage().directory, 'purge.mjs');
  await writeFile(script, program);
  const holder = new ProcessUnderTest('program', [script, cluster.schedulerAddress, closed, shared]);
  onTestFinished(async () => void (await holder.stop()));
  await expect.poll(() => holder.output + holder.errors, { timeout: 90_000 }).toBe('erased\n');
  for (const directory of [closed, shared, ...cluster.plans.map(({ dataDir }) => dataDir)]) {
    for (const names of [keys, values]) expect(await filesWith(directory, names)).not.toEqual([]);
  }
  await sleep(lifetimeMs);

  const targets = [
    ['--scheduler', cluster.schedulerAddress],
    ['--data-dir', closed],
    ['--data-dir', shared],
  ];
  for (const [at, target] of targets.entries()) {
    const { output, ...end } = await flotilla(...target, 'purge', '--json');
    expect(end).toEqual({ code: 0, errors: '' });
    expect(JSON.parse(output)).toMatchObject({ lifetimeMs, stores: at === 0 ? 3 : 1 });
    expect(JSON.parse(output).remains).toContainEqual(expect.stringContaining('MANIFEST'));
    expect((await flotilla(...target, 'get', '--in', 'events', 'stays')).output).toContain('Ada');
  }
  expect(await filesWith(cluster.directory, values)).toEqual([]);
  // The command says that the manifest keeps the bounds of former tables.
  expect((await filesWith(cluster.directory, keys)).filter((file) => !basename(file).startsWith('MANIFEST'))).toEqual(
    [],
  );
}, 180_000);
