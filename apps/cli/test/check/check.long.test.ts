import { createHash } from 'node:crypto';
import { cp, mkdir, mkdtemp, readdir, readFile, realpath, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openBackup } from '@flotilla/archive';
import { createRawClient, type RawClient } from '@flotilla/client';
import {
  type CoordinationBackend,
  createCoordinationMachine,
  type LocalNode,
  openEmbeddedCoordination,
  openLocalNode,
} from '@flotilla/coordination';
import {
  applyStateKey,
  dataKey,
  type Engine,
  nodeFormats,
  openClassicLevelEngine,
  putRegionState,
  readRegionState,
  writeDirectoryMarker,
} from '@flotilla/engine';
import { metapb, raft_serverpb } from '@flotilla/protocol';
import { readStoredReplicas } from '@flotilla/raftstore';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { createLocalStore } from '@flotilla/server/local-store';
import { type Collection, clusterKeyOf, createTransactionClient, versionKeyOf } from '@flotilla/transaction';
import { openTransactionStore } from '@flotilla/transaction/store';
import { ClassicLevel } from 'classic-level';
import { afterAll, beforeAll, beforeEach, expect, it, vi } from 'vitest';
import { CommandBench } from '../run-command.ts';

const runtime = createSystemRuntime({ logger: silentLogger });
const keys = Array.from({ length: 200 }, (_, number) => `key-${String(number).padStart(3, '0')}`);
const valueFor = (key: string) => createHash('sha512').update(key).digest('base64');
const written = Object.fromEntries(keys.map((key) => [key, valueFor(key)]));

let root: string;
let directory: string;
let bench: CommandBench;
const inside = (...names: string[]) => join(directory, ...names);

async function withStore<T>(path: string, work: (client: RawClient, node: LocalNode) => Promise<T>): Promise<T> {
  const node = await openLocalNode({ runtime, dataDirectory: path, machines: [createCoordinationMachine()] });
  const client = createRawClient({ schedulerClient: node.schedulerClient, runtime, localStore: node.localStore });
  try {
    return await work(client, node);
  } finally {
    await client.close();
    await node.close();
  }
}

async function withKv(work: (kv: Engine, batch: ReturnType<Engine['batch']>, regionId: number) => void): Promise<void> {
  const kv = await openClassicLevelEngine({ path: inside('kv') });
  const batch = kv.batch();
  work(kv, batch, (await readStoredReplicas(kv))[0]!.region.id);
  await kv.write(batch, { sync: true });
  await kv.close();
}

beforeAll(async () => {
  root = await realpath(await mkdtemp(join(tmpdir(), 'flotilla-check-test-')));
  const template = join(root, 'template');
  await withStore(template, async (client, { store }) => {
    // Writes from before a split cannot be repeated from the raft log.
    await vi.waitUntil(() => store.status().length === 3, { timeout: 30_000 });
    await Promise.all(keys.map((key) => client.put(Buffer.from(key), Buffer.from(valueFor(key)))));
  });
  // The second start turns LevelDB's log into a table.
  await withStore(template, async () => {});
});
afterAll(() => rm(root, { recursive: true }));
beforeEach(async () => {
  directory = await mkdtemp(join(root, 'data-'));
  await cp(join(root, 'template'), directory, { recursive: true });
  bench = new CommandBench();
});

async function check(...flags: string[]) {
  bench.clear();
  const code = await bench.run('--json', 'check', '--data-dir', directory, ...flags);
  return { code, errors: bench.terminal.errors, ...JSON.parse(bench.terminal.output || '{}') };
}

/** Flips a bit where a file has the text, or else at the byte 600. */
async function flip(folder: string, name: RegExp, text?: string): Promise<string> {
  const file = inside(folder, (await readdir(inside(folder))).find((each) => name.test(each))!);
  const bytes = await readFile(file);
  const at = text === undefined ? Math.min(600, bytes.length - 2) : bytes.indexOf(text);
  expect(at).toBeGreaterThan(0);
  await writeFile(file, bytes.fill(bytes[at]! ^ 1, at, at + 1));
  return file;
}

async function filesOf(path: string): Promise<Record<string, string>> {
  const files: Record<string, string> = {};
  for (const name of await readdir(path, { recursive: true })) {
    const bytes = await readFile(join(path, name)).catch(() => 'a folder');
    files[name] = createHash('sha1').update(bytes).digest('hex');
  }
  return files;
}

async function exportedKeys(file: string): Promise<Record<string, string>> {
  const backup = await openBackup(file);
  const found: Record<string, string> = {};
  for await (const { page } of backup.pages()) {
    for (const { key, value } of page.pairs) {
      if (key[0] === 0x72) found[Buffer.from(key.subarray(1)).toString()] = Buffer.from(value).toString();
    }
  }
  await backup.close();
  return found;
}

function servedKeys(): Promise<Record<string, string>> {
  return withStore(directory, async (client) => {
    const found: Record<string, string> = {};
    for await (const { key, value } of client.scan())
      found[Buffer.from(key).toString()] = Buffer.from(value).toString();
    return found;
  });
}

