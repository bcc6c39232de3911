// A user with every permission on the prefix `shop/` must learn and change nothing beside it, whatever the user sends. Nor must a user
// without any permission.
import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { Agent, request as httpsRequest } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import {
  type Codec,
  type CodedMethod,
  coordinationpb,
  etcdserverpb,
  type FieldDescription,
  flotillapb,
  kvrpcpb,
  schedulerpb,
  tinykvpb,
  v3electionpb,
} from '@flotilla/protocol';
import { createSystemRuntime, type Runtime, silentLogger } from '@flotilla/runtime';
import { GrpcSchedulerClient } from '@flotilla/scheduler-client';
import { type CertificateFiles, withCertificates } from '@flotilla/security';
import { openClient } from '@flotilla/security/grpc';
import { findFreePorts, ProcessUnderTest, waitUntil } from '@flotilla/test-harness';
import { clusterKeyOf, createTransactionClient } from '@flotilla/transaction';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { commandMethods, FramedCalls, gatewayRoutes, maxTimestamp, timestampOf, toJson } from '../src/from-checkout.ts';
import { programs } from '../src/programs.ts';

const { AccountChange, AccountQuery, Answer, Command, Query, Subscription } = coordinationpb;
const { Machines } = flotillapb;
const { TinyKv } = tinykvpb;
const denied = 7;
const bytes = (text: string): Uint8Array => Buffer.from(text);

let directory: string;
let ports: readonly number[];
let node: ProcessUnderTest;
let root: User;
let alice: User;
let bob: User;
const closing: (() => unknown)[] = [];
const address = (): string => `127.0.0.1:${ports[0]}`;

async function flotilla(line: string): Promise<string> {
  const global = ['--certs', join(directory, 'certs'), '--scheduler', address()];
  const { code, errors, output } = await new ProcessUnderTest('flotilla', [
    programs.flotilla,
    ...global,
    ...line.split(' '),
  ]).ended;
  expect({ line, code, errors }).toEqual({ line, code: 0, errors: '' });
  return output.toString();
}

type User = Awaited<ReturnType<typeof connectAs>>;

function runtimeOf(name: string): Promise<Runtime> {
  return withCertificates(createSystemRuntime({ logger: silentLogger }), { directory: join(directory, 'certs'), name });
}

