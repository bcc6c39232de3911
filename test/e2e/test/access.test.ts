import { spawnSync } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as protocol from '@flotilla/protocol';
import { type CodedMethod, flotillapb } from '@flotilla/protocol';
import { createSystemRuntime, type Runtime, silentLogger } from '@flotilla/runtime';
import { type CertificateFiles, withCertificates } from '@flotilla/security';
import { openClient } from '@flotilla/security/grpc';
import { findFreePorts, type ProcessEnd, ProcessUnderTest, waitUntil } from '@flotilla/test-harness';
import type { Client, ServiceError } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { commandOpening, encodeFrame, hashOfKey, openFramedConnection } from '../src/from-checkout.ts';
import { programs } from '../src/programs.ts';

// One node with certificates, which has the scheduler inside and serves everything, and users of whom some may do something.

type Method = CodedMethod<unknown, unknown>;

const denied = 7;
const { CommandMethod, Commands, Machines } = flotillapb;

/** What everybody with a certificate of the cluster may ask, with how it ends: a probe's question, and those that come before a login. */
const open: Readonly<Record<string, number>> = {
  '/grpc.health.v1.Health/Check': 0,
  '/etcdserverpb.Auth/AuthStatus': 0,
  // Nobody can log in before that is enabled.
  '/etcdserverpb.Auth/Authenticate': 9,
  // Not offered to anybody, or under another name.
  '/healthpb.Health/Check': 12,
};
/** Streams that are answered message by message. */
const streams = [Commands.run.path, Machines.follow.path];

let directory: string;
let ports: readonly number[];
let node: ProcessUnderTest;
const runtimes: Runtime[] = [];

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'flotilla-access-'));
  ports = await findFreePorts(3);
  for (const args of [['init'], ['node', '--host', '127.0.0.1'], ['client', 'stranger'], ['client', 'alice']]) {
    await output('cert', ...args);
  }
  const [listen, http, scheduler] = ports.map((port) => `127.0.0.1:${port}`);
  node = new ProcessUnderTest('node', [
    ...[programs.node, '--certs', certs(), '--data-dir', join(directory, 'data'), '--log-format', 'json'],
    ...['--listen', String(listen), '--http', String(http), '--scheduler-listen', String(scheduler)],
  ]);
  await waitUntil('the node serves', async () => (await flotilla('put', 'ship', 'Endurance')).code === 0);
}, 120_000);
afterAll(async () => {
  for (const { certificates } of runtimes) (certificates as CertificateFiles).close();
  await node.stop('SIGKILL');
  await rm(directory, { recursive: true, force: true });
});

const certs = (): string => join(directory, 'certs');
const address = (): string => `127.0.0.1:${ports[0]}`;

function flotilla(...args: readonly string[]): Promise<ProcessEnd> {
  const global = ['--certs', certs(), '--scheduler', address(), '--timeout-ms', '5000'];
  return new ProcessUnderTest('flotilla', [programs.flotilla, ...global, ...args]).ended;
}

async function output(...args: readonly string[]): Promise<string> {
  const { code, errors, output: text } = await flotilla(...args);
  expect({ args, code, errors }).toEqual({ args, code: 0, errors: '' });
  return text.toString();
}

async function runtimeOf(name: string): Promise<Runtime> {
  const runtime = await withCertificates(createSystemRuntime({ logger: silentLogger }), { directory: certs(), name });
  runtimes.push(runtime);
  return runtime;
}

/** The methods of every service that there is a definition of. */
function allMethods(): Method[] {
  const exported = Object.values(protocol).flatMap((module) => Object.values(module as object) as unknown[]);
  const services = exported.filter((value): value is Readonly<Record<string, Method>> => {
    const [first] = typeof value === 'object' && value !== null ? Object.values(value) : [];
    return typeof (first as Partial<Method> | undefined)?.path === 'string';
  });
  return services.flatMap((service) => Object.values(service));
}

/** The status with which a call ends that says as little as possible; 0 for an answer. */
function outcomeOf(client: Client, method: Method, request: unknown = method.request.create()): Promise<number> {
  const { path, requestSerialize, requestStream, responseDeserialize, responseStream } = method;
  const options = { deadline: Date.now() + 60_000 };
  return new Promise((resolve) => {
    const hear = (error: ServiceError | null): void => resolve(error?.code ?? 0);
    if (!requestStream && !responseStream) {
      client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, options, hear);
      return;
    }
    const isUpload = requestStream && !responseStream;
    const call = requestStream
      ? isUpload
        ? client.makeClientStreamRequest(path, requestSerialize, responseDeserialize, options, hear)
        : client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize, options)
      : client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, request, options);
    call.on('error', (error: ServiceError) => resolve(error.code));
    if ('write' in call) {
      call.write(request);
      call.end();
    }
    if ('resume' in call) {
      call.on('end', () => resolve(0));
      call.resume();
    }
  });
}