it('calls a whole directory whole, also with --accept-loss, and changes nothing', async () => {
  const before = await filesOf(directory);
  expect(await bench.run('check', '--data-dir', directory)).toBe(0);
  expect(bench.terminal.output).toBe(`${directory} is whole (directory of open(), format 7)\n`);
  expect(await check('--accept-loss')).toMatchObject({ code: 0, isWhole: true });
  expect(await filesOf(directory)).toEqual(before);
});

it('refuses what is no data directory, and a directory in use', async () => {
  await withStore(directory, async () => {
    expect(await check()).toEqual({ code: 73, errors: `${directory} is in use\n` });
  });
  const refusals = { missing: 'does not exist', FLOTILLA: 'is not a directory', empty: 'is not a data directory' };
  await mkdir(inside('empty'));
  for (const [name, text] of Object.entries(refusals)) {
    expect(await bench.run('check', '--data-dir', inside(name))).toBe(64);
    expect(bench.terminal.errors).toContain(`${inside(name)} ${text}`);
  }
});

it('leaves nothing behind when it is interrupted', async () => {
  await flip('kv', /\.ldb$/);
  const before = await filesOf(directory);
  bench.interrupt.abort();
  expect(await bench.run('check', '--data-dir', directory, '--accept-loss')).toBe(130);
  expect(await filesOf(directory)).toEqual(before);
});

it('names a damaged table and its keys, and repairs them from the raft log that still has them', async () => {
  const file = await flip('kv', /\.ldb$/, valueFor('key-100'));
  const before = await filesOf(directory);
  expect(await bench.run('check', '--data-dir', directory)).toBe(65);
  expect(bench.terminal.output).toMatch(
    /\.ldb: .*\n {4}affected: raw keys from "key-.*" to "key-.*"\n--export.*\n--accept-loss/,
  );
  const backup = join(root, 'table.backup');
  expect(await check('--export', backup)).toMatchObject({ code: 65, damage: [{ file }], remedy: 'acceptLoss' });
  expect(await exportedKeys(backup)).toEqual(written);
  expect(await filesOf(directory)).toEqual(before);

  const { accepted, code } = await check('--accept-loss');
  expect({ code, ...accepted }).toMatchObject({
    code: 0,
    isNewCluster: false,
    doubtful: [{ keys: expect.stringMatching(/^raw keys/) }],
  });
  expect(await filesOf(join(accepted.originals, 'kv'))).toEqual(
    Object.fromEntries(
      Object.entries(before).flatMap(([name, hash]) => (/^kv./.test(name) ? [[name.slice(3), hash]] : [])),
    ),
  );
  expect(await check()).toMatchObject({ code: 0 });
  expect(await servedKeys()).toEqual(written);
});

it('exports what only the raft log has', async () => {
  await cp(inside('kv'), join(root, 'earlier-kv'), { recursive: true });
  await withStore(directory, async (client) => {
    await client.put(Buffer.from('late'), Buffer.from('comer'));
    await client.delete(Buffer.from('key-000'));
  });
  await rm(inside('kv'), { recursive: true });
  await cp(join(root, 'earlier-kv'), inside('kv'), { recursive: true });
  const backup = join(root, 'late.backup');
  expect(await check('--export', backup)).toMatchObject({ exported: { doubtful: [] } });
  expect(await exportedKeys(backup)).toEqual({ ...written, 'key-000': undefined, late: 'comer' });
});

it.each([
  ['the raft log', 'log', false, () => flip('log', /\.log$/)],
  ['the manifest', 'kv', true, () => flip('kv', /^MANIFEST/)],
  ["the scheduler's data", 'scheduler', true, () => flip('scheduler', /\.ldb$/)],
  ['the records of a region', 'records', true, () => withKv((_, batch, id) => batch.delete(applyStateKey(id)))],
])(
  'finds damage to %s, which a start refuses, and serves every key again after --accept-loss',
  async (_, part, isNewCluster, harm) => {
    await harm();
    expect(await check()).toMatchObject({ code: 65, damage: [{ part }] });
    await expect(servedKeys()).rejects.toMatchObject({
      code: 'engineCorrupted',
      message: expect.stringMatching(/flotilla check/),
    });
    expect(await check('--accept-loss')).toMatchObject({ code: 0, accepted: { isNewCluster } });
    expect(await servedKeys()).toEqual(written);
    expect(await check()).toMatchObject({ code: 0 });
  },
);

function withOrders<T>(work: (orders: Collection) => Promise<T>): Promise<T> {
  return withStore(directory, async (_, { schedulerClient, store }) => {
    const transactions = openTransactionStore({ store, schedulerClient, runtime });
    const localStore = createLocalStore(store, undefined, transactions);
    const client = createTransactionClient({ schedulerClient, runtime, localStore });
    return work(client.collection('orders')).finally(() => client.close().then(() => transactions.close()));
  });
}

