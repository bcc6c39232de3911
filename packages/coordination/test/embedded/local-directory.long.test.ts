import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { cp, mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Worker } from 'node:worker_threads';
import { type Engine, LogEngine, NodeLogDisk, openClassicLevelEngine } from '@flotilla/engine';
import { createSystemRuntime, silentLogger, writeCheckedFile } from '@flotilla/runtime';
import { beforeEach, describe, expect, it } from 'vitest';
import { openEmbeddedCoordination } from '../../src/index.ts';

const { clock } = createSystemRuntime({ logger: silentLogger });
const key = Buffer.from('ship');
let root: string;
let dataDirectory: string;
const inside = (name: string) => join(dataDirectory, name);
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'flotilla-coordination-'));
  dataDirectory = join(root, 'data');
  return () => rm(root, { recursive: true });
});

it('has one opener, by whatever name and in whichever thread', async () => {
  const openInThread = async () => {
    const worker = new Worker(new URL('./open-in-thread.mjs', import.meta.url), { workerData: dataDirectory });
    const [[outcome]] = await Promise.all([once(worker, 'message'), once(worker, 'exit')]);
    return outcome;
  };
  const first = await openEmbeddedCoordination({ dataDirectory });
  const link = join(root, 'link');
  await symlink(dataDirectory, link, 'junction');
  await expect(openEmbeddedCoordination({ dataDirectory: link })).rejects.toMatchObject({ code: 'engineLocked' });
  expect(await openInThread()).toBe('engineLocked');
  await first.put({ key, value: Buffer.from('Endurance') });
  await first.close();
  expect(await openInThread()).toBe('opened');
});

it('removes the temporary files that a crash has left, and no file of the user', async () => {
  await (await openEmbeddedCoordination({ dataDirectory })).close();
  await mkdir(inside('kv/damaged'));
  const left = [
    ...['FLOTILLA.copy.0a1b2c3d.tmp', 'scheduler/LAST-SAFE-MANIFEST.99ffee00.tmp', 'kv/machine-4.notes.12345678.tmp'],
    ...['kv/machine-4.cache.tmp', 'kv/000007.ldb.tmp', 'kv/damaged/000007.ldb.tmp'],
  ];
  for (const name of [...left, 'notes.tmp']) await writeFile(inside(name), 'half');
  await (await openEmbeddedCoordination({ dataDirectory })).close();
  const names = await readdir(dataDirectory, { recursive: true });
  expect(names.filter((name) => name.endsWith('.tmp'))).toEqual(['notes.tmp']);
});

it("refuses an earlier storage node's directory and a damaged marker, and changes nothing", async () => {
  for (const [marker, text, code] of [
    ['FLOTILLA', '{"format":2}', 'formatVersionMismatch'],
    ['COORDINATION', '{"format":3}', 'engineCorrupted'],
    ['COORDINATION', 'what', 'engineCorrupted'],
  ] as const) {
    await mkdir(dataDirectory);
    await writeFile(inside(marker), text);
    await expect(openEmbeddedCoordination({ dataDirectory })).rejects.toMatchObject({ code });
    expect(await readdir(dataDirectory)).toEqual([marker]);
    await rm(dataDirectory, { recursive: true });
  }
});

it('refuses a later format', async () => {
  await mkdir(dataDirectory);
  await writeCheckedFile(inside('COORDINATION'), { format: 4 });
  await expect(openEmbeddedCoordination({ dataDirectory })).rejects.toMatchObject({ code: 'formatVersionMismatch' });
});

it('believes no flipped bit of the marker: the copy repairs it, and without a copy the directory is refused', async () => {
  await (await openEmbeddedCoordination({ dataDirectory })).close();
  const whole = await readFile(inside('FLOTILLA'));
  await writeFile(inside('FLOTILLA'), whole.toString().replace('"format":6', '"format":2'));
  await (await openEmbeddedCoordination({ dataDirectory })).close();
  expect(await readFile(inside('FLOTILLA'))).toEqual(whole);
  await rm(inside('FLOTILLA.copy'));
  for (let bit = 0; bit < whole.length * 8; bit += 1) {
    await writeFile(
      inside('FLOTILLA'),
      whole.map((byte, at) => (at === bit >> 3 ? byte ^ (1 << (bit & 7)) : byte)),
    );
    await expect(openEmbeddedCoordination({ dataDirectory })).rejects.toMatchObject({
      code: 'engineCorrupted',
      message: expect.stringMatching(/FLOTILLA is damaged.*flotilla check --data-dir/),
    });
  }
});

/** Writes a key as earlier formats did, without checksums, and returns its revision. The directory gets no marker. */
async function writeWithoutChecksums(): Promise<bigint> {
  const present = join(root, 'present');
  const backend = await openEmbeddedCoordination({ dataDirectory: present });
  const { revision } = await backend.put({ key, value: Buffer.from('Endurance') });
  await backend.close();
  for (const name of ['kv', 'scheduler']) {
    const from = await openClassicLevelEngine({ path: join(present, name) });
    await copyPairs(from, await openClassicLevelEngine({ path: inside(name) }));
  }
  await cp(join(present, 'log'), inside('log'), { recursive: true });
  return revision;
}

