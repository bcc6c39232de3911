import { expect, test } from 'vitest';
import { until } from '../../../../packages/test-harness/test/until.ts';
import { TestCluster } from '../test-cluster.ts';

test('a member without a leader is alive but not ready, says so in its status and its metrics, and gives a snapshot', async () => {
  const cluster = await TestCluster.start(3);
  const ask = (path: string, body?: string, signal?: AbortSignal) =>
    fetch(
      `http://${cluster.node(0).addresses.grpc}${path}`,
      body === undefined ? {} : { method: 'POST', body, signal: signal ?? null },
    );
  const metric = async (name: string) =>
    Number(new RegExp(`^etcd_server_${name} (.*)`, 'm').exec(await (await ask('/metrics')).text())?.[1]);
  // A dump of this value takes longer than a tick.
  await ask('/v3/kv/put', JSON.stringify({ key: 'Yg==', value: 'dmFs'.repeat(300_000) }));
  const leaders = await metric('leader_changes_seen_total');
  await Promise.all([cluster.node(1).close(), cluster.node(2).close()]);
  await until(async () => (await metric('has_leader')) === 0);

  expect(await (await ask('/health')).json()).toEqual({ health: 'false', reason: 'RAFT NO LEADER' });
  expect((await ask('/health?serializable=true')).status).toBe(200);
  expect((await ask('/livez')).status).toBe(200);
  expect(await (await ask('/readyz')).text()).toContain('[-]linearizable_read failed');
  expect(await (await ask('/v3/maintenance/status', '{}')).json()).toMatchObject({ errors: ['etcdserver: no leader'] });

  // An election may have failed the first put.
  const failed = await metric('proposals_failed_total');
  const patience = new AbortController();
  const put = ask('/v3/kv/put', '{"key":"YQ=="}', patience.signal).catch(() => {});
  await until(async () => (await metric('proposals_pending')) + (await metric('proposals_failed_total')) > failed);
  patience.abort();
  await put;
  await until(async () => (await metric('proposals_failed_total')) === failed + 1);

  for (const method of ['snapshot', 'hashkv', 'defragment']) {
    expect((await (await ask(`/v3/maintenance/${method}`, '{}')).text()).slice(0, 200)).not.toContain('"error"');
  }

  await Promise.all([cluster.restart(1), cluster.restart(2)]);
  await until(async () => (await ask('/readyz')).ok);
  expect(await metric('leader_changes_seen_total')).toBeGreaterThan(leaders);
});
