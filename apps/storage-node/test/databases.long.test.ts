import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { cp, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { checkDatabaseMark, openClassicLevelEngine, RaftLogStore } from '@flotilla/engine';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { createTransactionClient } from '@flotilla/transaction';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { CleanupStack } from '../src/cleanup-stack.ts';
import { testStorageNodeConfig } from '../src/config.ts';
import { openDataDirectory, recordIdentity } from '../src/data-directory.ts';
import { openDatabases } from '../src/databases.ts';
import { startStorageNode } from '../src/start-storage-node.ts';

const runtime = createSystemRuntime({ logger: silentLogger });
let root: string;
let cleanup: CleanupStack;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'flotilla-node-'));
  cleanup = newCleanup();
});
afterEach(async () => {
  await cleanup.run();
  await rm(root, { recursive: true, force: true });
});

function newCleanup(): CleanupStack {
  return new CleanupStack((name, error) => {
    throw new Error(name, { cause: error });
  });
}

test('opens both databases, and again after they were closed', async () => {
  const directory = await openDataDirectory(root);
  const first = await openDatabases(directory, cleanup, runtime);
  const batch = first.raft.batch();
  batch.put(Buffer.from('key'), Buffer.from('value'));
  await first.raft.write(batch, { sync: true });
  await cleanup.run();
  const again = await openDatabases(directory, cleanup, runtime);
  expect(again.raft.getSync(Buffer.from('key'))).toEqual(Buffer.from('value'));
  expect(again.kv.getSync(Buffer.from('key'))).toBeUndefined();
});

test('refuses a directory that is in use', async () => {
  const directory = await openDataDirectory(root);
  await openDatabases(directory, cleanup, runtime);
  const second = newCleanup();
  await expect(openDatabases(directory, second, runtime)).rejects.toMatchObject({
    code: 'directoryInUse',
    message: `${root} is in use by another process; stop it, or give this node a --data-dir of its own`,
  });
  await second.run();
});

test('refuses a database that is gone although the directory was in use before', async () => {
  const fresh = await openDataDirectory(root);
  await openDatabases(fresh, cleanup, runtime);
  await cleanup.run();
  await recordIdentity(fresh, { clusterId: 1, storeId: 1 });
  await rm(fresh.logPath, { recursive: true });
  const directory = await openDataDirectory(root);
  await expect(openDatabases(directory, cleanup, runtime)).rejects.toMatchObject({ code: 'damagedData' });
});

