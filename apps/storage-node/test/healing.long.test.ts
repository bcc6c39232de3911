import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Glance } from '@flotilla/console';
import { metapb } from '@flotilla/protocol';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '../../../packages/test-harness/test/until.ts';
import { readMarker, updateMarker } from '../src/marker.ts';
import { contentsOf, flipBitIn, TestCluster, value } from './test-cluster.ts';

test("the first node renews a damaged store and a damaged member, and keeps the cluster's data", async () => {
  const cluster = await TestCluster.start(3);
  const { admin } = cluster;
  const former = cluster.node(0);
  const { clusterId, storeId } = former;
  const formerMembers = await cluster.voters();
  await admin.changeStore({ storeId, labels: [{ key: 'zone', value: 'north' }] });
  await former.close();
  await flipBitIn(cluster.path(0, 'kv'), value);
  await rm(cluster.path(0, 'scheduler', 'CURRENT'));

  const node = await cluster.restart(0);
  expect(node.addresses).toEqual(former.addresses);
  expect(node.clusterId).toBe(clusterId);
  expect(node.storeId).not.toBe(storeId);
  await cluster.expectWhole();
  const stores = await admin.listStores();
  expect(stores.find(({ store }) => store?.id === node.storeId)?.labels).toEqual([{ key: 'zone', value: 'north' }]);
  expect((await cluster.voters()).filter((id) => formerMembers.includes(id))).toHaveLength(2);
  expect(cluster.logger.messages('error').join('\n')).toMatch(/kv.\d+\.log is damaged: .*any key may be affected/);
  expect((await readMarker(cluster.path(0, 'set-aside')))?.marker.storeId).toBe(storeId);
  expect(await readdir(cluster.path(0, 'set-aside', 'kv'))).toContain('CURRENT');

  await until(async () => JSON.parse(await cluster.page(0, '/status')).damage.storeRenewal.isFinished);
  expect((await admin.listStores()).find(({ store }) => store?.id === storeId)?.store?.state).toBe(
    metapb.StoreState.Tombstone,
  );
  // A look at which the scheduler answers too late has no other finding than that.
  let findings: string[] = [];
  await until(async () => {
    const { health } = JSON.parse(await cluster.page(1, '/api/glance')) as Glance;
    findings = health.findings.map(({ what }) => what);
    return !findings.some((what) => /^The scheduler at .* does not answer/.test(what));
  });
  expect(findings).toEqual(
    expect.arrayContaining([
      `Store ${node.storeId} has replaced store ${storeId}, whose data were damaged`,
      `The node of store ${node.storeId} has replaced its damaged member of the scheduler`,
    ]),
  );

  // A day later the copy goes, and the renewal is still told.
  await node.close();
  const { renewal } = (await readMarker(cluster.path(0)))!.marker;
  await updateMarker(cluster.path(0), { renewal: { ...renewal!, atMs: renewal!.atMs - 24 * 3_600_000 } });
  expect((await cluster.restart(0)).storeId).toBe(node.storeId);
  await until(() => !existsSync(cluster.path(0, 'set-aside')));
  const metrics = await cluster.page(0, '/metrics');
  for (const part of ['store', 'member']) expect(metrics).toContain(`flotilla_node_renewals_total{part="${part}"} 1\n`);
});

test('of two nodes that are damaged at once neither gives up its data, until the other is whole', async () => {
  const cluster = await TestCluster.start(3);
  const [first, second] = [cluster.node(1), cluster.node(2)];
  await Promise.all([first.close(), second.close()]);
  for (const position of [1, 2]) await rename(cluster.path(position, 'log'), cluster.path(position, 'lost-log'));
  const giveUp = new AbortController();
  const [renewed, abandoned] = [cluster.restart(1), cluster.restart(2, {}, giveUp.signal)];
  for (const [position, other] of [[1, second] as const, [2, first] as const]) {
    const reason = `no whole replica answers on store ${other.storeId}`;
    await until(async () => (await cluster.page(position, '/readyz').catch(() => '')).includes(reason));
    expect(existsSync(cluster.path(position, 'set-aside'))).toBe(false);
  }
  giveUp.abort(new Error('enough'));
  await expect(abandoned).rejects.toThrow('enough');

  await rm(cluster.path(2, 'log'), { recursive: true, force: true });
  await rename(cluster.path(2, 'lost-log'), cluster.path(2, 'log'));
  expect((await cluster.restart(2)).storeId).toBe(second.storeId);
  const { storeId } = await renewed;
  expect(storeId).not.toBe(first.storeId);
  await cluster.expectWhole();

  // A kill while the files are set aside leaves the marker of that step, and a part of the files.
  await cluster.node(1).close();
  const renewal = { count: 2, atMs: Date.now(), reason: 'a test', formerStoreIds: [first.storeId, storeId] };
  await rm(cluster.path(1, 'set-aside'), { recursive: true, force: true });
  await mkdir(cluster.path(1, 'set-aside', 'kv'), { recursive: true });
  await updateMarker(cluster.path(1), { storeId: undefined, renewal: { ...renewal, step: 'settingAside' } });
  await rename(cluster.path(1, 'kv', 'CURRENT'), cluster.path(1, 'set-aside', 'kv', 'CURRENT'));
  expect((await cluster.restart(1)).storeId).toBeGreaterThan(storeId);
  await cluster.expectWhole();
});

