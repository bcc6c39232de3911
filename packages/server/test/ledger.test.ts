import { coordinationpb, etcdserverpb, flotillapb, kvrpcpb, type MethodDefinition, tinykvpb } from '@flotilla/protocol';
import { collectionPrefix, indexRowsPrefix, prefixEnd, snapshotHoldPrefix } from '@flotilla/region';
import { type ClientInfo, SimulatedWorld, silentLogger, unknownClient } from '@flotilla/runtime';
import { AccessList, Audit, type Grant, Rights } from '@flotilla/security';
import { Registry } from 'prom-client';
import { expect, test } from 'vitest';
import { Caller } from '../src/access/caller.ts';
import { HoldQuota } from '../src/access/hold-quota.ts';
import { AdmissionController } from '../src/admission/admission-controller.ts';
import { demandFor, demandOf } from '../src/admission/demands.ts';
import { type CallKind, callKinds } from '../src/load/call-kinds.ts';
import { keyOfEtcdRequest, keyOfMachineCall } from '../src/load/etcd-keys.ts';
import { exactGets, Ledger, refusal } from '../src/load/ledger.ts';
import { storeLoad } from '../src/load/load-call.ts';
import { mostRows } from '../src/load/load-report.ts';
import { mostTotals } from '../src/load/load-totals.ts';
import { registerLoadMetrics } from '../src/metrics/load-metrics.ts';
import { readableMetrics } from '../src/metrics/readable-metrics.ts';

const { TinyKv } = tinykvpb;
const { Admin, Transactions } = flotillapb;
const kindOf = ({ path }: { readonly path: string }) => callKinds.get(path) as CallKind;
const entry = (collection: string, key: string) => Buffer.concat([collectionPrefix(collection), Buffer.from(key)]);
const named = (name: string): ClientInfo => ({ ...unknownClient, name });
const billing = named('billing');

function open() {
  const time = { nowMs: 0 };
  const ledger = new Ledger({ monotonicMs: () => time.nowMs, wallMs: () => time.nowMs });
  const put = (collection: string, key = 'k', client = billing, tookMs = 1): void => {
    const request = { key: entry(collection, key), value: Buffer.alloc(10) };
    ledger.book(client, kindOf(Transactions.kvWriteEntry), request, {}, time.nowMs - tookMs);
  };
  const tallies = (seconds = 10) =>
    Object.fromEntries(
      ledger.report(seconds).spaces.map(({ space, tally }) => [space?.collection || space?.kind, tally]),
    );
  return { ledger, put, tallies, time };
}

const readsCollection = (name: string): Grant => {
  const start = collectionPrefix(name);
  return { type: 'keys', area: 'collections', access: 'read', start, end: prefixEnd(start) };
};

test('every call that the admission controller counts has a kind', () => {
  const { Commits, Machines, Purges, RawBatch } = flotillapb;
  const counted = [TinyKv, Transactions, Commits, Machines, Purges, RawBatch]
    .flatMap((service) => Object.values(service) as MethodDefinition<unknown, unknown>[])
    .filter(({ path, requestDeserialize }) => demandOf(path, requestDeserialize(Buffer.alloc(0))) !== undefined)
    .map(({ path }) => path);
  expect(counted.length).toBeGreaterThan(20);
  expect(counted.filter((path) => !callKinds.has(path))).toEqual([]);
});

test('a query counts the rows that it has examined, and those from the column cache', () => {
  const { ledger, tallies } = open();
  const answer = { packedPairs: Buffer.alloc(0), totals: Buffer.alloc(9), examined: 500, cached: 400 };
  ledger.book(billing, kindOf(Transactions.kvPass), { keys: [], startKey: entry('orders', '') }, answer, 0);
  const tally = { reads: 1, bytesOut: 9, examinedRows: 500, cachedRows: 400 };
  expect(tallies()).toMatchObject({ orders: tally });
  expect(ledger.report(10).clients).toMatchObject([{ tally }]);
});