test('somebody without rights gets nothing of any call, and is told why', async () => {
  const runtime = await runtimeOf('stranger');
  const health = { ...(protocol.healthpb.Health.check as Method), path: '/grpc.health.v1.Health/Check' };
  const methods = [health, ...allMethods()].filter(({ path }) => !streams.includes(path));
  expect(methods.length).toBeGreaterThan(100);
  // A connection is etcd's, or Flotilla's own, by its first request.
  const clients = [openClient(address(), runtime), openClient(address(), runtime)] as const;
  const outcomes = await Promise.all(
    methods.map(async (method) => {
      const isEtcd = /^\/(etcdserverpb|v3lockpb|v3electionpb|grpc\.health)/.test(method.path);
      return [method.path, await outcomeOf(clients[isEtcd ? 0 : 1], method)] as const;
    }),
  );
  for (const client of clients) client.close();
  expect(Object.fromEntries(outcomes)).toEqual(
    Object.fromEntries(methods.map(({ path }) => [path, open[path] ?? denied])),
  );
});

/** A command of each kind, that says as little as possible. */
const commands = Object.values(CommandMethod)
  .filter((method) => method !== CommandMethod.UnknownCommand)
  .map((method) => ({ id: method, method, request: new Uint8Array(0) }));
const refusals = commands.map(({ id }) => [id, denied]);

test('somebody without rights gets nothing of any command, over gRPC and without', async () => {
  const runtime = await runtimeOf('stranger');
  const client = openClient(address(), runtime);
  const { path, requestSerialize, responseDeserialize } = Commands.run;
  const call = client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
  call.write(flotillapb.CommandBatch.create({ commands }));
  call.end();
  const answers: flotillapb.CommandAnswer[] = [];
  for await (const batch of call) answers.push(...(batch as flotillapb.CommandAnswerBatch).answers);
  client.close();
  expect(answers.map(({ code, id }) => [id, code])).toEqual(refusals);

  const clusterId = Number(/cluster (\d+)/.exec(await output('status'))?.[1]);
  const framed = await new Promise<readonly flotillapb.CommandAnswer[]>((resolve, reject) => {
    const options = { host: '127.0.0.1', port: ports[0] as number, opening: commandOpening, clusterId, runtime };
    const limits = { maxFrameBytes: 2 ** 20, keepaliveTimeMs: 5_000, keepaliveTimeoutMs: 5_000 };
    const { signal } = new AbortController();
    const onFrame = (payload: Buffer): void => resolve(flotillapb.CommandAnswerBatch.decode(payload).answers);
    openFramedConnection({ ...options, ...limits, signal }, { onFrame, onDrain: () => {}, onEnd: reject }).then(
      (connection) =>
        connection?.write(encodeFrame(flotillapb.CommandBatch, flotillapb.CommandBatch.create({ commands }))),
      reject,
    );
  });
  expect(framed.map(({ code, id }) => [id, code])).toEqual(refusals);
});

test('somebody without rights can follow nothing', async () => {
  const client = openClient(address(), await runtimeOf('stranger'));
  const { path, requestSerialize, responseDeserialize } = Machines.follow;
  const call = client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
  const subscribe = flotillapb.MachineSubscribeRequest.create({ key: Buffer.from('m') });
  call.write({ follows: [{ id: 1, subscribe, pieces: 1, close: false }] });
  const [first] = await new Promise<readonly flotillapb.Followed[]>((resolve, reject) => {
    call.on('data', (batch: flotillapb.FollowedBatch) => resolve(batch.followed));
    call.on('error', reject);
  });
  expect(first).toMatchObject({ id: 1, code: denied, piece: undefined });
  call.cancel();
  client.close();
});

const asAlice = (...args: readonly string[]): Promise<ProcessEnd> => flotilla('--user', 'alice', ...args);

test('a user may do what was granted, and nothing beside it', async () => {
  await output('role', 'add', 'shop');
  await output('role', 'grant', 'shop', 'read', 'raw', '--prefix', 'orders/');
  await output('role', 'grant', 'shop', 'write', 'raw', '--prefix', 'orders/');
  await output('user', 'add', 'alice', '--no-password');
  await output('user', 'grant', 'alice', 'shop');
  await waitUntil('the grant is known', async () => (await asAlice('put', 'orders/1', 'tea')).code === 0);
  expect((await asAlice('get', 'orders/1')).output.toString()).toBe('tea');
  expect((await asAlice('scan', '--prefix', 'orders/')).output.toString()).toBe('orders/1\ttea\n');
  for (const args of [['get', 'ship'], ['scan'], ['put', 'ship', 'Aurora'], ['status'], ['user', 'list']]) {
    const { code, errors } = await asAlice(...args);
    expect({ args, code, errors }).toEqual({ args, code: 77, errors: expect.stringMatching(/may not|permission/) });
  }
  // She may write every key that the range holds now, but not the whole range.
  await output('role', 'grant', 'shop', 'read', 'raw', '--prefix', 'orders');
  await waitUntil('the grant is known', async () => (await asAlice('scan', '--prefix', 'orders')).code === 0);
  expect((await asAlice('delete', '--prefix', 'orders')).code).toBe(77);
  expect((await asAlice('delete', '--prefix', 'orders/none/')).output.toString()).toBe('deleted 0 keys\n');
});

