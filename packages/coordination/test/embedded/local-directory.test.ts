import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { cp, mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Worker } from 'node:worker_threads';
import { LogEngine, NodeLogDisk, openClassicLevelEngine } from '@flotilla/engine';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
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

it("refuses a storage node's directory, a later format and a damaged marker, and changes nothing", async () => {
  for (const [marker, text, code] of [
    ['FLOTILLA', '{"format":2}', 'formatVersionMismatch'],
    ['COORDINATION', '{"format":3}', 'formatVersionMismatch'],
    ['COORDINATION', 'what', 'engineCorrupted'],
  ] as const) {
    await mkdir(dataDirectory);
    await writeFile(inside(marker), text);
    await expect(openEmbeddedCoordination({ dataDirectory })).rejects.toMatchObject({ code });
    expect(await readdir(dataDirectory)).toEqual([marker]);
    await rm(dataDirectory, { recursive: true });
  }
});

describe('a directory of format 1, whose raft logs are in a LevelDB database,', () => {
  /** Writes a key, and turns the directory into format 1. Returns the key's revision. */
  async function writeFormat1(): Promise<bigint> {
    const backend = await openEmbeddedCoordination({ dataDirectory });
    const { revision } = await backend.put({ key, value: Buffer.from('Endurance') });
    await backend.close();
    const log = new LogEngine(new NodeLogDisk(inside('log'), clock));
    const former = await openClassicLevelEngine({ path: inside('raft') });
    const batch = former.batch();
    for (const pair of await log.scan({ start: Buffer.of(0) })) batch.put(pair.key, pair.value);
    await former.write(batch, { sync: true });
    await Promise.all([log.close(), former.close()]);
    await rm(inside('log'), { recursive: true });
    await writeFile(inside('COORDINATION'), '{"format":1}\n');
    return revision;
  }

  /** Opens the directory, and writes the key once more. */
  async function expectMigrated(modRevision: bigint): Promise<void> {
    await using backend = await openEmbeddedCoordination({ dataDirectory });
    expect((await backend.range({ key })).kvs).toMatchObject([{ modRevision }]);
    expect(await backend.put({ key, value: Buffer.from('Aurora') })).toEqual({ revision: modRevision + 1n });
    expect(await readFile(inside('COORDINATION'), 'utf8')).toBe('{"format":2}\n');
    expect(existsSync(inside('raft'))).toBe(false);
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

  it.for(['e486613', '3a98dc6'])('is migrated as %s wrote it', async (commit, context) => {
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
