import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { cp, mkdtemp, open, rm } from 'node:fs/promises';
import { get } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import { DiscoveryServer } from '@flotilla/discovery';
import { callOpening, commandOpening, flotillapb, kvrpcpb, schedulerpb, tinykvpb } from '@flotilla/protocol';
import { Connection, textFrame } from '@flotilla/rpc';
import { createMemoryLogger, createSystemRuntime, type MemoryLogger, type Runtime } from '@flotilla/runtime';
import { GrpcSchedulerClient } from '@flotilla/scheduler-client';
import { CertificateFiles, createClusterAgent, dial, secureContextOptions } from '@flotilla/security';
import {
  createCommandProtocol,
  defaultServerConfig,
  type GrpcServer,
  serveUnary,
  startGrpcServer,
  startHttpServer,
} from '@flotilla/server';
import { Registry } from 'prom-client';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { FakeStore, testContext } from '../../../../packages/server/test/fake-store.ts';
import { until } from '../../../../packages/test-harness/test/until.ts';
import { CertificateDirectory } from '../../src/certificate/certificate-directory.ts';
import { createAuthority, issueCertificate } from '../../src/certificate/issue-certificate.ts';

const dayMs = 86_400_000;
const { Scheduler } = schedulerpb;
const { rawPut } = tinykvpb.TinyKv;
const node = { type: 'node' } as const;
const root = { type: 'user', name: 'root' } as const;
const loopback = ['127.0.0.1', 'localhost'];

let directory: string;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'flotilla-tls-'));
  await makeCluster('own');
  await makeCluster('foreign');
});
afterAll(() => rm(directory, { recursive: true, force: true }));

function day(offset: number): Date {
  return new Date(Date.now() + offset * dayMs);
}

/** The certificates of a cluster: of its authority, of one node and of root. */
async function makeCluster(name: string): Promise<CertificateDirectory> {
  const home = new CertificateDirectory(join(directory, name));
  await home.write('ca', await createAuthority(day(-9), day(9)));
  await issue(home, node, loopback);
  await issue(home, root, []);
  return home;
}

async function issue(
  home: CertificateDirectory,
  identity: typeof node | typeof root,
  hosts: readonly string[],
  notAfter = day(5),
): Promise<void> {
  const wish = { identity, hosts, notBefore: day(-5), notAfter };
  await home.write(
    identity.type === 'node' ? 'node' : 'root',
    await issueCertificate(await home.readAuthority(), wish),
  );
}

/** Adds an authority that signs from now on, as `flotilla cert init --renew` does. Resolves with its certificate. */
async function addAuthority(home: CertificateDirectory): Promise<string> {
  const { certificate } = await home.readAuthority();
  const next = await createAuthority(day(-9), day(9));
  await home.write('ca', { ...next, certificate: `${next.certificate}\n${certificate}` });
  return next.certificate;
}

/** The runtime of a process with certificates, which may have expired since it began. */
async function runtimeWith(
  home: string,
  name: string,
  offsetDays = 0,
): Promise<Runtime & { certificates: CertificateFiles }> {
  const world = createSystemRuntime({ logger: createMemoryLogger(), unref: true });
  const { clock } = world;
  const then = { ...clock, wallMs: () => clock.wallMs() + offsetDays * dayMs };
  const place = { directory: join(directory, home), name };
  const certificates = await CertificateFiles.open(place, { ...world, clock: then });
  onTestFinished(() => certificates.close());
  return { ...world, certificates };
}

/** A port that tells its cluster to everybody, and gives ids to nodes. */
async function serve(runtime: Runtime): Promise<{ readonly server: GrpcServer; readonly address: string }> {
  const { clock, logger } = runtime;
  const context = { logger, maxRequestBytes: 1_024, nowMs: () => clock.monotonicMs(), observe: () => {} };
  const header = { clusterId: 7, error: undefined };
  let id = 0;
  const services = [
    {
      methods: [
        serveUnary(Scheduler.getMembers, context, async () => {
          return schedulerpb.GetMembersResponse.create({ header });
        }),
        serveUnary(Scheduler.allocID, context, async () => {
          id += 1;
          return schedulerpb.AllocIDResponse.create({ header, id });
        }),
      ],
    },
  ];
  const server = await startGrpcServer({ services, listen: '127.0.0.1:0', config: defaultServerConfig, runtime });
  onTestFinished(async () => {
    await server.close();
  });
  return { server, address: `127.0.0.1:${server.address.port}` };
}