test('a backup or a load without the right is refused as that, also with --skip-bad', async () => {
  const records = join(directory, 'records.tsv');
  await writeFile(records, 'ship\tAurora\n');
  for (const args of [
    ['backup', join(directory, 'backup')],
    ['load', records, '--skip-bad'],
  ]) {
    expect(await asAlice(...args)).toMatchObject({ code: 77, errors: expect.stringContaining('alice may not') });
  }
});

test('rights to keys of transactions and of coordination are apart', async () => {
  await output('role', 'grant', 'shop', 'read', 'transactions', '--prefix', 'orders/');
  await output('role', 'grant', 'shop', 'write', 'transactions', '--prefix', 'orders/');
  const operations = join(directory, 'operations');
  await writeFile(operations, 'put orders/2 salt\nget orders/2\n');
  expect(await asAlice('txn', operations)).toMatchObject({ code: 0 });
  await writeFile(operations, 'put ship Aurora\n');
  expect(await asAlice('txn', operations)).toMatchObject({ code: 77 });
  // Locks are keys of coordination.
  expect(await asAlice('lock', 'nightly', '--', 'true')).toMatchObject({ code: 77 });
  await output('role', 'grant', 'shop', 'read', 'coordination', '--prefix', 'else');
  await waitUntil('the machine refuses', async () => {
    const { code, errors } = await asAlice('lock', 'nightly', '--', 'true');
    return code === 77 && errors.includes('the user may not do this');
  });
});

test('a user of transactions may write the record that holds old snapshots, and no other raw key by it', async () => {
  const { rawPut } = protocol.tinykvpb.TinyKv;
  const isDenied = async (name: string, key: string, valueBytes: number): Promise<boolean> => {
    const client = openClient(address(), await runtimeOf(name));
    const request = rawPut.request.create({ key: Buffer.from(key), value: Buffer.alloc(valueBytes) });
    return (await outcomeOf(client, rawPut as Method, request).finally(() => client.close())) === denied;
  };
  expect(await isDenied('alice', 'h\x0012345678', 16)).toBe(false);
  expect(await isDenied('stranger', 'h\x0012345678', 16)).toBe(true);
  expect(await isDenied('alice', 'h\x0012345678', 17)).toBe(true);
  expect(await isDenied('alice', 'rship56789', 16)).toBe(true);
});

test('what is granted and taken back counts within a moment', async () => {
  await output('role', 'grant', 'shop', 'read', 'coordination', '--all');
  await output('role', 'grant', 'shop', 'write', 'coordination', '--all');
  await waitUntil('the lock is granted', async () => (await asAlice('lock', 'nightly', '--', 'true')).code === 0);
  await output('user', 'revoke', 'alice', 'shop');
  await waitUntil('the role is taken', async () => (await asAlice('get', 'orders/1')).code === 77);
});

test('refusals, changes of users and orders are in the log, a line each, and keys are not', async () => {
  await output('scheduler', 'set', 'regionScheduleLimit=17');
  const lines = `${node.output}${node.errors}`.split('\n').filter((line) => line.includes('"audit: '));
  const of = (event: string) => lines.filter((line) => line.includes(`"audit: ${event}"`));
  expect(of('refusal').some((line) => /"who":"user alice".*"keyHash":"[0-9a-f]{16}"/.test(line))).toBe(true);
  expect(of('refusal').some((line) => /"who":"user alice".*Machines\/Call/.test(line))).toBe(true);
  expect(of('change of users').some((line) => /"who":"user root".*"name":"alice"/.test(line))).toBe(true);
  expect(of('order')).toMatchObject([expect.stringMatching(/ChangeSettings.*regionScheduleLimit/)]);
  expect(lines.join('')).not.toMatch(/orders\/|ship/);
});

const log = (): string => `${node.output}${node.errors}`;