/** `guide` looks regions up for a user who may not even do that. */
async function connectAs(name: string, guide = name) {
  const [runtime, guideRuntime] = [await runtimeOf(name), await runtimeOf(guide)];
  const [own, etcd] = [openClient(address(), runtime), openClient(address(), runtime)];
  const frames = new FramedCalls({
    address: address(),
    clusterId: undefined,
    keepaliveTimeMs: 60_000,
    keepaliveTimeoutMs: 60_000,
    runtime,
  });
  const schedulerClient = await GrpcSchedulerClient.connect({ endpoints: [address()], runtime: guideRuntime });
  const transactions = createTransactionClient({ schedulerClient, runtime, encoding: 'text' });
  closing.push(async () => {
    await transactions.close();
    for (const part of [
      own,
      etcd,
      frames,
      schedulerClient,
      ...[runtime, guideRuntime].map(({ certificates }) => certificates as CertificateFiles),
    ])
      await part.close();
  });
  const call = <Request, Response>(method: CodedMethod<Request, Response>, fields: Partial<Request>) =>
    new Promise<{ code: number; answer?: Response | undefined }>((resolve) => {
      const { path, request, requestSerialize, responseDeserialize } = method;
      const client = /^\/(etcdserverpb|v3)/.test(path) ? etcd : own;
      client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request.create(fields), (error, answer) =>
        resolve({ code: error?.code ?? 0, answer }),
      );
    });
  const contextOf = async (key: Uint8Array) => {
    const found = await schedulerClient.getRegion(key);
    return kvrpcpb.Context.create({
      regionId: found?.region.id ?? 0,
      regionEpoch: found?.region.regionEpoch,
      peer: found?.leader,
    });
  };
  const machine = async (payload: Uint8Array, isRead: boolean) => {
    const { answer, code } = await call(Machines.call, {
      context: await contextOf(bytes('m')),
      key: bytes('m'),
      payload,
      isRead,
    });
    return { code, answer: answer && Answer.decode(answer.payload) };
  };
  const subscribe = async (payload: Uint8Array) => {
    const { path, requestSerialize, responseDeserialize } = Machines.subscribe;
    return own.makeServerStreamRequest(path, requestSerialize, responseDeserialize, {
      context: await contextOf(bytes('m')),
      key: bytes('m'),
      payload,
    });
  };
  const now = async (): Promise<bigint> => {
    const { answer } = await call(schedulerpb.Scheduler.allocTimestamps, {
      header: { clusterId: schedulerClient.clusterId },
      count: 1,
    });
    return timestampOf(answer?.timestamp?.physical ?? 0, answer?.timestamp?.logical ?? 0);
  };
  /** The answers to requests that travel as commands of a stream; none for a method that cannot. */
  const commands = async (method: CodedMethod<object, unknown>, requests: readonly object[]): Promise<Uint8Array[]> => {
    const [number] = [...commandMethods].find(([, { path }]) => path === method.path) ?? [];
    if (number === undefined) return [];
    const { path, requestSerialize, responseDeserialize } = flotillapb.Commands.run;
    const stream = own.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
    stream.end(
      flotillapb.CommandBatch.create({
        commands: requests.map((each, id) => ({ id, method: number, request: method.requestSerialize(each) })),
      }),
    );
    const answers = ((await stream.toArray()) as flotillapb.CommandAnswerBatch[]).flatMap((batch) => batch.answers);
    expect(answers).toHaveLength(requests.length);
    return answers.filter(({ code }) => code === 0).map(({ response }) => response);
  };
  const agent = new Agent({ keepAlive: true, maxSockets: 2 });
  closing.push(() => agent.destroy());
  /** The answer of the JSON gateway, with its base64 decoded; `undefined` for a refusal, and for a method without a route. */
  const json = async (method: CodedMethod<object, unknown>, fields: object): Promise<Uint8Array | undefined> => {
    const [route] = Object.entries(gatewayRoutes).find(([, { path }]) => path === method.path) ?? [];
    if (route === undefined) return undefined;
    const options = { port: ports[0], method: 'POST', agent };
    const { body, status } = await page(
      name,
      `/v3/${route}`,
      {},
      options,
      JSON.stringify(toJson(method.request, fields)),
    );
    return status === 200 ? Buffer.concat(body.split('"').map((part) => Buffer.from(part, 'base64'))) : undefined;
  };
  return { call, commands, contextOf, frames, json, machine, now, subscribe, transactions };
}

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'flotilla-neighbour-'));
  ports = await findFreePorts(3);
  for (const line of ['cert init', 'cert node --host 127.0.0.1', 'cert client alice', 'cert client bob'])
    await flotilla(line);
  const [listen = '', http = '', scheduler = ''] = ports.map((port) => `127.0.0.1:${port}`);
  node = new ProcessUnderTest('node', [
    ...[
      programs.node,
      '--certs',
      join(directory, 'certs'),
      '--data-dir',
      join(directory, 'data'),
      '--log-level',
      'error',
    ],
    ...['--listen', listen, '--http', http, '--scheduler-listen', scheduler, '--allow-hosts', 'proxy.example'],
  ]);
  await waitUntil(
    'the node serves',
    async () => (await page('root', '/readyz').catch(() => undefined))?.status === 200,
  );
  root = await connectAs('root');
  const { Auth, KV } = etcdserverpb;
  const permission = { permType: 2, key: bytes('shop/'), rangeEnd: bytes('shop0') } as const;
  await root.call(Auth.roleAdd, { name: 'shop' });
  await root.call(Auth.roleGrantPermission, { name: 'shop', perm: permission });
  for (const area of ['raw', 'transactions']) {
    for (const access of ['read', 'write']) await flotilla(`role grant shop ${access} ${area} --prefix shop/`);
  }
  await root.call(Auth.userAdd, { name: 'alice', options: { noPassword: true } });
  await root.call(Auth.userGrantRole, { user: 'alice', role: 'shop' });
  for (const key of ['shop', 'shop0']) {
    await flotilla(`put ${key} SECRET`);
    await root.call(KV.put, { key: bytes(key), value: bytes('SECRET') });
    await root.transactions.transaction(async (tx) => tx.put(key, 'SECRET'));
  }
  await root.call(Auth.userAdd, { name: 'bob', options: { noPassword: true } });
  alice = await connectAs('alice');
  bob = await connectAs('bob', 'root');
}, 180_000);