test('a node that its cluster cannot do without, or that is not to renew, refuses and keeps its store', async () => {
  const cluster = await TestCluster.start(2);
  const { storeId } = cluster.node(1);
  await cluster.node(1).close();
  await flipBitIn(cluster.path(1, 'kv'), value);
  const before = await contentsOf(cluster.path(1, 'kv'));
  await expect(cluster.restart(1, { renewal: 'off' })).rejects.toMatchObject({
    exitCode: 65,
    message: expect.stringMatching(new RegExp(`--renewal off.* flotilla store remove ${storeId}$`)),
  });
  await expect(cluster.restart(1)).rejects.toMatchObject({
    exitCode: 65,
    message: expect.stringMatching(/because region \d+ has no majority of voters on other stores/),
  });
  expect(await contentsOf(cluster.path(1, 'kv'))).toEqual(before);
  expect((await readMarker(cluster.path(1)))?.marker.storeId).toBe(storeId);
});

test('a sole node names the file, the keys and what to do, and changes nothing', async () => {
  const cluster = await TestCluster.start(1);
  await cluster.node(0).close();
  await flipBitIn(cluster.path(0, 'kv'), value);
  const before = await contentsOf(cluster.path(0));
  const check = `flotilla check --data-dir ${cluster.path(0)}`;
  const { exitCode, message } = await cluster.restart(0).catch((error) => error);
  expect(exitCode).toBe(65);
  expect(message).toMatch(/kv.\d+\.log is damaged: .*any key may be affected.*Restore a backup/);
  for (const cure of ['--export FILE', '--accept-loss']) expect(message).toContain(`${check} ${cure}`);
  expect(await contentsOf(cluster.path(0))).toEqual(before);
});

test.each(['scheduler', join('scheduler', 'CURRENT')])('a sole node without %s begins no new cluster', async (lost) => {
  const cluster = await TestCluster.start(1);
  await cluster.node(0).close();
  await rm(cluster.path(0, lost), { recursive: true });
  const names = () => readdir(cluster.path(0, 'scheduler')).catch(() => []);
  const before = await names();
  await expect(cluster.restart(0)).rejects.toMatchObject({
    exitCode: 65,
    message: expect.stringContaining('scheduler'),
  });
  expect(await names()).toEqual(before);
});

test('a node writes its damaged small files again', async () => {
  const cluster = await TestCluster.start(1);
  const { close, storeId } = cluster.node(0);
  await close();
  const read = () => Promise.all(['FLOTILLA', 'MEMBERS'].map((name) => readFile(cluster.path(0, name), 'utf8')));
  const before = await read();
  await flipBitIn(cluster.path(0), 'clusterId', /^(FLOTILLA|MEMBERS)$/);
  const node = await cluster.restart(0);
  expect(node.storeId).toBe(storeId);
  await node.close();
  expect(await read()).toEqual(before);
});

test('a node whose scrub finds damage starts again, and its clients go on', async () => {
  const cluster = await TestCluster.start(1);
  await cluster.node(0).close();
  // This start turns LevelDB's log into a table.
  const node = await cluster.restart(0, { scrubBytesPerSecond: 1e9 });
  const { addresses, store } = node;
  const client = node.createClient();
  onTestFinished(() => client.close());
  await flipBitIn(cluster.path(0, 'kv'), value, /\.ldb$/);
  await until(() => node.store !== store && node.readiness().isReady);
  expect(node.addresses).toEqual(addresses);
  expect(cluster.logger.messages('error').join('\n')).toMatch(
    /\.ldb is damaged: .*raw keys from .*The node starts again/,
  );
  await expect(client.get(Buffer.from('ship'))).rejects.toMatchObject({ code: 'damaged' });
  expect(await client.get(Buffer.from('key 20'))).toHaveLength(1_000);
  expect(JSON.parse(await cluster.page(0, '/status')).damage.soleRegionIds).toHaveLength(1);
  expect(await cluster.page(0, '/metrics')).toContain('flotilla_node_damage_restarts_total 1\n');
});