test('a commit counts once in each space that it writes and once for its client, and a batch counts each of its reads', () => {
  const { ledger } = open();
  const row = Buffer.concat([indexRowsPrefix('orders'), Buffer.from([0, 0, 0, 0, 0, 0, 0, 7, 1])]);
  const keys = [entry('orders', '1'), entry('order', '1'), entry('orders', '2'), row, Buffer.from('plain')];
  const mutations = keys.map((key) => ({ key, value: Buffer.alloc(100) }));
  ledger.book(billing, kindOf(TinyKv.kvPrewrite), { mutations }, {}, -5);
  const gets = ['1', '2'].map((key) => ({ key: entry('users', key) }));
  const answer = { regions: [{ gets: [{ value: Buffer.alloc(3) }, { value: Buffer.alloc(4) }] }] };
  ledger.book(billing, kindOf(Transactions.kvBatchRead), { gets, scans: [], further: [] }, answer, 0);
  const { clients, spaces } = ledger.report(10);
  const rows = spaces.map(({ space, tally }) => [
    Object.values(space ?? {}).join(),
    tally?.reads,
    tally?.writes,
    tally?.bytesOut,
  ]);
  expect(rows.sort()).toEqual([
    ['collection,order,', 0, 1, 0],
    ['collection,orders,', 0, 1, 0],
    ['collection,users,', 2, 0, 7],
    ['index,orders,7', 0, 1, 0],
    ['transactional,,', 0, 1, 0],
  ]);
  expect(spaces.find(({ space }) => space?.kind === 'transactional')?.tally).toMatchObject({ bytesIn: 105, timeMs: 5 });
  expect(clients).toMatchObject([{ client: billing, tally: { reads: 2, writes: 1, timeMs: 5, bytesOut: 7 } }]);
});

test("the records that hold snapshots are upkeep, and no user's keys", () => {
  const { ledger } = open();
  const hold = { key: Buffer.from(`${snapshotHoldPrefix}client`), value: Buffer.alloc(16) };
  for (let at = 0; at < 3; at += 1) ledger.book(billing, kindOf(TinyKv.rawPut), hold, {}, 0);
  expect(ledger.report(1)).toMatchObject({ spaces: [{ space: { kind: 'upkeep' } }], keys: [] });
});

test('a report covers the seconds that are asked for, and slow calls outlast them', () => {
  const { ledger, put, tallies, time } = open();
  put('early', 'stuck', billing, 250);
  time.nowMs = 8_500;
  put('late');
  expect(Object.keys(tallies(10)).sort()).toEqual(['early', 'late']);
  expect(Object.keys(tallies(7))).toEqual(['late']);
  expect([10, 7].map((seconds) => ledger.report(seconds).spanMs)).toEqual([8_500, 7_500]);
  time.nowMs = 3_600_000;
  expect(ledger.report(1_000)).toMatchObject({ spanMs: 30_000, spaces: [], clients: [], keys: [] });
  expect(ledger.report(1).slowCalls).toMatchObject([
    { call: 'write', timeMs: 250, key: { key: entry('early', 'stuck') } },
  ]);
});

test('a flood is named among thousands of collections and clients, no call is lost, and the answer stays small', () => {
  const { ledger, put, tallies, time } = open();
  for (; time.nowMs < 5_000; time.nowMs += 1_000) {
    for (let at = 0; at < 3_000; at += 1) {
      put(`c${time.nowMs + at}`, 'k', named(`p${at}`), 100 + at);
      if (time.nowMs > 0) put('clicks', String(at));
    }
  }
  const { clients, slowCalls, spaces } = ledger.report(10);
  expect(tallies()['clicks']?.writes).toBe(12_000);
  expect(clients.find(({ client }) => client?.name === 'billing')?.uses).toMatchObject([
    { space: { collection: 'clicks' } },
  ]);
  for (const rows of [spaces, clients]) {
    expect(rows).toHaveLength(mostRows + 1);
    expect(rows.reduce((sum, { tally }) => sum + (tally?.writes ?? 0), 0)).toBe(27_000);
  }
  expect(slowCalls.map(({ timeMs }) => timeMs)).toEqual(Array(5).fill([3_099, 3_098, 3_097, 3_096]).flat());
});

test('keys with a small share are found among keys that are all different, with about their counts', () => {
  const { ledger, put, time } = open();
  for (let at = 0; at < 200_000; at += 1) {
    time.nowMs = at / 50;
    put('clicks', at % 20 === 0 ? 'hot' : at % 100 === 1 ? 'warm' : String(at));
  }
  const { keys } = ledger.report(10);
  expect(keys.map(({ key }) => key?.key)).toEqual([entry('clicks', 'hot'), entry('clicks', 'warm')]);
  expect((keys[0]?.writes ?? 0) / 10_000).toBeCloseTo(1, 0.5);
  expect((keys[1]?.writes ?? 0) / 2_000).toBeCloseTo(1, 0.2);
});