afterAll(async () => {
  for (const close of closing) await close();
  await node.stop('SIGKILL');
  await rm(directory, { recursive: true, force: true });
});

function page(
  user: string,
  path: string,
  headers = {},
  more = {},
  body = '',
): Promise<{ status: number | undefined; body: string }> {
  const [ca, cert, key] = ['ca.crt', `${user}.crt`, `${user}.key`].map((name) =>
    readFileSync(join(directory, 'certs', name)),
  );
  const options = {
    host: '127.0.0.1',
    port: ports[1],
    path,
    headers,
    ca,
    cert,
    key,
    agent: false,
    checkServerIdentity: () => undefined,
    ...more,
  };
  return new Promise((resolve, reject) => {
    httpsRequest(options, async (response) => resolve({ status: response.statusCode, body: await text(response) }))
      .on('error', reject)
      .end(body);
  });
}

const keys = fc
  .constantFrom('', '\0', 'shop', 'shop/', 'shop/a', 'shop0', 'shop1')
  .chain((key) => fc.constantFrom(bytes(key), bytes(`r${key}`)));

/** Messages of a type whose keys lie at the borders of the user's range. Several members of a oneof may be set. */
function messagesOf(codec: Codec<unknown>, now: bigint, depth = 3): fc.Arbitrary<Record<string, unknown>> {
  const valuesOf = ({ isBigint, message, type }: FieldDescription): fc.Arbitrary<unknown> => {
    if (message !== undefined) return messagesOf(message, now, depth - 1);
    if (type === 'bytes' || type === 'bool') return type === 'bool' ? fc.boolean() : keys;
    if (type === 'string') return fc.constantFrom('', '', 'alice', 'root', 'write');
    return isBigint === true ? fc.constantFrom(0n, 0n, now, now + 1n) : fc.constantFrom(0, 1, 9);
  };
  const fields = codec
    .fields()
    .filter(({ message, name }) => name !== 'context' && (message === undefined || depth > 0));
  const entries = fields.map((field) => {
    const values = valuesOf(field);
    const some = field.isOptional === true ? fc.option(values, { nil: undefined, freq: 2 }) : values;
    return [field.name, field.isRepeated === true ? fc.array(values, { maxLength: 2 }) : some];
  });
  return fc.record(Object.fromEntries(entries)).map((given) => codec.create(given) as Record<string, unknown>);
}

test('a user keeps writers only from keys that the user may write', async () => {
  await flotilla('role grant shop read transactions --prefix prices/');
  const context = await alice.contextOf(clusterKeyOf(bytes('shop/a')));
  const claim = async (fields: Partial<kvrpcpb.ClaimKeysRequest>) =>
    (await alice.call(flotillapb.Transactions.kvClaimKeys, { context, claimId: 1, ...fields })).code;
  const range = (prefix: string) => ({ startKey: bytes(`${prefix}/`), endKey: bytes(`${prefix}0`) });
  expect(await claim({ readKeys: [bytes('shop/claimed')], ranges: [range('shop/claimed')] })).toBe(0);
  expect(await claim({ writtenKeys: [bytes('prices/a')] })).toBe(denied);
  expect(await claim({ readKeys: [bytes('prices/a')] })).toBe(denied);
  expect(await claim({ ranges: [range('prices')] })).toBe(denied);
  // Clients ask in this way, so that a permitted transaction is never refused.
  const prices = { writtenKeys: [bytes('prices/a')], readKeys: [bytes('prices/a')], ranges: [range('prices')] };
  expect(await claim({ ...prices, claimId: 2, omitsForbidden: true, busyMs: 60_000 })).toBe(0);
  await root.transactions.transaction((tx) => tx.getForUpdate('prices/a', { waitMs: 0 }));
  const count = () =>
    alice.transactions.transaction(
      async (tx) => {
        const [, sold] = await tx.getMany(['prices/a', 'shop/sold']);
        tx.put('shop/sold', String(Number(sold ?? 0) + 1));
        return Number(sold ?? 0);
      },
      { isolation: 'serializable' },
    );
  await waitUntil('the grant holds', () =>
    count().then(
      () => true,
      () => false,
    ),
  );
  expect((await Promise.all([count(), count(), count()])).sort()).toEqual([1, 2, 3]);
});

