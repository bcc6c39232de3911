import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '../../../packages/test-harness/test/until.ts';
import { type StorageNodeConfig, testStorageNodeConfig } from '../src/config.ts';
import { startStorageNode } from '../src/start-storage-node.ts';

const runtime = createSystemRuntime({ logger: silentLogger });
const noSpace = 'etcdserver: mvcc: database space exceeded';

interface GatewayAnswer {
  readonly header?: { readonly revision: string; readonly member_id: string };
  readonly message?: string;
  readonly count?: string;
  readonly alarms?: readonly { readonly memberID: string; readonly alarm: string }[];
}

async function start(config: Partial<StorageNodeConfig>) {
  const dataDir = await mkdtemp(join(tmpdir(), 'flotilla-space-'));
  onTestFinished(() => rm(dataDir, { recursive: true, force: true }));
  const node = await startStorageNode({ ...testStorageNodeConfig, dataDir, ...config }, runtime, { version: 'test' });
  onTestFinished(() => node.close());
  const call = async (path: string, request: object = {}): Promise<GatewayAnswer> => {
    const body = JSON.stringify(request);
    return (await (
      await fetch(`http://${node.addresses.grpc}/v3/${path}`, { method: 'POST', body })
    ).json()) as GatewayAnswer;
  };
  const put = (key: string, bytes = 1) => call('kv/put', { key: btoa(key), value: btoa('x'.repeat(bytes)) });
  await until(async () => (await call('kv/range', { key: btoa('any') })).header !== undefined);
  return { call, put };
}

test('beyond the quota puts are refused until space is freed and the alarm is disarmed', async () => {
  const { call, put } = await start({ etcdQuotaBackendBytes: 100_000 });
  const alarms = async () => (await call('maintenance/alarm')).alarms ?? [];
  const disarm = () => call('maintenance/alarm', { action: 'DEACTIVATE', alarm: 'NOSPACE' });
  await put('a', 60_000);
  const { header } = await put('a', 60_000);
  await until(async () => (await alarms()).length > 0);
  expect(await alarms()).toEqual([{ memberID: header?.member_id, alarm: 'NOSPACE' }]);
  expect((await put('b')).message).toBe(noSpace);
  expect((await call('lease/grant', { TTL: 60 })).message).toBe(noSpace);
  expect((await call('kv/range', { key: btoa('a'), count_only: true })).count).toBe('1');

  await disarm();
  expect((await put('b')).message).toBe(noSpace);
  expect(await alarms()).toHaveLength(1);

  const deleted = await call('kv/deleterange', { key: btoa('a') });
  await call('kv/compaction', { revision: deleted.header?.revision });
  await call('maintenance/defragment');
  await disarm();
  expect((await put('b', 60_000)).message).toBeUndefined();
  expect(await alarms()).toEqual([]);
});