function connect(address: string, runtime: Runtime): Promise<GrpcSchedulerClient> {
  return GrpcSchedulerClient.connect({ endpoints: [address], runtime, config: { connectTimeoutMs: 3_000 } });
}

describe('a port with certificates', () => {
  test('serves whoever has a certificate of the cluster, and lets nodes alone make the calls that are for nodes', async () => {
    const { address } = await serve(await runtimeWith('own', 'node'));
    const ofNode = await connect(address, await runtimeWith('own', 'node'));
    expect(await ofNode.allocId()).toBe(1);
    const ofRoot = await connect(address, await runtimeWith('own', 'root'));
    expect(ofRoot.clusterId).toBe(7);
    await expect(ofRoot.allocId()).rejects.toMatchObject({
      code: 'denied',
      message: expect.stringContaining('AllocID is for nodes of the cluster, and you are user root'),
    });
    await ofNode.close();
    await ofRoot.close();
  });

  test('tells clients without a good certificate what to do', async () => {
    const { address } = await serve(await runtimeWith('own', 'node'));
    const refusal = (runtime: Runtime) => expect(connect(address, runtime)).rejects;
    await refusal(createSystemRuntime({ logger: createMemoryLogger() })).toMatchObject({
      code: 'denied',
      message: expect.stringMatching(/uses TLS, and you do not: give --certs/),
    });
    // It trusts the node, and is not trusted.
    const home = new CertificateDirectory(join(directory, 'expired'));
    await cp(join(directory, 'own'), home.path, { recursive: true });
    await issue(home, root, [], day(-1));
    await refusal(await runtimeWith('expired', 'root', -2)).toMatchObject({
      code: 'denied',
      message: expect.stringMatching(/your certificate expired on .*`flotilla cert`/),
    });
    await makeCluster('half');
    const trusting = await runtimeWith('half', 'root');
    const { authorities } = (await runtimeWith('own', 'root')).certificates.current;
    const { certificate, key } = trusting.certificates.current;
    const current = { authorities, certificate, key };
    await refusal({ ...trusting, certificates: { ...still(trusting.certificates), current } }).toMatchObject({
      code: 'denied',
      message: expect.stringMatching(/your certificate is not signed by this cluster's authority/),
    });
  });

  test('is not trusted when it is foreign, has expired, is meant for another host, or does without TLS', async () => {
    const client = await runtimeWith('own', 'root');
    const refusal = async (runtime: Runtime) => expect(connect((await serve(runtime)).address, client)).rejects;
    await (await refusal(await runtimeWith('foreign', 'node'))).toMatchObject({
      code: 'denied',
      message: expect.stringMatching(/is not signed by the authority in your ca.crt .*take ca.crt from that cluster/),
    });
    const home = new CertificateDirectory(join(directory, 'late'));
    await cp(join(directory, 'own'), home.path, { recursive: true });
    await issue(home, node, loopback, day(-1));
    await (await refusal(await runtimeWith('late', 'node', -2))).toMatchObject({
      code: 'denied',
      message: expect.stringMatching(/the certificate of 127.0.0.1:\d+ expired on .*`flotilla cert node --renew`/),
    });
    await issue(home, node, ['db9', '10.9.9.9']);
    await (await refusal(await runtimeWith('late', 'node'))).toMatchObject({
      code: 'denied',
      message: expect.stringMatching(/the certificate at 127.0.0.1 is for db9, 10.9.9.9: connect by one of these/),
    });
    await (await refusal(createSystemRuntime({ logger: createMemoryLogger() }))).toMatchObject({
      code: 'denied',
      message: expect.stringMatching(/does not use TLS: start it with --certs, or leave --certs out here/),
    });
  });
});

/** Certificates that do not change. */
function still({ daysLeft, place }: CertificateFiles) {
  return { daysLeft, place, follow: () => () => {} };
}

test.for(['client', 'server'])(
  'certificates and authorities are exchanged under load without a lost call, the %s first',
  async (order) => {
    const name = `rotated-${order}`;
    const home = await makeCluster(name);
    const ofServer = await runtimeWith(name, 'node');
    const ofClient = await runtimeWith(name, 'node');
    const { address } = await serve(ofServer);
    const lasting = await connect(address, ofClient);
    let isOver = false;
    let calls = 0;
    let connections = 0;
    const callers = Array.from({ length: 8 }, async () => {
      while (!isOver) {
        await lasting.allocId();
        calls += 1;
      }
    });
    const newcomers = (async () => {
      while (!isOver) {
        const client = await connect(address, ofClient);
        await client.allocId();
        await client.close();
        connections += 1;
      }
    })();
    const load = Promise.all([...callers, newcomers]);
    /** Waits for two more connections, since the first may have begun with the former certificates. */
    const goOn = (): Promise<unknown> => {
      const wanted = { calls: calls + 50, connections: connections + 2 };
      return Promise.race([load, until(() => calls >= wanted.calls && connections >= wanted.connections)]);
    };
    // Each process finds the new files at a time of its own.
    const exchange = async (change: () => Promise<unknown>): Promise<void> => {
      await change();
      for (const { certificates } of order === 'client' ? [ofClient, ofServer] : [ofServer, ofClient]) {
        await certificates.refresh();
        await goOn();
      }
    };
    await exchange(() => issue(home, node, loopback));
    // A certificate whose key has not come yet is not used.
    await exchange(() => cp(join(directory, 'foreign', 'node.crt'), join(home.path, 'node.crt')));
    await exchange(() => issue(home, node, loopback));
    // The manual's three steps: all trust the new authority before any shows a certificate of it.
    let authority = '';
    await exchange(async () => {
      authority = await addAuthority(home);
    });
    await exchange(() => issue(home, node, loopback));
    await exchange(() => home.writeTrust(authority));
    isOver = true;
    await load;
    for (const { certificates } of [ofServer, ofClient])
      expect(String(certificates.current.authorities)).toBe(authority);
    await lasting.close();
  },
);

describe('a connection ends when its peer is no longer vouched for', () => {
  /** Two processes with files of their own. `renew` takes one of them through the whole rotation, and leaves the other behind. */
  async function pair(name: string, notAfter?: Date) {
    const homes = {
      server: await makeCluster(`${name}-server`),
      client: new CertificateDirectory(join(directory, `${name}-client`)),
    };
    await cp(homes.server.path, homes.client.path, { recursive: true });
    await issue(homes.client, node, loopback, notAfter);
    const ends = {
      server: await runtimeWith(`${name}-server`, 'node'),
      client: await runtimeWith(`${name}-client`, 'node'),
    };
    const renew = async (end: 'server' | 'client'): Promise<void> => {
      const authority = await addAuthority(homes[end]);
      await issue(homes[end], node, loopback);
      await homes[end].writeTrust(authority);
      await ends[end].certificates.refresh();
    };
    return { ends, renew, ...(await serve(ends.server)) };
  }

  /** A connection that sends nothing, and whose owner judges nothing after the handshake. */
  async function connectPlainly(port: number, { certificates }: Runtime, more: ConnectionOptions = {}) {
    const socket = connectTls({ host: '127.0.0.1', port, ...secureContextOptions(certificates!.current), ...more });
    onTestFinished(() => void socket.destroy());
    const closed = new Promise((resolve) =>
      socket
        .on('error', () => {})
        .resume()
        .on('close', resolve),
    );
    await once(socket, 'secureConnect');
    socket.write(Buffer.concat([callOpening, textFrame('0')]));
    return { socket, closed };
  }

  test("the server ends it when the client's authority is withdrawn, and says so", async () => {
    const { ends, renew, server } = await pair('withdrawn');
    const { closed, socket } = await connectPlainly(server.address.port, ends.client);
    await until(() => socket.bytesRead > 0);
    // The connection would be closed as silent only after a minute.
    await renew('server');
    await closed;
    expect((ends.server.logger as MemoryLogger).lines).toContainEqual(
      expect.objectContaining({
        message: 'audit: end of a connection',
        fields: expect.objectContaining({ who: 'a node' }),
      }),
    );
  }, 30_000);

  test("the client ends it when the server's authority is withdrawn", async () => {
    const { address, ends, renew } = await pair('distrusted');
    const socket = await dial(address, undefined, ends.client).connected;
    await renew('client');
    expect(String((await once(socket, 'error'))[0])).toContain('an authority that was withdrawn');
  }, 30_000);

  test('a put that is under way is answered after both ends have retired it, and no later one is begun', async () => {
    const { ends, renew } = await pair('slow');
    const store = new FakeStore();
    const gate = Promise.withResolvers<void>();
    store.gate = gate.promise;
    const options = { config: defaultServerConfig, runtime: ends.server };
    const protocols = [createCommandProtocol({ ...options, store })];
    const server = await startGrpcServer({ ...options, services: [], listen: '127.0.0.1:0', protocols });
    onTestFinished(async () => void (await server.close()));
    const patience = { connectTimeoutMs: 10_000, keepaliveTimeMs: 60_000, keepaliveTimeoutMs: 60_000 };
    const address = `127.0.0.1:${server.address.port}`;
    const connection = new Connection({ address, clusterId: 7, ...patience, runtime: ends.client });
    onTestFinished(() => connection.close());
    const heard: unknown[] = [];
    const stream = await connection.batches(flotillapb.Commands.run, commandOpening, {
      onMessage: ({ answers }) => heard.push(...answers.map(({ code, id }) => [id, code === 0])),
      onEnd: () => heard.push('end'),
    });
    const put = (id: number, key: string) => {
      const request = kvrpcpb.RawPutRequest.create({ context: testContext, key: Buffer.from(key) });
      const command = { id, method: flotillapb.CommandMethod.RawPut, request: rawPut.requestSerialize(request) };
      stream.write(flotillapb.CommandBatch.create({ commands: [command] }));
    };
    put(1, 'early');
    // An empty key is refused at once, which shows that the first put was taken in.
    put(2, '');
    await until(() => heard.length === 1);
    await renew('server');
    await renew('client');
    await setTimeout(2_500);
    put(3, 'late');
    await until(() => heard.length === 2);
    gate.resolve();
    stream.end();
    await until(() => heard.includes('end'));
    expect(heard).toEqual([[2, false], [3, false], [1, true], 'end']);
    expect(store.data.size).toBe(1);
  }, 30_000);

  test("the server ends it when the client's certificate expires", async () => {
    const { ends, server } = await pair('expiring', new Date(Date.now() + 4_000));
    await (await connectPlainly(server.address.port, ends.client)).closed;
    const reasons = (ends.server.logger as MemoryLogger).lines.map(({ fields }) => fields['reason']);
    expect(reasons).toContain('the certificate that began the connection has expired');
  }, 30_000);

  test.each(['TLSv1.2', 'TLSv1.3'] as const)('no session of %s is resumed', async (maxVersion) => {
    const { ends, server } = await pair(maxVersion);
    const options = { maxVersion, secureOptions: 0 };
    const first = await connectPlainly(server.address.port, ends.client, options);
    let session = first.socket.getSession();
    first.socket.on('session', (ticket) => {
      session = ticket;
    });
    await until(() => first.socket.bytesRead > 0);
    const { socket } = await connectPlainly(server.address.port, ends.client, { ...options, session });
    expect(socket.isSessionReused()).toBe(false);
  });
});

describe('a client that goes on calling after a refusal is served once the port trusts its authority', () => {
  /** A client that has the certificate of a new authority before the server has that authority. */
  async function tooEarly(name: string) {
    const home = await makeCluster(`${name}-client`);
    await cp(home.path, join(directory, `${name}-server`), { recursive: true });
    await addAuthority(home);
    await issue(home, node, loopback);
    const ofServer = await runtimeWith(`${name}-server`, 'node');
    const trust = async (): Promise<void> => {
      await cp(join(home.path, 'ca.crt'), join(ofServer.certificates.place.directory, 'ca.crt'));
      await ofServer.certificates.refresh();
    };
    return { ofClient: await runtimeWith(`${name}-client`, 'node'), ofServer, trust };
  }

  /** Asks for the status of a page over one connection, for as long as the server keeps that open. */
  function browse(port: number, runtime: Runtime): () => Promise<number> {
    const agent = createClusterAgent(runtime, { keepAlive: true, maxSockets: 1 });
    onTestFinished(() => agent.destroy());
    return async () => {
      const [response] = await once(get({ host: '127.0.0.1', port, path: '/metrics', agent }), 'response');
      await once(response.resume(), 'end');
      return response.statusCode;
    };
  }

  test('by gRPC', async () => {
    const { ofClient, ofServer, trust } = await tooEarly('grpc');
    const { address } = await serve(ofServer);
    const patience = { connectTimeoutMs: 60_000, keepaliveTimeMs: 60_000, keepaliveTimeoutMs: 60_000 };
    const connection = new Connection({
      address,
      clusterId: undefined,
      ...patience,
      runtime: ofClient,
    });
    onTestFinished(() => connection.close());
    const ask = () =>
      connection.call(Scheduler.getMembers, schedulerpb.GetMembersRequest.create(), { timeoutMs: 60_000 });
    expect(await ask()).toMatchObject({
      type: 'refused',
      cause: { details: expect.stringContaining('not signed by') },
    });
    await trust();
    await until(async () => (await ask()).type === 'answered');
  });

  test("by a node's HTTP port", async () => {
    const { ofClient, ofServer, trust } = await tooEarly('http');
    const server = await startHttpServer({
      ...{ listen: '127.0.0.1:0', registry: new Registry(), runtime: ofServer },
      readiness: () => ({ isReady: true, reasons: [] }),
      status: () => ({}),
    });
    onTestFinished(() => server.close());
    const ask = browse(server.address.port, ofClient);
    expect(await ask()).toBe(403);
    await trust();
    expect(await ask()).toBe(200);
  });

  test('by the registry', async () => {
    const { ofClient, ofServer, trust } = await tooEarly('registry');
    const server = new DiscoveryServer({
      ...{ host: '127.0.0.1', port: 0, runtime: ofServer },
      handleOther: (_request, response) => response.end(),
    });
    onTestFinished(() => server.close());
    const ask = browse(await server.listen(), ofClient);
    expect(await ask()).toBe(403);
    await trust();
    expect(await ask()).toBe(200);
  });
});

test.skipIf(process.platform === 'win32')('a slow read of the former files does not undo a later one', async () => {
  const home = await makeCluster('slow');
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  const { certificates } = await runtimeWith('slow', 'node');
  const former = certificates.current;
  // The key is read last, and a pipe in its place holds the reader up.
  const keyPath = join(home.path, 'node.key');
  await rm(keyPath);
  execFileSync('mkfifo', [keyPath]);
  const slow = certificates.refresh();
  const pipe = await open(keyPath, 'w');
  await issue(home, node, loopback);
  await certificates.refresh();
  await pipe.writeFile(former.key);
  await pipe.close();
  await slow;
  expect(String(certificates.current.certificate)).toBe(await home.read('node'));
});

test("the log of certificates has no login's token", async () => {
  const home = await makeCluster('login');
  const logger = createMemoryLogger();
  const place = { directory: home.path, name: 'root', login: 'token-of-alice' };
  const files = await CertificateFiles.open(place, createSystemRuntime({ logger, unref: true }));
  onTestFinished(() => files.close());
  await issue(home, root, []);
  await files.refresh();
  const log = JSON.stringify(logger.lines);
  for (const text of ['certificates expire soon', 'new certificates are in use']) expect(log).toContain(text);
  expect(log).not.toContain(place.login);
});

test('files are read again only when they have changed', async () => {
  const home = new CertificateDirectory(join(directory, 'lasting'));
  await home.write('ca', await createAuthority(day(-9), day(90)));
  await issue(home, node, loopback, day(60));
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  // By this clock no file has just changed.
  const clock = { monotonicMs: () => 0, wallMs: vi.fn(() => day(1).getTime()) };
  const logger = createMemoryLogger();
  const files = await CertificateFiles.open({ directory: home.path, name: 'node' }, { clock, logger });
  onTestFinished(() => files.close());
  const refresh = vi.spyOn(files, 'refresh');
  const look = async (): Promise<void> => {
    vi.advanceTimersToNextTimer();
    // The clock is read again when the files' times are known.
    clock.wallMs.mockClear();
    await until(() => clock.wallMs.mock.calls.length > 0);
    await refresh.mock.results.at(-1)?.value;
  };
  for (let round = 0; round < 3; round += 1) await look();
  expect(refresh).toHaveBeenCalledOnce();
  await issue(home, node, loopback, day(80));
  await look();
  expect(Math.round(files.daysLeft)).toBe(79);
});