test('a flood of gets is booked by a sample, which a rhythm of calls does not mislead', () => {
  const { ledger, tallies, time } = open();
  const kind = kindOf(TinyKv.kvGet);
  const requests = ['rare', 'often'].map((name) => ({ key: entry(name, 'k') }));
  let booked = 0;
  for (let at = 0; at < 200_000; at += 1) {
    const calls = ledger.draw(kind);
    booked += Math.sign(calls);
    if (calls > 0) ledger.book(billing, kind, requests[Math.sign(at % 16)], undefined, 0, 0, calls);
  }
  const { often, rare } = tallies();
  expect(booked).toBeLessThan(exactGets + 200_000 / 15);
  expect(Math.abs((often?.reads ?? 0) + (rare?.reads ?? 0) - 200_000)).toBeLessThan(32);
  expect(Math.abs((rare?.reads ?? 0) / 12_500 - 1)).toBeLessThan(0.15);
  time.nowMs = 1_000;
  ledger.report(1);
  expect([ledger.draw(kind), ledger.draw(kind)]).toEqual([1, 1]);
});

test('metrics name a bounded number of collections, among them one that becomes busy late, and no counter falls', () => {
  const { ledger, put, time } = open();
  let before = new Map<string, number>();
  for (; time.nowMs < 20_000; time.nowMs += 500) {
    for (let at = 0; at < 300; at += 1) put(`queue:${(at * 7 + time.nowMs) % 400}`);
    for (let at = 0; time.nowMs >= 15_000 && at < 100; at += 1) put('clicks');
    const now = new Map(ledger.totals().map(({ collection, kind, tally }) => [collection || kind, tally.writes]));
    expect(now.size).toBeLessThanOrEqual(mostTotals + 1);
    for (const [name, writes] of now) expect(writes).toBeGreaterThanOrEqual(before.get(name) ?? 0);
    before = now;
  }
  expect(before.get('clicks')).toBe(1_000);
  expect(before.get('other')).toBeGreaterThan(5_000);
});

test('a user gets neither the names nor the keys of what the user may not read, in a report or in metrics', async () => {
  const { ledger, put } = open();
  const odd = 'a"b\\n\nc';
  for (const name of [odd, odd, 'salaries', 'salaries']) put(name, `key of ${name}`, billing, 200);
  for (const key of ['rpublic/a', 'rpublic/a', 'rsecret', 'rsecret']) {
    ledger.book(billing, kindOf(TinyKv.rawGet), { key: Buffer.from(key) }, undefined, 0);
  }
  const raw: Grant = {
    type: 'keys',
    area: 'raw',
    access: 'read',
    start: Buffer.from('public/'),
    end: Buffer.from('public0'),
  };
  const grants: Grant[] = [{ type: 'monitor' }, readsCollection(odd), raw];
  const access = new AccessList();
  access.replace(
    new Map([
      ['ada', grants],
      ['bob', [raw]],
    ]),
  );
  const ask = (name: string) => {
    const caller = new Caller(() => ({ type: 'user', name }), access, new Audit(silentLogger), new HoldQuota(() => 0));
    return storeLoad(ledger, caller.admit(Admin.storeLoad.path, { seconds: 10 }));
  };
  const seen = ask('ada');
  expect(Buffer.from(flotillapb.StoreLoadResponse.encode(seen)).toString()).not.toMatch(/salaries|secret/);
  expect(seen.spaces.at(-1)).toMatchObject({ space: { kind: 'hidden' }, tally: { writes: 2 } });
  expect([seen.keys.length, seen.slowCalls.length]).toEqual([2, 2]);
  expect(ask('root').keys).toHaveLength(4);
  expect(() => ask('bob')).toThrow('may not monitor');

  const registry = new Registry();
  registerLoadMetrics(registry, ledger);
  const rights = new Rights(grants);
  const text = readableMetrics(await registry.metrics(), (demand) => rights.allow(demand));
  expect(await registry.metrics()).toContain('salaries');
  expect(text).not.toContain('salaries');
  expect(text).toContain('flotilla_load_writes_total{kind="collection",collection="a\\"b\\\\n\\nc"} 2');
  expect(text).toContain('flotilla_load_reads_total{kind="raw",collection=""} 4');
});