test('the key of an ordered split is in the log as a hash alone', async () => {
  const regionId = /"id":(\d+)/.exec(await output('region', 'show', '--key', 'treasure', '--json'))?.[1];
  expect(await flotilla('region', 'split', String(regionId), 'treasure', '--wait')).toMatchObject({ code: 0 });
  await waitUntil('the operator is logged', async () => log().includes('an operator begins'));
  expect(log()).toContain(hashOfKey(Buffer.from('rtreasure')));
  expect(log()).not.toContain('treasure');
  expect(log()).not.toContain(Buffer.from('treasure').join(','));
});

test('somebody without a certificate of their own logs in with a password', async () => {
  const password = join(directory, 'password');
  await writeFile(password, 'open sesame\n');
  await output('user', 'add', 'bob', '--password-file', password);
  await output('user', 'grant', 'bob', 'shop');
  await output('auth', 'enable');
  const shared = join(directory, 'shared');
  await output('cert', 'client', 'guest', '--to', shared);
  const asBob = (file: string, ...args: readonly string[]): Promise<ProcessEnd> => {
    const who = ['--certs', shared, '--user', 'bob', '--user-password-file', file, '--scheduler', address()];
    return new ProcessUnderTest('flotilla', [programs.flotilla, ...who, ...args]).ended;
  };
  await waitUntil('the login counts', async () => (await asBob(password, 'put', 'orders/3', 'rice')).code === 0);
  expect((await asBob(password, 'get', 'orders/3')).output.toString()).toBe('rice');
  expect(await asBob(password, 'get', 'ship')).toMatchObject({ code: 77 });
  expect((await asBob(password, 'lock', 'nightly', '--', 'echo', 'alone')).output.toString()).toBe('alone\n');
  const wrong = join(directory, 'wrong');
  await writeFile(wrong, 'open barley\n');
  expect(await asBob(wrong, 'get', 'orders/3')).toMatchObject({
    code: 77,
    errors: expect.stringMatching(/bob cannot log in .*invalid user ID or password/),
  });
  await output('auth', 'disable');
});

/** Runs etcd's own command with a user's certificate. */
function etcdctl(user: string, ...args: readonly string[]): { readonly code: number; readonly text: string } {
  const files = ['--cacert', 'ca.crt', '--cert', `${user}.crt`, '--key', `${user}.key`];
  const all = ['--endpoints', `https://${address()}`, ...files, ...args];
  const { status, stdout, stderr } = spawnSync('etcdctl', all, { cwd: certs(), encoding: 'utf8' });
  return { code: status ?? -1, text: `${stdout}${stderr}` };
}

test.skipIf(spawnSync('etcdctl', ['version']).status !== 0)(
  'etcdctl uses the same certificates, users and roles',
  async () => {
    expect(etcdctl('root', 'put', 'k/a', '1')).toMatchObject({ code: 0 });
    expect(etcdctl('root', 'defrag')).toMatchObject({ code: 0 });
    await waitUntil('the order is audited', async () => /"user root".*Defragment.*audit: order/.test(log()));
    expect(etcdctl('root', 'member', 'list').text).toContain(`https://${address()}`);
    expect(etcdctl('stranger', 'get', 'k/a').text).toContain('permission denied');
    expect(etcdctl('root', 'user', 'list').text).toMatch(/^alice$/m);
    for (const change of [
      'role add kv',
      'role grant-permission kv read k/ --prefix',
      'user add stranger --no-password',
    ]) {
      expect(etcdctl('root', ...change.split(' '))).toMatchObject({ code: 0 });
    }
    await output('user', 'grant', 'stranger', 'kv');
    await waitUntil('the role counts', async () => etcdctl('stranger', 'get', 'k/a').text === 'k/a\n1\n');
    expect(etcdctl('stranger', 'put', 'k/a', '2').text).toContain('permission denied');
    expect(await output('role', 'list')).toMatch(/kv.*read.*coordination.*k\/…/);
  },
);

test('root restores a backup into a new cluster that has certificates', async () => {
  const file = join(directory, 'whole.backup');
  await output('put', 'ada', '1', '--in', 'users');
  expect((await flotilla('backup', file)).code).toBe(0);
  const [listen = '', http = '', scheduler = ''] = (await findFreePorts(3)).map((port) => `127.0.0.1:${port}`);
  const successor = new ProcessUnderTest('successor', [
    ...[programs.node, '--certs', certs(), '--data-dir', join(directory, 'successor')],
    ...['--listen', listen, '--http', http, '--scheduler-listen', scheduler],
  ]);
  onTestFinished(async () => void (await successor.stop('SIGKILL')));
  const there = (...args: readonly string[]) => flotilla('--scheduler', listen, ...args);
  await waitUntil('the new node serves', async () => (await there('scan')).code === 0);
  const { code, errors } = await there('restore', file);
  expect(code, errors).toBe(0);
  expect((await there('get', 'ada', '--in', 'users')).output.toString()).toBe('1');
});
