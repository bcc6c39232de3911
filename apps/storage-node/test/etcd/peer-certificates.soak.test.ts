import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { connect as connectInClear, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { type ConnectionOptions, connect } from 'node:tls';
import { createSystemRuntime, portOf, silentLogger } from '@flotilla/runtime';
import { OperatorClient } from '@flotilla/scheduler-client';
import { CertificateFiles, explainFailure, findUser } from '@flotilla/security';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { findFreePorts } from '../../../../packages/test-harness/src/processes/free-ports.ts';
import { until } from '../../../../packages/test-harness/test/until.ts';
import { readEtcdCommand } from '../../src/etcd/etcd-command-line.ts';
import { startStorageNode } from '../../src/start-storage-node.ts';
import type { StorageNode } from '../../src/storage-node.ts';
import { hasOpenssl, issueInto } from './test-authority.ts';

describe.skipIf(!hasOpenssl)("members with kubeadm's flags and certificates", () => {
  let directory: string;
  let starts = 0;
  const runtime = createSystemRuntime({ logger: silentLogger });
  const path = (name: string): string => join(directory, name);
  const memberFor = (hosts: string): string => `subjectAltName=${hosts}\nextendedKeyUsage=serverAuth,clientAuth`;

  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), 'flotilla-etcd-peers-'));
    for (const name of ['ca', 'foreign']) issueInto(directory, name);
    for (const name of ['cp1', 'cp2', 'cp3', 'peer']) issueInto(directory, name, 'ca', memberFor('IP:127.0.0.1'));
    issueInto(directory, 'named', 'ca', memberFor('DNS:localhost'));
    issueInto(directory, 'distant', 'ca', memberFor('IP:192.0.2.1'));
    issueInto(directory, 'stranger', 'foreign', memberFor('IP:127.0.0.1'));
    issueInto(directory, 'apiserver', 'ca', 'extendedKeyUsage=clientAuth');
    issueInto(directory, 'claimant', 'ca', 'subjectAltName=URI:flotilla:node');
  });
  afterAll(() => rmSync(directory, { recursive: true, force: true }));

  /** The flags are those of kubeadm 1.34's static pod, and of earlier versions. */
  async function start(name: string, ...more: string[]): Promise<StorageNode> {
    starts += 1;
    const args = [
      ...[`--name=${name}`, `--data-dir=${path(`data-${starts}`)}`, '--snapshot-count=10000'],
      ...['--listen-client-urls=https://127.0.0.1:0', '--listen-metrics-urls=http://127.0.0.1:0'],
      ...[`--cert-file=${path('cp1.crt')}`, `--key-file=${path('cp1.key')}`, `--trusted-ca-file=${path('ca.crt')}`],
      ...['--listen-peer-urls=https://127.0.0.1:0', '--client-cert-auth=true', '--peer-client-cert-auth=true'],
      ...[`--peer-cert-file=${path(`${name}.crt`)}`, `--peer-key-file=${path(`${name}.key`)}`],
      ...[`--peer-trusted-ca-file=${path('ca.crt')}`, '--feature-gates=InitialCorruptCheck=true'],
      ...['--experimental-initial-corrupt-check=true', '--experimental-watch-progress-notify-interval=5s'],
    ];
    const command = readEtcdCommand([...args, '--watch-progress-notify-interval=5s', ...more], {}, '1.2.3');
    if (command.type !== 'run') throw new Error(command.text);
    expect(command.warnings).toEqual([]);
    const node = await startStorageNode(command.config, runtime, { withoutHttp: true, withoutSchedulerPort: true });
    onTestFinished(() => node.close());
    return node;
  }

  async function dial(address: string, name: string | undefined, options: ConnectionOptions = {}) {
    const own = name && { cert: readFileSync(path(`${name}.crt`)), key: readFileSync(path(`${name}.key`)) };
    const socket = connect({
      host: '127.0.0.1',
      port: portOf(address),
      ca: readFileSync(path('ca.crt')),
      ...own,
      ...options,
    });
    onTestFinished(() => void socket.destroy());
    await once(socket, 'secureConnect');
    return socket;
  }

  /** What the peer port answers to the holder of a certificate. */
  async function answerTo(node: StorageNode, name?: string, socket?: Socket): Promise<string> {
    const secure = await dial(node.addresses.grpc, name, { socket });
    secure.write('GET /version HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n');
    return text(secure);
  }

  async function certificatesOf(name: string) {
    const certificates = await CertificateFiles.open({ directory, name }, runtime);
    onTestFinished(() => certificates.close());
    return certificates;
  }

  test("three form a cluster, which the operator reaches with a member's certificate", async () => {
    const urls = (await findFreePorts(3)).map((port) => `https://127.0.0.1:${port}`);
    const initial = `--initial-cluster=${urls.map((url, at) => `cp${at + 1}=${url}`).join(',')}`;
    const nodes = await Promise.all(
      urls.map((url, at) => start(`cp${at + 1}`, initial, `--listen-peer-urls=${url}`, '--tls-min-version=TLS1.3')),
    );
    await until(() => nodes.every(({ store }) => store.status().some(({ region }) => region?.peers.length === 3)));
    for (const { addresses } of nodes) {
      for (const probe of ['livez', 'readyz', 'health?exclude=NOSPACE&serializable=true']) {
        await until(async () => (await fetch(`${addresses.etcdMetrics?.[0]}/${probe}`)).ok);
      }
    }
    const certificates = await certificatesOf(await findUser(directory));
    const endpoints = nodes.map(({ addresses }) => addresses.grpc);
    await using operator = await OperatorClient.connect({ endpoints, runtime: { ...runtime, certificates } });
    expect(await operator.listStores()).toHaveLength(3);
    await expect(dial(endpoints[0] ?? '', 'cp2', { maxVersion: 'TLSv1.2' })).rejects.toThrow('protocol version');
  });

  test("only a member's certificate, shown from an address that it names, makes a node", async () => {
    const node = await start('cp1');
    for (const name of ['cp2', 'named']) expect(await answerTo(node, name)).toContain('etcdserver');
    expect(await answerTo(node)).toContain('you show none');
    expect(await answerTo(node, 'stranger')).toContain('does not vouch for yours');
    for (const name of ['apiserver', 'claimant']) expect(await answerTo(node, name)).toContain("it is a client's");
    expect(await answerTo(node, 'distant')).toContain('does not name the address 127.0.0.1');
  });

  test('a relayed connection is believed only from an address of a node', async () => {
    const node = await start('cp1');
    const relayedAnswer = async (): Promise<string> => {
      const socket = connectInClear({ host: '127.0.0.1', port: portOf(node.addresses.grpc) });
      socket.write('FLOTILLA-RELAYED/1\n');
      await once(socket, 'data');
      return answerTo(node, 'distant', socket);
    };
    expect(await relayedAnswer()).toContain('does not name the address');
    await answerTo(node, 'cp2');
    expect(await relayedAnswer()).toContain('etcdserver');
  });

  test('the allowed names decide, for callers and for those who are called', async () => {
    const byName = await start('cp1', '--peer-cert-allowed-cn=cp2,apiserver');
    for (const name of ['cp1', 'cp2', 'apiserver']) expect(await answerTo(byName, name)).toContain('etcdserver');
    expect(await answerTo(byName, 'cp3')).toContain('common name "cp3" is not allowed');
    const byHost = await start('cp3', '--peer-cert-allowed-hostname=192.0.2.1', '--peer-skip-client-san-verification');
    expect(await answerTo(byHost, 'distant')).toContain('etcdserver');
    expect(await answerTo(byHost, 'cp2')).toContain('none of the allowed hosts');
    expect(await explainFailure(byHost.addresses.grpc, byName.clientParts.runtime)).toContain('"cp3" is not allowed');
  });

  test('versions and cipher suites are limited on both ports, and for the calls that a node makes', async () => {
    const suite = 'TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256';
    const node = await start('cp1', '--tls-max-version=TLS1.2', `--cipher-suites=TLS_RSA_WITH_RC4_128_SHA,${suite}`);
    for (const address of [node.addresses.grpc, new URL(node.addresses.etcd?.[0] ?? '').host]) {
      expect((await dial(address, 'cp2')).getCipher().standardName).toBe(suite);
      await expect(dial(address, 'cp2', { minVersion: 'TLSv1.3' })).rejects.toThrow('protocol version');
      await expect(dial(address, 'cp2', { ciphers: 'ECDHE-ECDSA-AES128-GCM-SHA256' })).rejects.toThrow(
        'handshake failure',
      );
    }
    const strict = await start('cp2', '--tls-min-version=TLS1.3');
    const config = { connectTimeoutMs: 500 };
    const call = OperatorClient.connect({
      endpoints: [strict.addresses.grpc],
      runtime: node.clientParts.runtime,
      config,
    });
    await expect(call).rejects.toThrow('allows none of this process');
  });

  test.each([
    ['stranger', 'is not signed by an authority in'],
    ['apiserver', 'is no peer certificate'],
  ])('a member does not start with the certificate %s', async (name, reason) => {
    await expect(start(name)).rejects.toMatchObject({
      code: 'invalidCertificates',
      message: expect.stringContaining(reason),
    });
  });
});