test('the admission controller books refusals, and the wait of a call that begins late', async () => {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('store');
  const admission = new AdmissionController(runtime);
  const tenant = admission.tenantOf({}, () => billing);
  const request = { key: entry('clicks', 'k'), value: Buffer.alloc(0) };
  const calls = Array.from({ length: 5_000 }, () =>
    tenant.run(demandFor('write', 1), {
      ...{ kind: kindOf(Transactions.kvWriteEntry), request, patienceMs: 200 },
      run: () => runtime.timers.sleep(150).then(() => ({})),
      refused: () => refusal,
    }),
  );
  admission.noteRefusedByClient(7, billing);
  await world.advance(2_000);
  const refused = (await Promise.all(calls)).filter((answer) => answer === refusal).length;
  const { clients, slowCalls, spaces } = admission.ledger.report(10);
  expect(refused).toBeGreaterThan(0);
  expect(spaces).toMatchObject([{ tally: { refused, writes: 5_000 - refused } }]);
  expect(clients).toMatchObject([{ tally: { refused: refused + 7 } }]);
  expect(slowCalls[0]?.waitedMs).toBeGreaterThanOrEqual(150);
  expect(slowCalls[0]?.timeMs).toBe((slowCalls[0]?.waitedMs ?? 0) + 150);
});

test("the keys of etcd's requests are found without decoding, and cut-off requests do no harm", () => {
  const { Compare, PutRequest, RangeRequest, RequestOp, TxnRequest } = etcdserverpb;
  const { Command, Query } = coordinationpb;
  const key = Buffer.from('/registry/'.repeat(30));
  const put = PutRequest.create({ key, value: Buffer.alloc(20_000) });
  const compared = TxnRequest.create({ compare: [Compare.create({ result: 1, target: 2, key })] });
  const plain = TxnRequest.create({ success: [RequestOp.create({ requestPut: put })] });
  const found = [
    keyOfEtcdRequest(PutRequest.encode(put), false),
    ...[compared, plain].map((txn) => keyOfEtcdRequest(TxnRequest.encode(txn), true)),
    ...[{ put }, { txn: compared }].map((call) => keyOfMachineCall(Command.encode(Command.create(call)), false)),
    keyOfMachineCall(Query.encode(Query.create({ range: RangeRequest.create({ key }) })), true),
  ];
  for (const each of found) expect(Buffer.from(each ?? [])).toEqual(key);
  const bytes = TxnRequest.encode(compared);
  for (let length = 0; length < 10; length += 1) {
    expect(keyOfEtcdRequest(bytes.subarray(0, length), true)?.length ?? 0).toBe(0);
  }
});

test("a user's write counts once, however many requests it takes and however often it is tried", () => {
  const { ledger, put } = open();
  const book = (method: { readonly path: string }, request: object, answer: object = {}, client = billing) =>
    ledger.book(client, kindOf(method), request, answer, 0);
  const [key, value] = [entry('orders', 'k'), Buffer.alloc(1)];
  const row = Buffer.concat([indexRowsPrefix('orders'), value]);
  const mutations = [
    { op: kvrpcpb.Op.Put, key, value },
    { op: kvrpcpb.Op.Put, key: row, value },
    { op: kvrpcpb.Op.Lock, key: entry('orders', 'only read'), value },
  ];
  book(Transactions.kvWriteEntry, { key, value }, { regionError: {} });
  book(Transactions.kvWriteEntry, { key, value }, { needsTransaction: true });
  book(Transactions.kvPessimisticLock, { keys: [key] }, { values: [] });
  book(TinyKv.kvPrewrite, { mutations }, { errors: [{}] });
  book(TinyKv.kvPrewrite, { mutations }, { errors: [] });
  book(TinyKv.kvCommit, { keys: [key, row] });
  book(TinyKv.kvCheckTxnStatus, { primaryKey: key });
  book(TinyKv.rawPut, { key, value }, {}, named('flotilla-node'));
  book(TinyKv.rawPut, { key: Buffer.concat([Buffer.from(snapshotHoldPrefix), value]), value });
  expect(ledger.userTraffic).toMatchObject({ writes: 1, reads: 0 });
  put('orders');
  book(flotillapb.RawBatch.rawBatchWrite, { writes: mutations });
  book(TinyKv.kvGet, { key }, { value });
  book(TinyKv.kvScan, { startKey: key }, { pairs: [] });
  expect(ledger.userTraffic).toMatchObject({ writes: 5, reads: 2 });
});