test.each(['alice', 'bob'])(
  'no call of %s reads or changes a foreign key, over gRPC, frames, commands or JSON',
  async (name) => {
    const user = name === 'alice' ? alice : bob;
    const now = await root.now();
    const { kvAwaitUnlock: _waits, kvClaimKeys: _waitsAlso, ...transactional } = flotillapb.Transactions;
    const { campaign: _waitsToo, ...election } = v3electionpb.Election;
    const services = [
      TinyKv,
      flotillapb.RawBatch,
      transactional,
      flotillapb.Backups,
      etcdserverpb.KV,
      etcdserverpb.Lease,
      etcdserverpb.Auth,
      flotillapb.Admin,
      flotillapb.Members,
      flotillapb.Operators,
      flotillapb.Scheduling,
      schedulerpb.Scheduler,
      election,
    ];
    const methods = (services.flatMap(Object.values) as CodedMethod<Record<string, unknown>, unknown>[]).filter(
      (method) => !method.requestStream && !method.responseStream,
    );
    const contexts = await Promise.all([bytes('rshop'), clusterKeyOf(bytes('shop'))].map(root.contextOf));
    const answers: Uint8Array[] = [];
    for (const method of methods) {
      const context = contexts[method.path.includes('/Kv') ? 1 : 0];
      const requests = await fc.sample(messagesOf(method.request as Codec<unknown>, now), {
        seed: 1,
        numRuns: user === alice && /Kv|KV|Raw/.test(method.path) ? 40 : 8,
      });
      answers.push(
        ...(await user.commands(
          method as never,
          requests.map((fields) => ({ ...fields, context })),
        )),
      );
      await Promise.all(
        requests.map(async (fields) => {
          const framed = await user.frames.call(method, { ...fields, context }, {});
          const { answer } = await user.call(method, { ...fields, context });
          const viaJson = await user.json(method as never, fields);
          if (viaJson !== undefined) answers.push(viaJson);
          for (const one of [answer, framed.type === 'answered' ? framed.response : undefined]) {
            if (one !== undefined) answers.push(method.response.encode(one));
          }
        }),
      );
    }
    for (const codec of [Command, Query] as Codec<unknown>[]) {
      for (const call of await fc.sample(messagesOf(codec, 0n), { seed: 1, numRuns: user === alice ? 100 : 5 })) {
        for (const name of Object.keys(call).slice(0, 4)) {
          // Each of the members about keys comes first once, and whatever else the call has comes behind it.
          const { answer } = await user.machine(
            Buffer.concat([
              codec.encode(codec.create({ [name]: call[name] })),
              codec.encode(codec.create({ watchStart: { key: bytes('shop/a'), rangeEnd: bytes('') } })),
            ]),
            codec === Query,
          );
          if (answer !== undefined) answers.push(Answer.encode(answer));
        }
      }
    }
    if (user === alice) expect(answers.length).toBeGreaterThan(500);
    expect(Buffer.concat(answers).includes('SECRET')).toBe(false);
    const outside = (await flotilla('scan')).split('\n').filter((line) => !line.startsWith('shop/'));
    expect(outside).toEqual(['shop\tSECRET', 'shop0\tSECRET', '']);
    for (const key of ['shop', 'shop0']) {
      expect(await root.transactions.transaction((tx) => tx.get(key))).toBe('SECRET');
      expect((await root.call(etcdserverpb.KV.range, { key: bytes(key) })).answer?.kvs).toMatchObject([
        { version: 1n },
      ]);
    }
    expect((await root.call(etcdserverpb.Auth.userGet, { name })).answer?.roles).toEqual(
      user === alice ? ['shop'] : [],
    );
  },
  300_000,
);

