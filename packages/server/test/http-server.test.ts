import { flotillapb, kvrpcpb, metapb, tinykvpb } from '@flotilla/protocol';
import { createMemoryLogger, createSystemRuntime } from '@flotilla/runtime';
import { Registry } from 'prom-client';
import { expect, it, onTestFinished } from 'vitest';
import {
  createAdminService,
  createTinyKvService,
  type HttpServerOptions,
  registerCallMetrics,
  registerStoreMetrics,
  startHttpServer,
  storeStatus,
} from '../src/index.ts';
import { callService } from './call-service.ts';
import { FakeStore, testPeer } from './fake-store.ts';
import { testServerConfig } from './test-config.ts';

const logger = createMemoryLogger();
const runtime = createSystemRuntime({ logger, seed: 1 });

async function start(
  options: Partial<HttpServerOptions> = {},
): Promise<(path: string, init?: RequestInit) => Promise<Response>> {
  const server = await startHttpServer({
    listen: ':0',
    registry: new Registry(),
    readiness: () => ({ isReady: true, reasons: [] }),
    status: () => ({}),
    runtime,
    ...options,
  });
  onTestFinished(() => server.close());
  expect(server.address.host).toBe('127.0.0.1');
  return (path, init) => fetch(`http://127.0.0.1:${server.address.port}${path}`, init);
}

it('tells that it lives, whatever its readiness', async () => {
  const get = await start({ readiness: () => ({ isReady: false, reasons: ['no leader'] }) });
  const answer = await get('/livez');
  expect([answer.status, await answer.text()]).toEqual([200, 'ok\n']);
});

it('checks the schemas of further routes, unless it was told that they have none', async () => {
  const schema = { querystring: { type: 'object', required: ['name'] } };
  const addRoutes: HttpServerOptions['addRoutes'] = (app) => void app.get('/hello', { schema }, async () => 'hello');
  const get = await start({ addRoutes });
  expect([(await get('/hello?name=a')).status, (await get('/hello')).status]).toEqual([200, 400]);
  await expect(start({ addRoutes, allowsSchemas: false })).rejects.toThrow('allowsSchemas: false');
});

it('lets the pages of a trusted site read the status, and those of no other site', async () => {
  const get = await start({ trusted: { origins: ['https://admin.example'] } });
  const askedBy = async (origin: string) => {
    const { headers, status } = await get('/status', { headers: { origin } });
    return [status, headers.get('access-control-allow-origin')];
  };
  expect(await askedBy('https://admin.example')).toEqual([200, 'https://admin.example']);
  expect(await askedBy('https://other.example')).toEqual([403, null]);
});

it('tells whether it is ready, and why not', async () => {
  let isReady = false;
  const get = await start({ readiness: () => ({ isReady, reasons: isReady ? [] : ['region 1 has no leader'] }) });
  const before = await get('/readyz');
  expect([before.status, await before.json()]).toEqual([503, { ready: false, reasons: ['region 1 has no leader'] }]);
  isReady = true;
  const after = await get('/readyz');
  expect([after.status, await after.json()]).toEqual([200, { ready: true, reasons: [] }]);
});

it('shows the stats of the store and of its calls as Prometheus reads them', async () => {
  const registry = new Registry();
  registerStoreMetrics(registry, new FakeStore());
  const observe = registerCallMetrics(registry);
  observe('/tinykvpb.TinyKv/RawGet', 0, 3);
  observe('/tinykvpb.TinyKv/RawGet', 3, 1);
  const get = await start({ registry });
  const answer = await get('/metrics');
  expect(answer.headers.get('content-type')).toContain('text/plain');
  const text = await answer.text();
  expect(text).toContain('flotilla_store_regions 1\n');
  expect(text).toContain('flotilla_store_leaders 1\n');
  expect(text).toContain('flotilla_store_apply_lag_entries 1\n');
  expect(text).toContain('flotilla_store_raft_log_entries 4\n');
  expect(text).toContain('flotilla_grpc_calls_total{method="RawGet",code="0"} 1\n');
  expect(text).toContain('flotilla_grpc_calls_total{method="RawGet",code="3"} 1\n');
  expect(text).toContain('flotilla_grpc_call_seconds_bucket{le="0.005",method="RawGet"} 2\n');
});

it('shows the status with bytes and large numbers as text', async () => {
  const store = new FakeStore();
  store.region = { ...store.region, startKey: Buffer.from('ab'), endKey: new Uint8Array([255]) };
  const describe = () => metapb.Store.create({ id: 1, address: 'here:1' });
  const get = await start({
    status: () => ({ ...storeStatus({ store, describe, startTimeMs: 5, version: '1' }), big: 2n ** 60n }),
  });
  const answer = await get('/status');
  expect(answer.headers.get('content-type')).toContain('application/json');
  expect(await answer.json()).toMatchObject({
    clusterId: 7,
    regions: [{ region: { startKey: '6162', endKey: 'ff' }, leader: { id: testPeer.id } }],
    startTimeMs: 5,
    big: '1152921504606846976',
  });
});

it('answers 404 to what it does not have, and 500 without details when something fails', async () => {
  logger.clear();
  const get = await start({
    status: () => {
      throw new Error('secret');
    },
  });
  expect((await get('/nothing')).status).toBe(404);
  const failed = await get('/status');
  expect([failed.status, await failed.json()]).toEqual([500, { error: 'internal error' }]);
  expect(logger.messages('error')).toEqual(['an HTTP request failed']);
});

it('measures the calls that services answer', async () => {
  const seen: string[] = [];
  const options = { store: new FakeStore(), config: testServerConfig, runtime };
  const observe = (path: string, code: number): void => {
    seen.push(`${path} ${code}`);
  };
  const describe = () => metapb.Store.create({ id: 1, address: 'here:1' });
  const admin = createAdminService({ ...options, describe, startTimeMs: 5, version: '1', observe });
  const kv = createTinyKvService({ ...options, observe });
  await callService(admin, flotillapb.Admin.storeStatus, flotillapb.StoreStatusRequest.create());
  await expect(callService(kv, tinykvpb.TinyKv.rawGet, kvrpcpb.RawGetRequest.create())).rejects.toThrow();
  expect(seen).toEqual(['/flotillapb.Admin/StoreStatus 0', '/tinykvpb.TinyKv/RawGet 3']);
});
