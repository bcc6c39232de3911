import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ClusterRecords, openSource, restoreBackup } from '@flotilla/archive';
import { checkedSettings, defaultKeepMs } from '@flotilla/archive/calls';
import { openLocalDatabase } from '@flotilla/embedded';
import { kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { collectionPrefix } from '@flotilla/region';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { clusterKeyOf, createTransactionClient } from '@flotilla/transaction';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import type { ClusterConnection } from '../../src/cluster-connection.ts';
import { connectionOver } from '../../src/connection-over.ts';
import { describeFailure } from '../../src/failure.ts';
import { runProgram } from '../../src/program.ts';
import { MemoryTerminal } from '../memory-terminal.ts';

const runtime = createSystemRuntime({ logger: silentLogger });
let directory: string;
let local: Awaited<ReturnType<typeof openLocalDatabase>>;
let own: ClusterConnection;
let db: Awaited<ReturnType<ClusterConnection['transactions']>>;
let backup: string;
let before: string;
let saved: Record<string, unknown>;

function connect(): ClusterConnection {
  const { localStore, schedulerClient } = local;
  return connectionOver({ runtime, schedulerClient, localStore }, { timeoutMs: 60_000, close: async () => {} });
}

interface Run {
  readonly input?: Uint8Array;
  /** Hears each request to the store, and may press Ctrl-C. */
  readonly onRequest?: (path: string, interrupt: AbortController) => void;
}

/** Runs a command line against the database. */
async function flotilla(line: string, { input, onRequest }: Run = {}) {
  const terminal = new MemoryTerminal();
  const interrupt = new AbortController();
  if (input !== undefined) terminal.type(input);
  const localStore: typeof local.localStore = {
    ...local.localStore,
    call(path, request) {
      onRequest?.(path, interrupt);
      return local.localStore.call(path, request);
    },
  };
  const reach = { runtime, schedulerClient: local.schedulerClient, localStore };
  const code = await runProgram(line.split(' '), {
    terminal,
    version: '0.0.0',
    contextOf: (options) => ({
      terminal,
      runtime,
      options: { ...options, timeoutMs: 60_000 },
      interrupt: interrupt.signal,
      secured: async () => runtime,
      linked: async () => runtime,
      connect: async () => connectionOver(reach, { timeoutMs: 60_000, close: async () => {} }),
      coordinate: () => Promise.reject(new Error('no command here coordinates')),
      takeSignals: () => () => {},
    }),
  }).catch((error: unknown) => {
    const { exitCode, hint, message } = describeFailure(error);
    terminal.writeError(`${message}\n${hint}\n`);
    return exitCode;
  });
  return { code, output: terminal.output, errors: terminal.errors };
}

async function contentOf(name: string): Promise<Record<string, unknown>> {
  const content: Record<string, unknown> = {};
  for await (const { expiresAt, key, value } of db.collection(name).scan()) content[key] = [value, expiresAt];
  return content;
}

/** A time that lies after all commits so far, and before all later ones. */
async function moment(): Promise<string> {
  const { physical } = await local.schedulerClient.allocateTimestamps!(1);
  while ((await local.schedulerClient.allocateTimestamps!(1)).physical <= physical) await sleep(1);
  return new Date(physical).toISOString();
}

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'flotilla-undo-'));
  local = await openLocalDatabase(undefined);
  own = connect();
  db = await own.transactions();
  const orders = db.collection<{ email: string; tags?: string[]; note?: string; gone?: string | null }>('orders');
  await orders.createIndex('email', { on: { path: 'email', ignoreCase: true }, unique: true, where: { gone: null } });
  await orders.put('a', { email: 'ada@example.org', tags: ['red', 'blue'] });
  await orders.put('b', { email: 'bob@example.org', note: 'long '.repeat(400) }, { ttlMs: 86_400_000 });
  await orders.put('c', { email: 'cy@example.org' });
  before = await moment();
  await orders.createIndex('tags', { on: { path: 'tags', each: true } });
  await orders.delete('c');
  await orders.put('d', { email: 'dee@example.org' });
  for (const neighbour of ['order', 'orders2']) await db.collection(neighbour).put('x', 1);
  await db
    .collection('many')
    .batch(Array.from({ length: 1_500 }, (_, at) => ({ type: 'put', key: `k${at}`, value: at })));
  saved = await contentOf('orders');
  backup = join(directory, 'monday.backup');
  expect(await flotilla(`backup ${backup}`)).toMatchObject({ code: 0 });
});
afterAll(async () => {
  await own.close();
  await local.close();
  await rm(directory, { recursive: true, force: true });
});

