import { expect, test } from 'vitest';
import { until } from '../../../../packages/test-harness/test/until.ts';
import type { StorageNodeConfig } from '../../src/config.ts';
import { TestCluster } from '../test-cluster.ts';

const [key, value] = ['a2V5', 'dmFsdWU='];

/** Calls etcd's JSON gateway, and returns the first message of the answer. */
async function call(url: string, path: string, body = {}, authorization?: string) {
  const headers = authorization === undefined ? {} : { authorization };
  const response = await fetch(`${url}/v3/${path}`, { method: 'POST', body: JSON.stringify(body), headers });
  return JSON.parse((await response.text()).split('\n')[0] ?? '');
}

async function logIn(url: string, name: string): Promise<string> {
  const { token } = await call(url, 'auth/authenticate', { name, password: 'secret' });
  expect(token).toBeTypeOf('string');
  return token;
}

async function expectRescue(url: string): Promise<void> {
  const [root, guest] = [await logIn(url, 'root'), await logIn(url, 'guest')];
  expect(await call(url, 'maintenance/snapshot', {}, root)).toEqual({
    result: expect.objectContaining({ blob: expect.any(String) }),
  });
  expect((await call(url, 'cluster/member/list')).members).toHaveLength(3);
  expect(await call(url, 'maintenance/hashkv', {}, root)).toHaveProperty('hash');
  expect(await call(url, 'maintenance/defragment', {}, root)).not.toHaveProperty('code');
  expect(await call(url, 'kv/range', { key, serializable: true }, root)).toMatchObject({ kvs: [{ value }] });
  for (const method of ['snapshot', 'hashkv', 'defragment']) {
    expect(JSON.stringify(await call(url, `maintenance/${method}`, {}, guest))).toContain('permission denied');
  }
}

test('the survivor of a lost majority gives a snapshot, and can be forced into one new cluster but not two', async () => {
  const cluster = await TestCluster.start(3);
  const close = (...positions: number[]) => Promise.all(positions.map((position) => cluster.node(position).close()));
  const force = (position: number, config: Partial<StorageNodeConfig> = {}) =>
    cluster.restart(position, config, undefined, { forceNewCluster: true });
  await close(0);
  const url = (await cluster.restart(0, { etcdListen: 'http://127.0.0.1:0' })).addresses.etcd?.[0] ?? '';
  const own = { etcdListen: url };
  const isAnswering = (page: string) =>
    fetch(`${url}/${page}`).then(
      ({ ok }) => ok,
      () => false,
    );
  await until(() => isAnswering('health'));
  await call(url, 'kv/put', { key, value });
  // The dump of this value takes longer than a tick, in which a replica without a leader sends its followers away.
  await call(url, 'kv/put', { key: value, value: value.slice(0, 4).repeat(300_000) });
  for (const name of ['root', 'guest']) await call(url, 'auth/user/add', { name, password: 'secret' });
  await call(url, 'auth/user/grant', { user: 'root', role: 'root' });
  await call(url, 'auth/enable');
  await logIn(url, 'root');
  await close(1, 2);
  await expectRescue(url);

  await close(0);
  const restarting = cluster.restart(0, own);
  await until(() => isAnswering('livez'));
  await expectRescue(url);
  expect(await isAnswering('health')).toBe(false);
  await cluster.restart(1);
  const former = await restarting;
  await until(() => isAnswering('health'));

  await close(0);
  await expect(force(0, own)).rejects.toMatchObject({
    exitCode: 76,
    message: expect.stringContaining('still runs at'),
  });
  await close(1);
  const { clusterId } = await force(0, own);
  expect(clusterId).not.toBe(former.clusterId);
  await until(() => isAnswering('health'));
  expect(await call(url, 'kv/range', { key }, await logIn(url, 'root'))).toMatchObject({ kvs: [{ value }] });
  expect((await call(url, 'cluster/member/list')).members).toHaveLength(1);
  await close(0);
  expect((await force(0, own)).clusterId).toBe(clusterId);

  await expect(force(1)).rejects.toMatchObject({
    exitCode: 76,
    message: expect.stringContaining('a new cluster already'),
  });
  await close(0);
  const second = await force(1);
  const twoClusters = { exitCode: 76, message: expect.stringContaining('two clusters out of one') };
  await expect(cluster.restart(0, { join: second.addresses.grpc })).rejects.toMatchObject(twoClusters);
  expect(await second.failed).toMatchObject(twoClusters);
  await close(1);
  await expect(cluster.restart(0)).rejects.toMatchObject(twoClusters);
  const kept = await cluster.restart(1);
  await expect(cluster.restart(2)).rejects.toMatchObject({ exitCode: 77 });
  await until(() => kept.readiness().isReady);
}, 600_000);
