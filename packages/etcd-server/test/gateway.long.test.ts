import { etcdserverpb } from '@flotilla/protocol';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { until } from '../../test-harness/test/until.ts';
import { gatewayRoutes } from '../src/index.ts';
import { type MemoryNode, startMemoryNode } from './memory-node.ts';

// biome-ignore lint/suspicious/noExplicitAny: JSON of many kinds.
type Json = any;

let node: MemoryNode;

beforeAll(async () => {
  node = await startMemoryNode();
});

afterAll(() => node.close());

const base64 = (text: string): string => Buffer.from(text).toString('base64');

async function call(path: string, body: Json = {}, token = ''): Promise<Json> {
  const headers = token === '' ? {} : { authorization: token };
  const response = await fetch(`http://${node.endpoint}/v3/${path}`, {
    method: 'POST',
    body: JSON.stringify(body),
    headers,
  });
  return { status: response.status, ...((await response.json()) as object) };
}

test('a large range, which is converted in pieces, has the JSON of its keys read one by one', async () => {
  const keys = Array.from({ length: 7 }, (_, index) => base64(`large/${index}`));
  for (const key of keys) await call('kv/put', { key, value: base64('v'.repeat(250_000)) });
  const single: Json[] = [];
  for (const key of keys) single.push(await call('kv/range', { key }));
  const kvs = single.map((answer) => answer.kvs[0]);
  const range = { key: base64('large/'), range_end: base64('large0') };
  const common = { status: 200, header: single[0].header, count: '7' };
  expect(await call('kv/range', range)).toEqual({ ...common, kvs });
  expect(await call('kv/range', { ...range, limit: 6 })).toEqual({ ...common, kvs: kvs.slice(0, 6), more: true });
});

test('long lists of leases and of their keys are whole and in order', async () => {
  const ids = Array.from({ length: 1_100 }, (_, index) => String(70_000 + index));
  const keys = ids.map((id) => base64(`leased/${id}`));
  for (let end = ids.length; end > 0; end -= 100) {
    await Promise.all(ids.slice(end - 100, end).map((ID) => call('lease/grant', { ID, TTL: 600 })));
    await call('kv/txn', {
      success: keys.slice(end - 100, end).map((key) => ({ request_put: { key, lease: ids.at(-1) } })),
    });
  }
  expect((await call('lease/leases')).leases).toEqual(ids.map((ID) => ({ ID })));
  const { TTL, ...rest } = await call('lease/timetolive', { ID: ids.at(-1), keys: true });
  expect(rest).toEqual({
    status: 200,
    header: (await call('kv/range', { key: keys[0] })).header,
    ID: ids.at(-1),
    grantedTTL: '600',
    keys,
  });
  expect(Number(TTL)).toBeGreaterThan(0);
});

async function page(path: string, { endpoint } = node): Promise<[number, string]> {
  const response = await fetch(`http://${endpoint}${path}`);
  return [response.status, await response.text()];
}

test('the node reports etcd 3.6, or the version that it is given', async () => {
  const status = await call('maintenance/status');
  expect(status).toMatchObject({ version: '3.6.6', storageVersion: '3.6.0', downgradeInfo: {} });
  expect(Number(status.dbSizeQuota)).toBeGreaterThan(Number(status.dbSize));
  const older = await startMemoryNode(undefined, { version: '3.5.24' });
  const [, text] = await page('/version', older).finally(() => older.close());
  expect(JSON.parse(text)).toEqual({ etcdserver: '3.5.24', etcdcluster: '3.5.0', storage: '3.5.0' });
});

