import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { schedulerpb } from '@flotilla/protocol';
import { createMemoryLogger, createSystemRuntime, type Runtime } from '@flotilla/runtime';
import { GrpcSchedulerClient } from '@flotilla/scheduler-client';
import { CertificateFiles } from '@flotilla/security';
import { defaultServerConfig, type GrpcServer, serveUnary, startGrpcServer, undecoded } from '@flotilla/server';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { until } from '../../../../packages/test-harness/test/until.ts';
import { CertificateDirectory } from '../../src/certificate/certificate-directory.ts';
import { createAuthority, issueCertificate } from '../../src/certificate/issue-certificate.ts';

const dayMs = 86_400_000;
const { Scheduler } = schedulerpb;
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
      definition: { getMembers: undecoded(Scheduler.getMembers), allocID: undecoded(Scheduler.allocID) },
      implementation: {
        getMembers: serveUnary(Scheduler.getMembers, context, async () => {
          return schedulerpb.GetMembersResponse.create({ header });
        }),
        allocID: serveUnary(Scheduler.allocID, context, async () => {
          id += 1;
          return schedulerpb.AllocIDResponse.create({ header, id });
        }),
      },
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
      message: expect.stringMatching(/the certificate of 127.0.0.1:\d+ expired on .*`flotilla cert node`/),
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

test('certificates and authorities are exchanged under load without a lost call', async () => {
  const home = await makeCluster('rotated');
  const ofServer = await runtimeWith('rotated', 'node');
  const ofClient = await runtimeWith('rotated', 'node');
  const { address } = await serve(ofServer);
  const lasting = await connect(address, ofClient);
  let isOver = false;
  let calls = 0;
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
      calls += 1;
    }
  })();
  const exchange = async (change: () => Promise<void>): Promise<void> => {
    const before = calls;
    await change();
    await Promise.all([ofServer.certificates.refresh(), ofClient.certificates.refresh()]);
    await until(() => calls >= before + 50);
  };
  const first = ofServer.certificates.current;
  await exchange(() => issue(home, node, loopback));
  // A certificate whose key has not come yet is not used.
  await exchange(() => cp(join(directory, 'foreign', 'node.crt'), join(home.path, 'node.crt')));
  const { certificate } = await home.readAuthority();
  await exchange(async () => {
    const next = await createAuthority(day(-9), day(9));
    await home.write('ca', { ...next, certificate: `${next.certificate}\n${certificate}` });
    await issue(home, node, loopback);
  });
  await exchange(async () =>
    home.writeTrust((await home.readAuthority()).certificate.split(certificate.slice(0, 80))[0]!),
  );
  isOver = true;
  await Promise.all([...callers, newcomers]);
  expect(ofServer.certificates.current.authorities.equals(first.authorities)).toBe(false);
  await lasting.close();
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