async function copyPairs(from: Engine, to: Engine): Promise<void> {
  const batch = to.batch();
  for (const pair of await from.scan({ start: Buffer.of(0) })) batch.put(pair.key, pair.value);
  await to.write(batch, { sync: true });
  await Promise.all([from.close(), to.close()]);
}

/** Opens the directory, and writes the key once more. */
async function expectMigrated(modRevision: bigint): Promise<void> {
  await using backend = await openEmbeddedCoordination({ dataDirectory });
  expect((await backend.range({ key })).kvs).toMatchObject([{ modRevision }]);
  expect(await backend.put({ key, value: Buffer.from('Aurora') })).toEqual({ revision: modRevision + 1n });
  expect(JSON.parse(await readFile(inside('FLOTILLA'), 'utf8'))).toMatchObject({ format: 7, isEmbedded: true });
  expect((await readdir(dataDirectory)).filter((name) => /^(raft|COORDINATION)/.test(name))).toEqual([]);
}

it('migrates a directory of format 2, whose values have no checksums', async () => {
  const revision = await writeWithoutChecksums();
  await writeFile(inside('COORDINATION'), '{"format":2}\n');
  await expectMigrated(revision);
  await expectMigrated(revision + 1n);
});

it.each([
  ['as it is', ['FLOTILLA', 'FLOTILLA.copy']],
  ['after a crash between the new marker and its copy', ['FLOTILLA']],
  ['after a crash that left both markers', []],
])('takes over a directory of format 3 %s', async (_, missing) => {
  const backend = await openEmbeddedCoordination({ dataDirectory });
  const { revision } = await backend.put({ key, value: Buffer.from('Endurance') });
  await backend.close();
  await writeCheckedFile(inside('COORDINATION'), { format: 3 });
  for (const name of missing) await rm(inside(name));
  await expectMigrated(revision);
});

it('marks a directory of format 4 with the new format, since its one store is upgraded', async () => {
  const backend = await openEmbeddedCoordination({ dataDirectory });
  const { revision } = await backend.put({ key, value: Buffer.from('Endurance') });
  await backend.close();
  await writeCheckedFile(inside('FLOTILLA'), { format: 4, isEmbedded: true });
  await expectMigrated(revision);
});

it('refuses the directory of a retired node, and of one whose scheduler is elsewhere', async () => {
  await mkdir(dataDirectory);
  for (const [retirement, text] of [
    ['givenUp', 'was given up'],
    [undefined, 'one node of a larger cluster'],
  ]) {
    await writeCheckedFile(inside('FLOTILLA'), { format: 4, clusterId: 1, storeId: 1, retirement });
    await expect(openEmbeddedCoordination({ dataDirectory })).rejects.toThrow(text);
    expect((await readdir(dataDirectory)).sort()).toEqual(['FLOTILLA', 'FLOTILLA.copy']);
  }
});

describe('a directory of format 1, whose raft logs are in a LevelDB database,', () => {
  /** Writes a key, and turns the directory into format 1. Returns the key's revision. */
  async function writeFormat1(): Promise<bigint> {
    const revision = await writeWithoutChecksums();
    const log = new LogEngine(new NodeLogDisk(inside('log'), clock));
    await copyPairs(log, await openClassicLevelEngine({ path: inside('raft') }));
    await rm(inside('log'), { recursive: true });
    await writeFile(inside('COORDINATION'), '{"format":1}\n');
    return revision;
  }

  it.each([
    ['as it is', async () => {}],
    ['with an empty marker', () => writeFile(inside('COORDINATION'), '')],
    ['without a marker', () => rm(inside('COORDINATION'))],
    [
      'with half a copy',
      async () => {
        await mkdir(inside('log'));
        await writeFile(inside('log/0000000000000001.log'), 'half of it');
      },
    ],
  ])('is migrated %s', async (_, change) => {
    const revision = await writeFormat1();
    await change();
    await expectMigrated(revision);
  });

  it('is not migrated again when the old database was left behind', async () => {
    const revision = await writeFormat1();
    await cp(inside('raft'), join(root, 'raft'), { recursive: true });
    await expectMigrated(revision);
    await cp(join(root, 'raft'), inside('raft'), { recursive: true });
    await expectMigrated(revision + 1n);
  });

  it.for(['e486613', '3a98dc6', '35ecc5bb'])('opens as %s wrote it', async (commit, context) => {
    const archive = fileURLToPath(new URL(`../../../../../shared/released/${commit}.tgz`, import.meta.url));
    if (!existsSync(archive)) return context.skip('the samples of released builds are not beside the checkout');
    execFileSync('tar', ['xzf', archive, '-C', root]);
    dataDirectory = join(root, 'embedded');
    const count = async () => {
      await using backend = await openEmbeddedCoordination({ dataDirectory });
      return (await backend.range({ key: Buffer.of(0), end: Buffer.of(0xff) })).kvs.length;
    };
    const migrated = await count();
    expect(migrated).toBeGreaterThan(0);
    expect(existsSync(inside('raft'))).toBe(false);
    expect(await count()).toBe(migrated);
  });
});
