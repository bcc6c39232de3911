import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { type ClientHttp2Session, connect, type OutgoingHttpHeaders } from 'node:http2';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { buffer, text } from 'node:stream/consumers';
import { etcdserverpb } from '@flotilla/protocol';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { until } from '../../../../packages/test-harness/test/until.ts';
import { resolveStorageNodeConfig, testStorageNodeConfig } from '../../src/config.ts';
import { startStorageNode } from '../../src/start-storage-node.ts';
import type { StorageNode } from '../../src/storage-node.ts';
import { hasOpenssl, issueInto } from './test-authority.ts';

describe.skipIf(!hasOpenssl)('a client that offers HTTP/2 and HTTP/1.1, as Traefik and curl do', () => {
  let directory: string;
  let node: StorageNode;
  const path = (name: string): string => join(directory, name);
  const offerOf = (name: string) => ({
    ALPNProtocols: ['http/1.1', 'h2'],
    ca: readFileSync(path('ca.crt')),
    cert: readFileSync(path(`${name}.crt`)),
    key: readFileSync(path(`${name}.key`)),
  });

  async function ask(session: ClientHttp2Session, headers: OutgoingHttpHeaders, body?: object) {
    const stream = session.request({ ':method': body === undefined ? 'GET' : 'POST', ...headers });
    stream.end(body && JSON.stringify(body));
    const [[fields], answer] = await Promise.all([once(stream, 'response'), text(stream)]);
    return { status: fields[':status'], type: fields['content-type'], answer };
  }

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'flotilla-both-protocols-'));
    issueInto(directory, 'ca');
    issueInto(directory, 'node', 'ca', 'subjectAltName=URI:flotilla:node,IP:127.0.0.1');
    for (const user of ['root', 'guest']) issueInto(directory, user, 'ca', `subjectAltName=URI:flotilla:user/${user}`);
    const config = resolveStorageNodeConfig({
      ...{ ...testStorageNodeConfig, dataDir: path('data'), certs: directory },
      ...{ etcdListen: 'https://127.0.0.1:0', etcdMetricsListen: 'https://127.0.0.1:0' },
      ...{ etcdCertFile: path('node.crt'), etcdKeyFile: path('node.key') },
      ...{ etcdTrustedCaFile: path('ca.crt'), etcdClientCertAuth: true },
    });
    node = await startStorageNode(config, createSystemRuntime({ logger: silentLogger }));
  });

  afterAll(async () => {
    await node.close();
    rmSync(directory, { recursive: true, force: true });
  });

  describe.each([
    ["etcd's clients", () => node.addresses.etcd?.[0] ?? ''],
    ['the cluster', () => `https://${node.addresses.grpc}`],
  ])('at the port of %s', (name, urlOf) => {
    let session: ClientHttp2Session;
    const key = btoa(name);

    beforeAll(async () => {
      session = connect(urlOf(), offerOf('root'));
      await once(session, 'connect');
      expect(session.alpnProtocol).toBe('h2');
      await until(async () => (await ask(session, { ':path': '/readyz' })).status === 200);
    });
    afterAll(() => session.destroy());

    test('gets health, JSON and gRPC on one connection, also for values beyond its windows', async () => {
      const health = await ask(session, { ':path': '/health' });
      expect(health).toMatchObject({ status: 200, answer: expect.stringContaining('"health":"true"') });
      expect(await ask(session, { ':method': 'HEAD', ':path': '/health' })).toMatchObject({ status: 200, answer: '' });
      const value = Buffer.alloc(1_200_000, 'x').toString('base64');
      expect(await ask(session, { ':path': '/v3/kv/put' }, { key, value })).toMatchObject({ status: 200 });
      const { answer, type } = await ask(session, { ':path': '/v3/kv/range' }, { key });
      expect([type, JSON.parse(answer).kvs[0].value === value]).toEqual(['application/json', true]);
      const { KV, RangeRequest } = etcdserverpb;
      const message = RangeRequest.encode(RangeRequest.create({ key: Buffer.from(name) }));
      const call = session.request({ ':method': 'POST', ':path': KV.range.path, 'content-type': 'application/grpc' });
      const frame = await buffer(call.end(Buffer.from([0, 0, 0, 0, message.length, ...message])));
      expect(KV.range.responseDeserialize(frame.subarray(5)).kvs[0]?.value.length).toBe(1_200_000);
    });

    test('follows a watch in JSON, which ends with its stream', async () => {
      const endedWatches = async () => {
        const { answer } = await ask(session, { ':path': '/metrics' });
        const counts = answer.matchAll(/^grpc_server_handled_total\{.*grpc_method="Watch".*\} (\d+)/gm);
        return counts.reduce((sum, [, count]) => sum + Number(count), 0);
      };
      const stream = session.request({ ':method': 'POST', ':path': '/v3/watch' });
      stream.end(JSON.stringify({ create_request: { key } }));
      const lines = createInterface({ input: stream })[Symbol.asyncIterator]();
      expect(JSON.parse((await lines.next()).value ?? '')).toMatchObject({ result: { created: true } });
      const before = await endedWatches();
      await ask(session, { ':path': '/v3/kv/put' }, { key, value: btoa('new') });
      expect(JSON.parse((await lines.next()).value ?? '').result.events).toMatchObject([
        { kv: { value: btoa('new') } },
      ]);
      stream.destroy();
      await until(async () => (await endedWatches()) === before + 1);
    });

    test('is refused what it is refused over HTTP/1.1', async () => {
      const put = (headers: OutgoingHttpHeaders) => ask(session, { ':path': '/v3/kv/put', ...headers }, { key });
      expect(await put({ origin: 'https://example.org' })).toMatchObject({ status: 403 });
      expect(await put({ ':authority': 'example.org' })).toMatchObject({ status: 403 });
      expect(await put({ ':path': '/v3/nothing' })).toMatchObject({ status: 404 });
      const large = { key, value: 'x'.repeat(8_000_000) };
      expect(await ask(session, { ':path': '/v3/kv/put' }, large)).toMatchObject({ status: 429 });
      expect(await put({ ':method': 'NO METHOD' })).toMatchObject({ status: 400 });
    });
  });

  test("has only its own rights at the cluster's port", async () => {
    const session = connect(`https://${node.addresses.grpc}`, offerOf('guest'));
    const { status } = await ask(session, { ':path': '/v3/kv/put' }, { key: btoa('a') });
    session.destroy();
    expect(status).toBe(403);
  });

  test('gets HTTP/1.1 at the port of metrics, which has no gRPC', async () => {
    const sent = request(`${node.addresses.etcdMetrics?.[0]}/livez`, { agent: false, ...offerOf('root') });
    const [response] = await once(sent.end(), 'response');
    expect([response.resume().statusCode, response.httpVersion]).toEqual([200, '1.1']);
  });
});