describe('a directory whose raft logs are in a LevelDB database', () => {
  const marker = '{"format":2,"clusterId":5,"storeId":1}\n';
  const entries = Array.from({ length: 600 }, (_, index) => Buffer.from(`entry ${index}`));

  /** Writes a directory as format 2 had it. */
  async function writeFormat2(): Promise<void> {
    for (const name of ['kv', 'raft']) {
      const engine = await openClassicLevelEngine({ path: join(root, name) });
      await checkDatabaseMark(engine, name, true);
      if (name === 'raft') {
        const batch = engine.batch();
        const log = new RaftLogStore(engine);
        log.appendEntries(batch, 7, 6, entries, 5);
        const hardState = { term: 3, vote: 2, commit: 605 };
        log.putState(batch, 7, { hardState, lastIndex: 605, lastTerm: 3 });
        await engine.write(batch, { sync: true });
      }
      await engine.close();
    }
    await writeFile(join(root, 'FLOTILLA'), marker);
  }

  async function expectTakenOver(): Promise<void> {
    const directory = await openDataDirectory(root);
    const { raft } = await openDatabases(directory, cleanup, runtime);
    const log = new RaftLogStore(raft);
    expect(await log.verifyRegion(7, 6)).toMatchObject({ firstIndex: 6, lastIndex: 605 });
    expect(log.entriesSync(7, 6, 606, 1e9).map(String)).toEqual(entries.map(String));
    expect(log.stateSync(7)?.hardState).toEqual({ term: 3, vote: 2, commit: 605 });
    await cleanup.run();
    // What an earlier version refuses.
    expect(await readFile(join(root, 'FLOTILLA'), 'utf8')).toMatch(
      /^\{"format":6,"clusterId":5,"storeId":1,"checksum"/,
    );
    expect(existsSync(join(root, 'raft'))).toBe(false);
  }

  test('is taken over with every entry, vote and term, once', async () => {
    await writeFormat2();
    await expectTakenOver();
    await expectTakenOver();
  });

  test('is taken over again from the start when that was cut off before the end', async () => {
    await writeFormat2();
    await cp(root, `${root}-copy`, { recursive: true });
    try {
      await expectTakenOver();
      // Cut off before the mark: the new files are there, and may hold anything.
      await rm(join(root, 'raft'), { recursive: true, force: true });
      await cp(join(`${root}-copy`, 'raft'), join(root, 'raft'), { recursive: true });
      await writeFile(join(root, 'FLOTILLA'), marker);
      await writeFile(join(root, 'log', '0000000000000001.log'), 'half of it');
      await expectTakenOver();
      // Cut off after it: the old database is there, and does not count any more.
      await cp(join(`${root}-copy`, 'raft'), join(root, 'raft'), { recursive: true });
      await expectTakenOver();
    } finally {
      await rm(`${root}-copy`, { recursive: true, force: true });
    }
  });

  test('and was written by a released build is taken over', async (context) => {
    const archive = fileURLToPath(new URL('../../../../shared/released/e486613.tgz', import.meta.url));
    if (!existsSync(archive)) return context.skip('the samples of released builds are not beside the checkout');
    execFileSync('tar', ['xzf', archive, '-C', root]);
    const directory = await openDataDirectory(join(root, 'node'));
    const { raft } = await openDatabases(directory, cleanup, runtime);
    const log = new RaftLogStore(raft);
    const { firstIndex, lastIndex } = await log.verifyRegion(2);
    expect(lastIndex).toBeGreaterThan(5);
    expect(log.entriesSync(2, firstIndex, lastIndex + 1, 1e9)).toHaveLength(lastIndex + 1 - firstIndex);
  });
});

test('a directory of format 3 keeps its format while another process has it open', async () => {
  const marker = '{"format":3}\n';
  await writeFile(join(root, 'FLOTILLA'), marker);
  const other = await openClassicLevelEngine({ path: join(root, 'kv') });
  const opening = openDatabases(await openDataDirectory(root), cleanup, runtime).finally(() => other.close());
  await expect(opening).rejects.toMatchObject({ code: 'directoryInUse' });
  expect(await readFile(join(root, 'FLOTILLA'), 'utf8')).toBe(marker);
});

const samples = [
  { release: 'e486613', rawKeys: 2_001, orders: 0 },
  { release: '3a98dc6', rawKeys: 2_002, orders: 0 },
  { release: '35ecc5bb', rawKeys: 501, orders: 282 },
];

test.for(samples)('a node takes over the directory of $release', async ({ release, rawKeys, orders }, context) => {
  const archive = fileURLToPath(new URL(`../../../../shared/released/${release}.tgz`, import.meta.url));
  if (!existsSync(archive)) return context.skip('the samples of released builds are not beside the checkout');
  execFileSync('tar', ['xzf', archive, '-C', root]);
  const dataDir = join(root, 'node');
  const marker = async () => JSON.parse(await readFile(join(dataDir, 'FLOTILLA'), 'utf8'));
  const { clusterId, storeId } = await marker();
  const runtime = createSystemRuntime({ logger: silentLogger });
  const node = await startStorageNode({ ...testStorageNodeConfig, dataDir }, runtime, { version: 'test' });
  const client = node.createClient();
  cleanup.push('the node', () => client.close().finally(() => node.close()));
  let count = 0;
  for await (const _pair of client.scan({})) count += 1;
  expect(count).toBe(rawKeys);
  const transactions = createTransactionClient({ ...node.clientParts, encoding: 'text' });
  cleanup.push('the transactions', () => transactions.close());
  if (orders > 0) expect(await transactions.collection('orders').count()).toBe(orders);
  expect(await marker()).toMatchObject({ format: 7, clusterId, storeId });
});