it.each([
  ['the raft log', () => flip('log', /\.log$/)],
  ['the manifest', () => flip('kv', /^MANIFEST/)],
])('resets a watch that resumes after the loss of %s was accepted', async (_, harm) => {
  const after = await withOrders((orders) => orders.put('1042', 'packed'));
  await harm();
  expect(await check('--accept-loss')).toMatchObject({ code: 0 });
  await withOrders(async (orders) => {
    const types: string[] = [];
    for await (const { type } of orders.watch({}, { after })) {
      types.push(type);
      if (type === 'current') break;
    }
    expect(types).toEqual(['reset', 'put', 'current']);
    expect((await orders.put('1042', 'shipped')) > after).toBe(true);
  });
});

it('does not take a timestamp that a client has made up for the time of the cluster', async () => {
  const before = await withOrders((orders) => orders.put('1042', 'packed'));
  await withKv((_, batch) => {
    const key = versionKeyOf(clusterKeyOf(Buffer.from('made up')), 2n ** 63n - 1n);
    batch.put(dataKey('write', key), Buffer.alloc(0));
  });
  await flip('scheduler', /\.ldb$/);
  expect(await check('--accept-loss')).toMatchObject({ code: 0 });
  expect((await withOrders((orders) => orders.put('1042', 'shipped'))) > before).toBe(true);
});

it('answers a query of a closed directory from the values that it needs, and refuses one that fails its checksum', async () => {
  await withOrders((orders) => orders.put('1042', 'packed'));
  // The raft log would repair a value that it still has.
  await withKv((_, batch) => batch.put(dataKey('default', Buffer.from('rold')), Buffer.from(valueFor('old'))));
  const level = new ClassicLevel<Buffer, Buffer>(inside('kv'), { keyEncoding: 'buffer', valueEncoding: 'buffer' });
  const [key, value] = (await level.iterator().all()).find(([, each]) => each.includes(valueFor('old')))!;
  await level.put(key, value.fill(value[20]! ^ 1, 20, 21));
  await level.close();
  bench.hasRealTime = true;
  expect(await bench.run('get', '1042', '--in', 'orders', '--data-dir', directory)).toBe(0);
  expect(bench.terminal.output).toContain('packed');
  bench.clear();
  expect(await bench.run('get', 'old', '--data-dir', directory)).toBe(65);
  expect(bench.terminal).toMatchObject({ output: '', errors: expect.stringContaining(`${inside('kv')} is damaged`) });
  expect(await check()).toMatchObject({ code: 65 });
});

async function withCoordination<T>(work: (backend: CoordinationBackend) => Promise<T>): Promise<T> {
  await using backend = await openEmbeddedCoordination({ dataDirectory: directory });
  return await work(backend);
}

it.each([
  ['the raft log', () => flip('log', /\.log$/)],
  ['the manifest', () => flip('kv', /^MANIFEST/)],
])('gives no revision out twice, and ends the watches of coordination, after the loss of %s', async (_, harm) => {
  const key = Buffer.from('limit');
  const put = (backend: CoordinationBackend) => backend.put({ key, value: key });
  await withCoordination(put);
  const earlier = await mkdtemp(join(root, 'earlier-'));
  await cp(directory, earlier, { recursive: true });
  const lost = await withCoordination(put);
  // The damage takes the second write.
  directory = earlier;
  await harm();
  expect(await check('--accept-loss')).toMatchObject({ code: 0 });
  await withCoordination(async (backend) => {
    expect((await put(backend)).revision).toBeGreaterThan(lost.revision);
    for await (const { type } of backend.watch({ key, startRevision: lost.revision + 1n })) {
      if (type !== 'progress') return expect(type).toBe('compacted');
    }
    expect.fail('the watch has ended in silence');
  });
});

it('tells that watches must begin anew where the scheduler is not in the directory', async () => {
  await rm(inside('scheduler'), { recursive: true });
  await writeDirectoryMarker(directory, nodeFormats, {});
  await flip('log', /\.log$/);
  const { advice } = await check('--accept-loss');
  expect(String(advice)).toContain('Watches of collections will not notice the loss');
});

it('gives up nothing of a store whose regions have replicas elsewhere', async () => {
  await withKv((kv, batch, id) => {
    const region = readRegionState(kv, id)!.region!;
    const peers = [...region.peers, metapb.Peer.create({ id: 901, storeId: 900 })];
    putRegionState(batch, id, { state: raft_serverpb.PeerState.Normal, region: { ...region, peers } });
  });
  await flip('kv', /\.ldb$/, valueFor('key-100'));
  const before = await filesOf(directory);
  expect(await check('--accept-loss')).toMatchObject({
    code: 73,
    remedy: 'cluster',
    errors: expect.stringMatching(/replicas on other stores/),
  });
  expect(await filesOf(directory)).toEqual(before);
});

it("checks a scheduler's own directory", async () => {
  directory = inside('scheduler');
  expect(await check()).toMatchObject({ code: 0, kind: 'scheduler' });
  const file = await flip('.', /\.ldb$/);
  expect(await check()).toMatchObject({ code: 65, damage: [{ file, keys: 'no keys' }] });
  expect(await check('--accept-loss')).toMatchObject({ code: 73 });
});