test('get, scan and export read the past of a collection', async () => {
  expect(await flotilla(`get c --in orders --at ${before}`)).toMatchObject({ output: '{"email":"cy@example.org"}' });
  expect(await flotilla(`get d --in orders --at ${before}`)).toMatchObject({ code: 1 });
  expect((await flotilla(`scan b --keys-only --reverse --in orders --at ${before}`)).output).toBe('c\nb\n');
  expect((await flotilla(`export - --format ndjson --prefix c --in orders --at ${before}`)).output).toMatch(
    /^{"key":"c"/,
  );
  expect(await flotilla('get c --at 1m')).toMatchObject({ code: 64, errors: expect.stringContaining('raw keys') });
  const future = await flotilla('scan --in orders --at 2999-01-01T00:00Z');
  expect(future).toMatchObject({ code: 64, errors: expect.stringContaining('lies in the future') });
});

test('a collection comes back under another name, with its expiries and whole indexes', async () => {
  expect(await flotilla(`restore ${backup} --in orders --as copy`)).toMatchObject({ code: 0 });
  expect(await contentOf('copy')).toEqual(saved);
  expect(await db.collection('copy').indexes()).toEqual(await db.collection('orders').indexes());
  expect((await db.collection('copy').by('email').getEntry('ADA@example.org'))?.key).toBe('a');
  expect(await db.collections()).not.toContain('restores:unfinished');
});

/** Lets the scheduler of a database say that its store runs release 0.9, until the returned function is called or the test ends. */
async function pretendRelease09({ schedulerClient }: typeof local): Promise<() => void> {
  const stores = (await schedulerClient.getAllStores()).map((store) => ({
    ...store,
    binaryVersion: 9,
    readyVersion: 9,
  }));
  const spy = vi.spyOn(schedulerClient, 'getAllStores').mockResolvedValue(stores);
  onTestFinished(() => spy.mockRestore());
  return () => spy.mockRestore();
}

test('a cluster that is not upgraded refuses a backup of an upgraded one before anything is written', async () => {
  const target = await openLocalDatabase(undefined);
  const records = new ClusterRecords({
    runtime,
    schedulerClient: target.schedulerClient,
    localStore: target.localStore,
  });
  const { signal } = new AbortController();
  const source = await openSource(backup, { environment: {}, runtime, signal });
  onTestFinished(async () => {
    await source.close();
    await records.close();
    await target.close();
  });
  const destination = { records, scheduler: target, clock: runtime.clock };
  const refusal = { code: 'restoreRefused', message: expect.stringContaining('the backup needs release 0.10') };
  const upgrade = await pretendRelease09(target);
  await expect(restoreBackup(source, destination, { signal })).rejects.toMatchObject(refusal);
  expect([await records.isEmpty(signal), await records.mark(signal)]).toEqual([true, undefined]);
  upgrade();
  await restoreBackup(source, destination, { signal });
  expect(await records.mark(signal)).toBeUndefined();
});

test('--at gives the entries and the indexes of that time, also from a pipe', async () => {
  const input = await readFile(backup);
  expect(await flotilla(`restore - --in orders --as earlier --at ${before}`, { input })).toMatchObject({ code: 0 });
  expect(Object.keys(await contentOf('earlier'))).toEqual(['a', 'b', 'c']);
  expect((await db.collection('earlier').indexes()).map(({ name }) => name)).toEqual(['email']);
});

test('a collection comes back from an archive, as of a time or as of its end', async () => {
  const archive = join(directory, 'archive');
  const archived = await openLocalDatabase(undefined);
  await archived.startArchive(
    { settings: checkedSettings({ url: archive, keepMs: defaultKeepMs }), timeoutMs: 120_000 },
    true,
  );
  const { localStore, schedulerClient } = archived;
  const client = createTransactionClient({ runtime, schedulerClient, localStore, config: { timeoutMs: 60_000 } });
  const users = client.collection('users');
  await users.createIndex('team', { on: 'team' });
  await users.put('ada', { team: 'red', note: 'long '.repeat(400) });
  await users.put('bob', { team: 'red' });
  await sleep(20);
  const at = new Date().toISOString();
  await sleep(20);
  await users.delete('ada');
  await client.close();
  await archived.close();
  expect(await flotilla(`restore ${archive} --in users --as then --at ${at}`)).toMatchObject({ code: 0 });
  expect(await db.collection('then').by('team').count('red')).toBe(2);
  expect(await flotilla(`restore ${archive} --in users --as last`)).toMatchObject({ code: 0 });
  expect(Object.keys(await contentOf('last'))).toEqual(['bob']);
});

test('nothing is written for an unknown name, a late time, or a damaged file', async () => {
  const cut = join(directory, 'cut.backup');
  await writeFile(cut, (await readFile(backup)).subarray(0, -10));
  const collections = await db.collections();
  expect(await flotilla(`restore ${backup} --in ordres --as new`)).toMatchObject({ code: 1 });
  expect(await flotilla(`restore ${backup} --in orders --as new --at 2999-01-01T00:00Z`)).toMatchObject({ code: 73 });
  expect(await flotilla(`restore ${cut} --in orders --as new`)).toMatchObject({ code: 65 });
  expect(await flotilla(`restore ${backup} --as new`)).toMatchObject({ code: 64 });
  expect(await db.collections()).toEqual(collections);
});

test('a collection with entries is refused, merged or replaced, as asked', async () => {
  const live = db.collection('live');
  await live.createIndex('email', { on: 'email', unique: true });
  await live.put('a', { email: 'changed@example.org' });
  await live.put('z', { email: 'dee@example.org' });
  const changed = await contentOf('live');
  const restore = (flag: string) => flotilla(`restore ${backup} --in orders --as live${flag}`);
  expect(await restore('')).toMatchObject({ code: 73, errors: expect.stringContaining('holds entries already') });
  expect(await contentOf('live')).toEqual(changed);
  // The entry d has the address that z has by now.
  expect(await restore(' --merge')).toMatchObject({ code: 73, errors: expect.stringContaining('not restored: ') });
  expect(await contentOf('live')).toEqual({ ...changed, b: saved['b'] });
  const { version } = (await live.getEntry('b'))!;
  expect(await restore(' --replace')).toMatchObject({ code: 0 });
  expect(await contentOf('live')).toEqual(saved);
  expect(new Set(await live.indexes())).toEqual(new Set(await db.collection('orders').indexes()));
  expect(await live.getEntry('b')).toMatchObject({ version });
});

test('a restore that was stopped shows, and only the same restore goes on', async () => {
  let prewrites = 0;
  const stopped = await flotilla(`restore ${backup} --in many --as half`, {
    onRequest(path, interrupt) {
      if (path === tinykvpb.TinyKv.kvPrewrite.path && ++prewrites === 2) interrupt.abort();
    },
  });
  expect(stopped).toMatchObject({ code: 130, errors: expect.stringContaining('is not whole yet') });
  expect(await db.collection('half').count()).toBeLessThan(1_500);
  expect((await flotilla('export - --in half')).errors).toContain('has not ended');
  expect((await flotilla(`restore ${backup} --in orders --as half --merge`)).errors).toContain('another restore');
  expect(await flotilla(`restore ${backup} --in many --as half`)).toMatchObject({ code: 0 });
  expect(await contentOf('half')).toEqual(await contentOf('many'));
  expect((await flotilla('export - --in half')).errors).toBe('');
});

test('a transaction that the backup has caught in its commit counts as its other keys say', async () => {
  const keyOf = (collection: string, key: string) => Buffer.concat([collectionPrefix(collection), Buffer.from(key)]);
  const timestamp = async () => {
    const { logical, physical } = await local.schedulerClient.allocateTimestamps!(1);
    return (BigInt(physical) << 18n) | BigInt(logical);
  };
  const { region, leader: peer } = (await local.schedulerClient.getRegion(clusterKeyOf(keyOf('caught', ''))))!;
  const context = kvrpcpb.Context.create({ regionId: region.id, regionEpoch: region.regionEpoch, peer });
  const call = (method: { path: string }, request: object) => local.localStore.call(method.path, request);
  for (const name of ['committed', 'undone', 'async', 'async-half']) {
    const primaryLock = keyOf('elsewhere', name);
    const secondaries = [keyOf('caught', name), keyOf('third', name)];
    const keys = [primaryLock, ...secondaries].slice(0, name === 'async-half' ? 2 : 3);
    const mutations = keys.map((key) =>
      kvrpcpb.Mutation.create({ op: kvrpcpb.Op.Put, key, value: Buffer.from('\x001') }),
    );
    const startVersion = await timestamp();
    const mode = name.startsWith('async') ? { useAsyncCommit: true, secondaries, minCommitTs: startVersion + 1n } : {};
    const prewrite = { context, mutations, primaryLock, startVersion, lockTtl: 3_600_000, ...mode };
    expect(await call(tinykvpb.TinyKv.kvPrewrite, kvrpcpb.PrewriteRequest.create(prewrite))).toMatchObject({
      errors: [],
    });
    if (name !== 'committed') continue;
    const commit = { context, startVersion, keys: [primaryLock], commitVersion: await timestamp() };
    await call(tinykvpb.TinyKv.kvCommit, kvrpcpb.CommitRequest.create(commit));
  }
  const file = join(directory, 'caught.backup');
  await flotilla(`backup ${file}`);
  expect(await flotilla(`restore ${file} --in caught --as decided`)).toMatchObject({ code: 0 });
  expect(Object.keys(await contentOf('decided'))).toEqual(['async', 'committed']);
});
