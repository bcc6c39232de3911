import { once } from 'node:events';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkDatabaseMark, openClassicLevelEngine } from '@flotilla/engine';
import { flotillapb, metapb } from '@flotilla/protocol';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { OperatorClient } from '@flotilla/scheduler-client';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { until } from '../../../packages/test-harness/test/until.ts';
import { type StorageNodeConfig, testStorageNodeConfig } from '../src/config.ts';
import { startStorageNode } from '../src/start-storage-node.ts';
import { contentsOf } from './test-cluster.ts';

const runtime = createSystemRuntime({ logger: silentLogger });
const holder = createServer();
let root: string;
let taken: string;
beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), 'flotilla-start-'));
  await once(holder.listen(0, '127.0.0.1'), 'listening');
  taken = `127.0.0.1:${(holder.address() as AddressInfo).port}`;
});
afterAll(async () => {
  holder.close();
  await rm(root, { recursive: true, force: true });
});

async function start(dataDir: string, config: Partial<StorageNodeConfig> = {}) {
  const node = await startStorageNode({ ...testStorageNodeConfig, dataDir, ...config }, runtime, { version: 'test' });
  onTestFinished(() => node.close());
  return node;
}

/** A directory with databases that have no checksums, under the marker of an earlier version. */
async function earlierDirectory(markerName: string, marker: object, databases = ['kv', 'scheduler']): Promise<string> {
  const path = await mkdtemp(join(root, 'node-'));
  for (const name of databases) {
    const engine = await openClassicLevelEngine({ path: join(path, name) });
    if (name === 'kv') await checkDatabaseMark(engine, name, true);
    await engine.close();
  }
  await writeFile(join(path, markerName), `${JSON.stringify(marker)}\n`);
  return path;
}

async function expectRefused(path: string, config: Partial<StorageNodeConfig>, code: string): Promise<void> {
  const before = await contentsOf(path);
  await expect(start(path, config), JSON.stringify(config)).rejects.toMatchObject({ code });
  expect(await contentsOf(path), JSON.stringify(config)).toEqual(before);
}

const directories = {
  'an earlier node': () => earlierDirectory('FLOTILLA', { format: 3, clusterId: 5, storeId: 1 }),
  'an earlier open()': () => earlierDirectory('COORDINATION', { format: 2 }),
  'a new node': () => mkdtemp(join(root, 'node-')),
};

test.each(Object.entries(directories))(
  'a taken port or a missing certificate leaves the directory of %s as it is',
  async (_name, make) => {
    const path = await make();
    const url = `http://${taken}`;
    const ports = [
      { listen: taken },
      { http: taken },
      { schedulerListen: taken },
      { etcdListen: url },
      { etcdMetricsListen: url },
    ];
    for (const config of ports) await expectRefused(path, config, 'portInUse');
    const missing = join(root, 'missing');
    await expectRefused(path, { certs: missing }, 'invalidCertificates');
    await expectRefused(
      path,
      { etcdListen: 'https://127.0.0.1:0', etcdCertFile: missing, etcdKeyFile: missing },
      'invalidCertificates',
    );
  },
);

test('options that do not fit the directory of an earlier open() leave it as it is', async () => {
  const path = await directories['an earlier open()']();
  await expectRefused(path, { join: taken }, 'otherCluster');
  await expectRefused(path, { etcdSnapshot: 'etcd.db' }, 'snapshotRefused');
});

test('a cluster that refuses a store does so before the conversion, and a second process is told of the first', async () => {
  const dataDir = join(root, 'first');
  await mkdir(dataDir);
  const { addresses, clusterId } = await start(dataDir, { maxPeerCount: 1 });
  const scheduler = addresses.grpc;
  const stranger = await earlierDirectory('FLOTILLA', { format: 3, clusterId: 5, storeId: 1 }, ['kv']);
  for (const config of [{}, { scheduler }, { join: scheduler }]) await expectRefused(stranger, config, 'otherCluster');

  const { close, storeId } = await start(join(root, 'second'), { scheduler });
  await using operators = await OperatorClient.connect({ endpoints: [scheduler], runtime });
  await operators.changeStoreState(storeId, flotillapb.StoreStateChange.RemoveStore);
  await until(async () =>
    (await operators.listStores()).some(({ store }) => store?.state === metapb.StoreState.Tombstone),
  );
  await close();
  const removed = await earlierDirectory('FLOTILLA', { format: 3, clusterId, storeId });
  await expectRefused(removed, { join: scheduler }, 'storeRemoved');

  for (const config of [{}, { listen: addresses.grpc }]) {
    await expect(start(dataDir, config)).rejects.toMatchObject({ code: 'directoryInUse' });
  }
});
