import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { connect } from 'node:http2';
import { request } from 'node:https';
import { connect as connectInClear } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, onTestFinished, test, vi } from 'vitest';
import { SocketOwners } from '../../../packages/rpc/src/port/socket-owner.ts';
import { askToRelay } from '../../../packages/security/src/relay-request.ts';
import { asOtherUser, needOtherUser, statusesOf } from '../../../packages/test-harness/test/other-user.ts';
import { until } from '../../../packages/test-harness/test/until.ts';
import { resolveStorageNodeConfig, type StorageNodeConfig, testStorageNodeConfig } from '../src/config.ts';
import { startStorageNode } from '../src/start-storage-node.ts';
import { hasOpenssl, issueInto } from './etcd/test-authority.ts';

function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-other-users-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

async function start(options: Partial<StorageNodeConfig>) {
  const ports = { etcdListen: 'http://127.0.0.1:0', etcdMetricsListen: 'http://127.0.0.1:0' };
  const dataDir = temporaryDirectory();
  const config = resolveStorageNodeConfig({ ...testStorageNodeConfig, dataDir, ...ports, ...options });
  const node = await startStorageNode(config, createSystemRuntime({ logger: silentLogger }));
  onTestFinished(() => node.close());
  const [etcd = '', metrics = ''] = [node.addresses.etcd, node.addresses.etcdMetrics].map(
    (urls) => urls?.[0]?.split('//')[1],
  );
  await until(async () => (await fetch(`http://${metrics}/readyz`)).ok);
  return { ...node.addresses, etcd, metrics };
}

/** The status with which a call of gRPC with an empty message ends. */
async function callGrpc(address: string, method: string): Promise<string> {
  const session = connect(`http://${address}`);
  const stream = session.request({ ':method': 'POST', ':path': method, 'content-type': 'application/grpc' });
  let status = '';
  for (const event of ['response', 'trailers']) stream.on(event, (fields) => (status = fields['grpc-status']));
  await once(stream.resume().end(Buffer.alloc(5)), 'close');
  session.close();
  return status;
}

test.skipIf(process.platform !== 'linux')(
  'a user is looked up only at the first request that is no probe',
  async () => {
    const node = await start({});
    const lookUps = vi.spyOn(SocketOwners.prototype, 'ownerOf');
    onTestFinished(() => lookUps.mockRestore());
    for (const address of [node.grpc, node.etcd, node.http]) {
      const socket = connectInClear(Number(address.split(':')[1]), '127.0.0.1');
      onTestFinished(() => void socket.destroy());
      let answers = '';
      socket.on('data', (bytes) => (answers += bytes));
      const counts = [];
      for (const path of ['/livez', '/readyz', '/metrics', '/status', '/status']) {
        socket.write(`GET ${path} HTTP/1.1\r\nhost: ${address}\r\n\r\n`);
        await until(() => answers.split('HTTP/1.1 ').length > counts.length + 1);
        counts.push(lookUps.mock.calls.filter(([ends]) => ends.remotePort === socket.localPort).length);
      }
      expect([counts, answers.includes('403 Forbidden')]).toEqual([[0, 0, 0, 1, 1], false]);
    }
  },
);

const put = { method: 'POST', body: JSON.stringify({ key: 'YQ==', value: 'YQ==' }) };

test.for([false, true])(
  'what another user gets at each port of a node, with insecure: %s',
  async (insecure, context) => {
    needOtherUser(context);
    const node = await start({ insecure });
    const [grpc = '', etcd = '', http = '', metrics = '', scheduler = ''] = await Promise.all(
      [node.grpc, node.etcd, node.http, node.metrics, node.scheduler].map((address) => asOtherUser(address)),
    );
    const [ofHttp, ofGrpc] = insecure ? [200, '0'] : [403, '16'];
    for (const address of [grpc, etcd]) {
      expect(await statusesOf(address, '/health', '/livez', '/version', '/metrics')).toEqual([200, 200, 200, 200]);
      expect(await callGrpc(address, '/grpc.health.v1.Health/Check')).toBe('0');
      expect(await callGrpc(address, '/etcdserverpb.Cluster/MemberList')).toBe(ofGrpc);
      const answer = await fetch(`http://${address}/v3/kv/put`, put);
      expect([answer.status, (await answer.text()).includes('--insecure')]).toEqual([ofHttp, !insecure]);
    }
    expect(await statusesOf(metrics, '/metrics')).toEqual([200]);
    expect(await statusesOf(http, '/livez', '/readyz', '/metrics')).toEqual([200, 200, 200]);
    expect(await statusesOf(http, '/status', '/api/data')).toEqual([ofHttp, ofHttp]);
    for (const address of [grpc, scheduler]) {
      const socket = connectInClear(Number(address.split(':')[1]), '127.0.0.1');
      const isRelayed = await askToRelay(socket, node.grpc).then(
        () => true,
        () => false,
      );
      socket.destroy();
      expect(isRelayed).toBe(insecure);
    }
  },
);

test.for([false, true])("etcd's TLS lets another user in only by a certificate: %s", async (verifies, context) => {
  needOtherUser(context);
  if (!hasOpenssl) context.skip('openssl is not installed');
  const directory = temporaryDirectory();
  issueInto(directory, 'ca');
  for (const name of ['server', 'alice']) issueInto(directory, name, 'ca');
  const path = (name: string): string => join(directory, name);
  const node = await start({
    ...{ etcdListen: 'https://127.0.0.1:0', etcdCertFile: path('server.crt'), etcdKeyFile: path('server.key') },
    ...(verifies && { etcdTrustedCaFile: path('ca.crt') }),
  });
  const [ca, cert, key] = ['ca.crt', 'alice.crt', 'alice.key'].map((name) => readFileSync(path(name)));
  const statusOf = async (address: string): Promise<number> => {
    const sent = request(`https://${address}/v3/kv/put`, { method: 'POST', agent: false, ca, cert, key });
    const [response] = await once(sent.end(put.body), 'response');
    return response.resume().statusCode;
  };
  expect([await statusOf(node.etcd), await statusOf(await asOtherUser(node.etcd))]).toEqual([
    200,
    verifies ? 200 : 403,
  ]);
});
