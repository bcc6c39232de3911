import { once } from 'node:events';
import { copyFileSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { connect } from 'node:http2';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { connect as connectTls } from 'node:tls';
import { etcdserverpb, flotillapb } from '@flotilla/protocol';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { until } from '../../../../packages/test-harness/test/until.ts';
import { resolveStorageNodeConfig, type StorageNodeConfig, testStorageNodeConfig } from '../../src/config.ts';
import { startStorageNode } from '../../src/start-storage-node.ts';
import type { StorageNode } from '../../src/storage-node.ts';
import { hasOpenssl, issueInto } from './test-authority.ts';

const tls = { etcdListen: 'https://10.0.0.1:2379', etcdCertFile: 'a.crt', etcdKeyFile: 'a.key' };
test.each([
  [{ etcdListen: '127.0.0.1:2379' }, 'etcdListen', 'expected http://host:port'],
  [{ etcdListen: 'http://10.0.0.1:2379' }, 'etcdListen', 'other machines can reach it'],
  [tls, 'etcdListen', 'other machines can reach it'],
  [{ etcdListen: 'http://127.0.0.1:2379', certs: 'certs' }, 'etcdListen', 'would let anybody into'],
  [{ etcdListen: 'http://0.0.0.0:2379', insecure: true }, 'etcdAdvertise', 'clients can dial'],
  [{ ...tls, etcdKeyFile: undefined, insecure: true }, 'etcdKeyFile', 'is needed'],
  [{ ...tls, etcdClientCertAuth: true, insecure: true }, 'etcdTrustedCaFile', 'is needed'],
  [{ etcdTrustedCaFile: 'ca.crt' }, 'etcdTrustedCaFile', 'is not used'],
])('the options %j are refused', (options, option, reason) => {
  const violations = [expect.objectContaining({ option, reason: expect.stringContaining(reason) })];
  expect(() => resolveStorageNodeConfig(options)).toThrow(expect.objectContaining({ violations }));
});

describe.skipIf(!hasOpenssl)("a node with an etcd's certificates", () => {
  let directory: string;
  let node: StorageNode;
  let url: string;
  const path = (name: string): string => join(directory, name);
  const read = (name: string): Buffer => readFileSync(path(name));
  const credentialsOf = (name?: string) => ({
    ca: read('ca.crt'),
    ...(name === undefined ? {} : { cert: read(`${name}.crt`), key: read(`${name}.key`) }),
  });

  function start(options: Partial<StorageNodeConfig> = {}): Promise<StorageNode> {
    const config = resolveStorageNodeConfig({
      ...{ ...testStorageNodeConfig, dataDir: path('data'), etcdName: 'first' },
      ...{ etcdListen: 'https://127.0.0.1:0', etcdMetricsListen: 'http://127.0.0.1:0' },
      ...{ etcdCertFile: path('server.crt'), etcdKeyFile: path('server.key') },
      ...{ etcdTrustedCaFile: path('ca.crt'), etcdClientCertAuth: true, ...options },
    });
    return startStorageNode(config, createSystemRuntime({ logger: silentLogger }));
  }

  async function call(name: string | undefined, route: string, body = {}): Promise<object> {
    const sent = request(`${url}/v3/${route}`, { method: 'POST', agent: false, ...credentialsOf(name) });
    const [response] = await once(sent.end(JSON.stringify(body)), 'response');
    return { status: response.statusCode, ...((await json(response)) as object) };
  }

  /** The status with which a call of gRPC ends. */
  async function callGrpc(name: string, method: string, message: Uint8Array = new Uint8Array(0)): Promise<string> {
    const session = connect(url, credentialsOf(name));
    const stream = session.request({ ':method': 'POST', ':path': method, 'content-type': 'application/grpc' });
    let status = '';
    for (const event of ['response', 'trailers']) stream.on(event, (fields) => (status = fields['grpc-status']));
    await once(stream.resume().end(Buffer.from([0, 0, 0, 0, message.length, ...message])), 'close');
    session.close();
    return status;
  }

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'flotilla-etcd-ports-'));
    for (const name of ['ca', 'foreign']) issueInto(directory, name);
    for (const name of ['server', 'renewed', 'root', 'alice']) issueInto(directory, name, 'ca');
    issueInto(directory, 'claimant', 'ca', 'subjectAltName=URI:flotilla:node');
    node = await start();
    url = node.addresses.etcd?.[0] ?? '';
    await until(async () => (await fetch(`${node.addresses.etcdMetrics?.[0]}/readyz`)).ok);
  });

  afterAll(async () => {
    await node.close();
    rmSync(directory, { recursive: true, force: true });
  });

  test('serves the clients of the authority, and nobody else', async () => {
    const members = [{ name: 'first', clientURLs: [url], peerURLs: [`http://${node.addresses.grpc}`] }];
    expect(await call('alice', 'cluster/member/list')).toMatchObject({ members });
    for (const name of [undefined, 'foreign']) await expect(call(name, 'cluster/member/list')).rejects.toThrow();
    expect(await (await fetch(`${url.replace('https', 'http')}/health`)).text()).toContain('connect with https://');
    const atMetrics = await fetch(`${node.addresses.etcdMetrics?.[0]}/v3/cluster/member/list`, { method: 'POST' });
    expect(atMetrics.status).toBe(404);
  });

  test('takes the common name as the user once accounts are enabled, and no certificate as a node’s', async () => {
    const put = (key: string) => ({ key: btoa(key) });
    expect(await call('claimant', 'kv/put', put('b'))).toMatchObject({ status: 200 });
    for (const name of ['root', 'alice']) {
      await call('root', 'auth/user/add', { name, options: { no_password: true } });
      await call('root', 'auth/role/add', { name });
      await call('root', 'auth/user/grant', { user: name, role: name });
    }
    await call('root', 'auth/role/grant', { name: 'alice', perm: { permType: 'READWRITE', key: btoa('a') } });
    expect(await call('root', 'auth/enable')).toMatchObject({ status: 200 });
    expect(await call('alice', 'kv/put', put('a'))).toMatchObject({ status: 200 });
    expect(await call('alice', 'kv/put', put('b'))).toMatchObject({ status: 403 });
    expect(await call('root', 'kv/put', put('b'))).toMatchObject({ status: 200 });
    const { KV, PutRequest } = etcdserverpb;
    const message = PutRequest.encode(PutRequest.create({ key: Buffer.from('a') }));
    expect(await callGrpc('alice', KV.put.path, message)).toBe('0');
    expect(await callGrpc('claimant', KV.put.path, message)).toBe('7');
    expect(await callGrpc('claimant', flotillapb.Machines.follow.path)).toBe('12');
  });

  test('refuses to start with files that it cannot use, and names them', async () => {
    await expect(start({ dataDir: path('other'), etcdKeyFile: path('alice.key') })).rejects.toMatchObject({
      code: 'invalidCertificates',
      message: expect.stringContaining(`${path('alice.key')} is not the key of`),
    });
  });

  test('uses renewed files for the next connection, once they fit each other', async () => {
    const shownName = async (): Promise<unknown> => {
      const socket = connectTls({ host: '127.0.0.1', port: Number(new URL(url).port), ...credentialsOf('alice') });
      await once(socket, 'secureConnect');
      const { subject } = socket.getPeerCertificate();
      socket.destroy();
      return subject.CN;
    };
    copyFileSync(path('renewed.crt'), path('server.crt'));
    expect(await shownName()).toBe('server');
    copyFileSync(path('renewed.key'), path('server.key'));
    expect(await shownName()).toBe('renewed');
  });

  test('ends the connection of a client whose authority has left the file', async () => {
    const session = connect(url, credentialsOf('alice')).on('error', () => {});
    const stream = session.request({
      ':method': 'POST',
      ':path': etcdserverpb.Watch.watch.path,
      'content-type': 'application/grpc',
    });
    stream.on('error', () => {}).resume();
    await once(session, 'remoteSettings');
    const ended = Promise.all([once(session, 'goaway'), new Promise((resolve) => session.on('close', resolve))]);
    copyFileSync(path('foreign.crt'), path('ca.crt'));
    await ended;
  }, 30_000);
});