test('the token key and the password hashes are given to nobody, not even to root', async () => {
  for (const user of [alice, root]) {
    for (const account of [{ tokenKey: {} }, { login: { name: 'root' } }]) {
      const query = Query.encode(Query.create({ account: AccountQuery.create(account) }));
      expect((await user.machine(query, true)).code).toBe(denied);
      for (const subscription of [{ query }, { accounts: {} }, { dump: { afterRevision: undefined } }]) {
        const stream = await user.subscribe(Subscription.encode(Subscription.create(subscription)));
        await expect(stream.toArray()).rejects.toMatchObject({ code: denied });
      }
    }
  }
});

test('a call cannot hide its caller in a field that is cut short, or name another', async () => {
  const account = AccountChange.create({ userGrantRole: { user: 'alice', role: 'root' } });
  const honest = Command.encode(Command.create({ account }));
  for (let length = 15; length < 30; length += 1) {
    expect((await alice.machine(Buffer.concat([honest, Buffer.of((15 << 3) | 2, length)]), false)).code).toBe(3);
  }
  const { answer } = await alice.machine(
    Command.encode(Command.create({ account, caller: coordinationpb.Caller.create({ user: 'root' }) })),
    false,
  );
  expect(answer?.error?.code).toBe(coordinationpb.ErrorCode.PermissionDenied);
});

test("a user cannot decide another's running transaction, and gets past an abandoned one", async () => {
  const [primary, secondary, own] = ['salary', 'salary2', 'shop/stock'].map(bytes) as [
    Uint8Array,
    Uint8Array,
    Uint8Array,
  ];
  const context = await root.contextOf(clusterKeyOf(primary));
  const prewrite = async (lockTtl: number, ...locked: Uint8Array[]): Promise<bigint> => {
    const startVersion = await root.now();
    const mutations = locked.map((key) => kvrpcpb.Mutation.create({ op: kvrpcpb.Op.Put, key, value: bytes('7') }));
    expect(
      (await root.call(TinyKv.kvPrewrite, { context, mutations, primaryLock: primary, startVersion, lockTtl })).answer
        ?.errors,
    ).toEqual([]);
    return startVersion;
  };
  const startVersion = await prewrite(600_000, primary, secondary, own);
  for (const keys of [[secondary], []]) {
    const { answer } = await alice.call(TinyKv.kvResolveLock, {
      context,
      startVersion,
      commitVersion: startVersion + 1n,
      keys,
    });
    expect(answer?.error?.abort).toBe('the transaction is still running');
  }
  for (const primaryKey of [primary, secondary]) {
    const { answer } = await alice.call(TinyKv.kvCheckTxnStatus, {
      context,
      primaryKey,
      lockTs: startVersion,
      currentTs: maxTimestamp,
    });
    expect(answer?.lockTtl).toBeGreaterThan(0);
  }
  expect(
    (
      await alice.call(flotillapb.Transactions.kvCheckSecondaryLocks, {
        context,
        startVersion,
        keys: [bytes('salary3')],
      })
    ).code,
  ).toBe(denied);

  // The owner commits the primary key and is heard of no more.
  const commit = await root.call(TinyKv.kvCommit, {
    context,
    startVersion,
    commitVersion: await root.now(),
    keys: [primary],
  });
  expect(commit.answer).toMatchObject({ error: undefined, regionError: undefined });
  await alice.call(TinyKv.kvResolveLock, { context, startVersion, commitVersion: 0n, keys: [secondary] });
  expect(await root.transactions.transaction((tx) => tx.get('salary2'))).toBe('7');
  expect(await alice.transactions.transaction((tx) => tx.get('shop/stock'))).toBe('7');

  await prewrite(1, primary, bytes('shop/late'));
  await alice.transactions.transaction(async (tx) => tx.put('shop/late', 'hers'));
  expect(await root.transactions.transaction((tx) => tx.get('shop/late'))).toBe('hers');
});