test('with a quota, the status has the size that counts against it', async () => {
  const limited = await startMemoryNode(undefined, { quotaBytes: 1_000_000 });
  onTestFinished(() => limited.close());
  const post = (path: string, body: Json) =>
    fetch(`http://${limited.endpoint}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) });
  await post('kv/put', { key: base64('a'), value: base64('v'.repeat(100_000)) });
  expect(await (await post('maintenance/status', {})).json()).toMatchObject({
    dbSize: expect.stringMatching(/^100\d{3}$/),
    dbSizeQuota: '1000000',
  });
});

test('every method has a route', async () => {
  const { Auth, Cluster, KV, Lease, Maintenance, Watch } = etcdserverpb;
  const paths = [Auth, Cluster, KV, Lease, Maintenance, Watch].flatMap(Object.values).map(({ path }) => path);
  expect(Object.values(gatewayRoutes).map(({ path }) => path)).toEqual(expect.arrayContaining(paths));
  expect(await call('auth/status')).toMatchObject({ status: 200 });
  expect(await call('maintenance/hashkv')).toMatchObject({ status: 200, hash_revision: expect.any(String) });
});

test.each([
  [{ action: 'VALIDATE', version: 'three' }, 3, 'wrong downgrade target version format'],
  [{ action: 'ENABLE', version: '3.4' }, 3, 'invalid downgrade target version'],
  [{ action: 'CANCEL' }, 9, 'no inflight downgrade job'],
  [{ action: 'VALIDATE', version: '3.5.0' }, 9, 'restore a snapshot into that etcd'],
])('the downgrade %j is refused with its reason', async (request, code, reason) => {
  expect(await call('maintenance/downgrade', request)).toMatchObject({ code, error: expect.stringContaining(reason) });
});

test('the probes and the status tell of alarms, unless these are excluded', async () => {
  const alarm = (action: string, type: string) => call('maintenance/alarm', { action, alarm: type, memberID: 1 });
  expect(await page('/livez?verbose')).toEqual([200, '[+]serializable_read ok\nok\n']);
  await alarm('ACTIVATE', 'NOSPACE');
  expect(await page('/health')).toEqual([503, '{"health":"false","reason":"ALARM NOSPACE"}']);
  expect(await page('/health?exclude=NOSPACE&serializable=true')).toEqual([200, '{"health":"true","reason":""}']);
  expect(await page('/readyz')).toEqual([200, 'ok\n']);
  expect((await call('maintenance/status')).errors).toEqual(['memberID:1 alarm:NOSPACE ']);
  await alarm('ACTIVATE', 'CORRUPT');
  expect(await page('/health?exclude=NOSPACE')).toEqual([503, expect.stringContaining('ALARM CORRUPT')]);
  expect(await page('/readyz')).toEqual([503, expect.stringContaining('[-]data_corruption failed')]);
  for (const path of ['/livez', '/readyz?exclude=data_corruption', '/readyz/linearizable_read']) {
    expect(await page(path)).toEqual([200, 'ok\n']);
  }
  await alarm('DEACTIVATE', 'NONE');
});

test('a member that is added is listed as not started, until it is removed', async () => {
  const url = 'http://127.0.0.1:7999';
  const { member } = await call('cluster/member/add', { peerURLs: [url], isLearner: true });
  expect(await call('cluster/member/add', { peerURLs: [url] })).toMatchObject({
    status: 412,
    error: 'etcdserver: Peer URLs already exists',
  });
  expect((await call('cluster/member/list')).members).toEqual([
    expect.objectContaining({ name: 'store-1' }),
    { ID: member.ID, peerURLs: [url], isLearner: true },
  ]);
  expect(await call('cluster/member/promote', { ID: member.ID })).toMatchObject({ code: 9 });
  expect((await call('cluster/member/remove', { ID: member.ID })).members).toHaveLength(1);
  expect(await call('cluster/member/remove', { ID: member.ID })).toMatchObject({
    status: 404,
    error: 'etcdserver: member not found',
  });
});

test('a lock is given to whoever waits once its holder unlocks', async () => {
  const name = base64('lock');
  const first = await call('lock/lock', { name });
  const second = call('lock/lock', { name });
  const line = { key: base64('lock/'), range_end: base64('lock0') };
  await until(async () => (await call('kv/range', line)).count === '2');
  const unlocked = await call('lock/unlock', { key: first.key });
  const { key, header } = await second;
  expect(key).not.toBe(first.key);
  // The revision tells when the lock was granted.
  expect(Number(header.revision)).toBeGreaterThanOrEqual(Number(unlocked.header.revision));
});

test('with accounts enabled a caller needs a token that was issued', async () => {
  const user = { name: 'root', password: 'secret' };
  await call('auth/user/add', user);
  await call('auth/user/grant', { user: 'root', role: 'root' });
  await call('auth/enable');
  const range = { key: base64('a') };
  expect(await call('kv/range', range)).toMatchObject({ status: 400, error: 'etcdserver: user name is empty' });
  const { token } = await call('auth/authenticate', user);
  expect(await call('kv/range', range, token)).toMatchObject({ status: 200 });
  const forged = token.replace(/^[^.]+/, Buffer.from('other').toString('base64url'));
  expect(await call('kv/range', range, forged)).toMatchObject({ status: 401, error: 'etcdserver: invalid auth token' });
  await call('auth/disable', {}, token);
  expect(await call('kv/range', range, forged)).toMatchObject({ status: 200 });
});

test('a page of another site is refused before its request runs', async () => {
  const body = JSON.stringify({ key: base64('planted') });
  const response = await fetch(`http://${node.endpoint}/v3/kv/put`, {
    method: 'POST',
    body,
    headers: { origin: 'https://other.example' },
  });
  expect([response.status, response.headers.get('access-control-allow-origin')]).toEqual([403, null]);
  expect((await call('kv/range', { key: base64('planted') })).kvs).toBeUndefined();
});
