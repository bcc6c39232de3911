import { once } from 'node:events';
import { type ClientHttp2Session, connect, constants } from 'node:http2';
import { type CodedMethod, etcdserverpb, v3lockpb } from '@flotilla/protocol';
import { frameOf } from '@flotilla/rpc/server';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { type MemoryNode, startMemoryNode } from './memory-node.ts';

const { KV, Lease } = etcdserverpb;
const { Lock } = v3lockpb;

let node: MemoryNode;
let session: ClientHttp2Session;

beforeAll(async () => {
  node = await startMemoryNode();
  session = connect(`http://${node.endpoint}`);
});

afterAll(() => {
  session.destroy();
  return node.close();
});

/** Node's client sends what it is given, and never cancels a call by itself. */
async function send(path: string, body: Uint8Array, headers = {}) {
  const stream = session.request(
    { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', ...headers },
    { endStream: false },
  );
  const fields: Record<string, unknown> = {};
  for (const event of ['response', 'trailers']) stream.on(event, (more) => Object.assign(fields, more));
  const chunks: Buffer[] = [];
  stream.on('data', (chunk: Buffer) => chunks.push(chunk)).end(body);
  await once(stream, 'close');
  return { http: fields[':status'], code: fields['grpc-status'], answer: Buffer.concat(chunks).subarray(5) };
}

const encoded = <Request, Response>({ request }: CodedMethod<Request, Response>, fields: Partial<Request>) =>
  frameOf(request.encode(request.create(fields)));

async function call<Request, Response>(method: CodedMethod<Request, Response>, fields: Partial<Request>) {
  return method.response.decode((await send(method.path, encoded(method, fields))).answer);
}

test('a single request that is missing, cut short or doubled does not run', async () => {
  const whole = encoded(Lease.leaseGrant, { TTL: 60n });
  for (const body of [new Uint8Array(0), whole.subarray(0, -1), Buffer.concat([whole, whole])]) {
    expect((await send(Lease.leaseGrant.path, body)).code).toBe('13');
  }
  expect((await call(Lease.leaseLeases, {})).leases).toEqual([]);
});

test('a request that is not gRPC gets a status of HTTP', async () => {
  const body = encoded(Lease.leaseGrant, { TTL: 60n });
  expect((await send(Lease.leaseGrant.path, body, { ':method': 'PUT' })).http).toBe(405);
  expect((await send(Lease.leaseGrant.path, body, { 'content-type': 'text/plain' })).http).toBe(415);
});

test('a status about a long path leaves the connection usable', async () => {
  expect((await send(`/etcdserverpb.KV/${'%'.repeat(6_000)}`, frameOf(new Uint8Array(0)))).code).toBe('12');
  expect((await call(KV.range, { key: Buffer.from('none') })).count).toBe(0n);
});

test('a call ends at its deadline, and leaves the line of a lock', async () => {
  const name = Buffer.from('lock');
  await call(Lock.lock, { name });
  expect((await send(Lock.lock.path, encoded(Lock.lock, { name }), { 'grpc-timeout': '200m' })).code).toBe('4');
  const line = { key: Buffer.from('lock/'), rangeEnd: Buffer.from('lock0') };
  await expect.poll(async () => (await call(KV.range, line)).count, { timeout: 60_000 }).toBe(1n);
});

test("etcd's metrics follow the calls", async () => {
  const scrape = async () => {
    const lines = (await (await fetch(`http://${node.endpoint}/metrics`)).text()).split('\n');
    return new Map(lines.map((line) => line.split(' ')).map(([series, value]) => [series, Number(value)]));
  };
  const before = await scrape();
  const key = Buffer.from('measured');
  await call(KV.put, { key, value: Buffer.alloc(10_000) });
  await call(KV.range, { key });
  await call(KV.put, { key, lease: 404n });
  await fetch(`http://${node.endpoint}/v3/kv/put`, { method: 'POST', body: '{"key":"YQ==","lease":404}' });
  const after = await scrape();
  const rise = (series: string): number => (after.get(series) ?? Number.NaN) - (before.get(series) ?? 0);
  const put = 'grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"';
  expect(rise(`grpc_server_started_total{${put}}`)).toBe(3);
  expect(rise(`grpc_server_handled_total{grpc_code="OK",${put}}`)).toBe(1);
  expect(rise(`grpc_server_handled_total{grpc_code="NotFound",${put}}`)).toBe(2);
  for (const way of ['received', 'sent']) {
    expect(Math.round(rise(`etcd_network_client_grpc_${way}_bytes_total`) / 1_000)).toBe(10);
  }
  for (const series of [
    'server_proposals_committed_total',
    'server_proposals_applied_total',
    'disk_wal_fsync_duration_seconds_count',
  ]) {
    expect(rise(`etcd_${series}`), series).toBeGreaterThan(0);
  }
  expect(after.get('etcd_server_leader_changes_seen_total')).toBe(1);
  expect(after.get('etcd_server_proposals_pending')).toBe(0);
});

test('many large answers at once all arrive, although they are begun a few at a time', async () => {
  const key = Buffer.from('large');
  await call(KV.put, { key, value: Buffer.alloc(512 * 1024) });
  const sizeOf = async () => (await call(KV.range, { key })).kvs[0]?.value.length;
  session.destroy();
  session = connect(`http://${node.endpoint}`, { maxSessionMemory: 1_000 });
  expect(new Set(await Promise.all(Array.from({ length: 150 }, sizeOf)))).toEqual(new Set([512 * 1024]));
});

test('a large range is whole and of one revision, though it is overwritten and compacted all the while', async () => {
  const range = { key: Buffer.from('large/'), rangeEnd: Buffer.from('large0') };
  const put = async (index: number): Promise<bigint> => {
    const pair = { key: Buffer.from(`large/${index}`), value: Buffer.alloc(220_000, index) };
    return KV.put.response.decode((await send(KV.put.path, encoded(KV.put, pair))).answer).header?.revision ?? 0n;
  };
  const check = (response: etcdserverpb.RangeResponse | undefined): void => {
    const kvs = response?.kvs ?? [];
    expect(kvs.map(({ value }, index) => Buffer.alloc(220_000, index).equals(value))).toEqual(Array(10).fill(true));
    expect(kvs.at(-1)?.modRevision).toBe(response?.header?.revision);
  };
  const readAll = async (): Promise<void> => {
    for (const serializable of [false, true]) {
      const { answer } = await send(KV.range.path, encoded(KV.range, { ...range, serializable }));
      const response = KV.range.response.decode(answer);
      expect(response.header?.memberId).toBeGreaterThan(0n);
      check(response);
    }
    const success = [etcdserverpb.RequestOp.create({ requestRange: KV.range.request.create(range) })];
    const { answer } = await send(KV.txn.path, encoded(KV.txn, { success }));
    check(KV.txn.response.decode(answer).responses[0]?.responseRange);
  };
  for (let index = 0; index < 10; index += 1) await put(index);
  await readAll();
  let isRead = false;
  const reading = readAll().finally(() => {
    isRead = true;
  });
  const overwrite = async (): Promise<void> => {
    for (let round = 0; round < 20 && !isRead; round += 1)
      await send(KV.compact.path, encoded(KV.compact, { revision: await put(9) }));
  };
  await Promise.all([reading, overwrite()]);
});

test('a large range whose replica goes away ends as a refused stream, and never as a short answer', async () => {
  const leaving = await startMemoryNode();
  const client = connect(`http://${leaving.endpoint}`);
  onTestFinished(() => {
    client.destroy();
    return leaving.close();
  });
  const request = (path: string, body: Uint8Array) =>
    client.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' }).end(body);
  for (const letter of 'abcd') {
    await once(
      request(KV.put.path, encoded(KV.put, { key: Buffer.from(letter), value: Buffer.alloc(500_000) })).resume(),
      'close',
    );
  }
  const list = request(KV.range.path, encoded(KV.range, { key: Buffer.from('a'), rangeEnd: Buffer.from('z') }));
  await once(list, 'response');
  await leaving.store.close();
  await new Promise((resolve) => list.on('error', resolve).on('close', resolve).resume());
  expect(list.rstCode).toBe(constants.NGHTTP2_REFUSED_STREAM);
});