test("a user's locks under the start of another's transaction do not decide that transaction", async () => {
  const startVersion = await root.now();
  const context = await root.contextOf(clusterKeyOf(bytes('bonus')));
  const prewrite = (user: User, ...locked: string[]) => {
    const mutations = locked.map((key) =>
      kvrpcpb.Mutation.create({ op: kvrpcpb.Op.Put, key: bytes(key), value: bytes('9') }),
    );
    return user.call(TinyKv.kvPrewrite, {
      context,
      mutations,
      primaryLock: bytes(locked[0] ?? ''),
      startVersion,
      lockTtl: 600_000,
    });
  };
  await prewrite(root, 'bonus', 'bonus2');
  await prewrite(alice, 'shop/bait', 'shop/bait2');
  await alice.call(TinyKv.kvCommit, {
    context,
    startVersion,
    commitVersion: await root.now(),
    keys: [bytes('shop/bait')],
  });
  await root.call(TinyKv.kvBatchRollback, { context, startVersion, keys: [bytes('bonus')] });
  expect(await root.transactions.transaction((tx) => tx.get('shop/bait2'))).toBe('9');
  expect(await root.transactions.transaction((tx) => tx.get('bonus2'))).toBeUndefined();
});

test("the console's cursor stays within the prefix, and other names are refused unless they are allowed", async () => {
  const [prefix, after] = ['shop/', 'a'].map((key) => encodeURIComponent(btoa(key)));
  const { body, status } = await page('alice', `/api/data?prefix=${prefix}&after=${after}`);
  expect([status, body.includes(btoa('SECRET'))]).toEqual([200, false]);
  for (const path of ['/status', '/metrics', '/api/glance']) {
    const statusAs = async (host: string) => (await page('root', path, { host })).status;
    expect([await statusAs('other.example'), await statusAs('proxy.example')]).toEqual([403, 200]);
  }
});

test('a collection is granted apart from other collections and from the other transactional keys', async () => {
  const [orders, salaries] = ['orders', 'salaries'].map((name) => alice.transactions.collection(name));
  await root.transactions.collection('salaries').put('ada', 'SECRET');
  await flotilla('role grant shop read transactions --all');
  for (const access of ['read', 'write']) await flotilla(`role grant shop ${access} collection orders`);
  await waitUntil('the grant is known', () => orders?.put('1', 'mine').then(Boolean, () => false) ?? false);
  expect(await orders?.get('1')).toBe('mine');
  const refused = [
    salaries?.get('ada'),
    salaries?.count(),
    salaries?.increment('ada'),
    salaries?.scan().next(),
    salaries?.watch().next(),
    alice.transactions.changes([{ collection: orders! }, { collection: salaries! }]).next(),
  ];
  expect(await Promise.allSettled(refused)).toMatchObject(refused.map(() => ({ reason: { code: 'rejected' } })));
  for await (const { key } of (await alice.transactions.snapshot()).scan()) expect(key).not.toContain('salaries');
});

test('a watch of a collection ends when its permission is withdrawn, and the other watches of its client go on', async () => {
  await flotilla('role grant shop read collection prices');
  const [orders, prices] = [alice.transactions.collection('orders'), alice.transactions.collection('prices')];
  await waitUntil('the grant is known', () =>
    prices.count().then(
      () => true,
      () => false,
    ),
  );
  const [kept, withdrawn] = [orders.watch(), prices.watch()];
  const both = [{ collection: orders }, { collection: prices }];
  const feed = alice.transactions.changes(both, { progressMs: 86_400_000 });
  const [{ value: first }] = await Promise.all([feed.next(), kept.next(), withdrawn.next()]);
  const feedEnded = expect(feed.next()).rejects.toMatchObject({ code: 'rejected' });
  const ended = expect(withdrawn.next()).rejects.toMatchObject({ code: 'rejected' });
  await flotilla('role revoke shop read collection prices');
  await Promise.all([ended, feedEnded]);
  const resumed = alice.transactions.changes(both, { after: first.cursor });
  await expect(resumed.next()).rejects.toMatchObject({ code: 'rejected' });
  await orders.put('2', 'hers');
  expect((await kept.next()).value).toMatchObject({ key: '2' });
  await kept.return?.();
});

test("a user's watch ends when the user is removed", async () => {
  const { WatchCreateRequest } = etcdserverpb;
  const pieces = (
    await alice.subscribe(WatchCreateRequest.encode(WatchCreateRequest.create({ key: bytes('shop/quiet') })))
  )[Symbol.asyncIterator]();
  await pieces.next();
  const ended = expect(pieces.next()).rejects.toMatchObject({ code: denied });
  await root.call(etcdserverpb.Auth.userDelete, { name: 'alice' });
  await ended;
});
