import { coordinationpb, etcdserverpb } from '@flotilla/protocol';
import { expect, test } from 'vitest';
import { MachineReplica } from './machine-replica.ts';

const {
  Compare,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
  WatchCreateRequest,
  WatchResponse,
} = etcdserverpb;

const count = 5_000;
const all = { key: Buffer.from('key/'), rangeEnd: Buffer.from('key0') };
const keyOf = (index: number): Buffer => Buffer.from(`key/${String(index).padStart(5, '0')}`);
const deleteRange = DeleteRangeRequest.create(all);
const leasedPut = RequestOp.create({ requestPut: PutRequest.create({ key: Buffer.from('other'), lease: 1n }) });

async function filled(): Promise<MachineReplica> {
  const replica = new MachineReplica({ recentBytes: 0 });
  await replica.machine.load();
  replica.apply({ leaseGrant: { ID: 1n, TTL: 2n } });
  for (let index = 0; index < count; index += 1)
    replica.apply({ put: PutRequest.create({ key: keyOf(index), lease: 1n }) });
  await replica.write();
  return replica;
}

/** What readers of several kinds see. */
function viewOf(replica: MachineReplica): string {
  const {
    header,
    kvs,
    count: counted,
  } = replica.read({ range: RangeRequest.create({ ...all, limit: 1n }) }).range ?? {};
  const { txn } = replica.read({
    txn: TxnRequest.create({ compare: [Compare.create({ key: keyOf(0), version: 1n })] }),
  });
  const { leaseTimeToLive } = replica.read({ leaseTimeToLive: { ID: 1n, keys: true } });
  return [header?.revision, kvs?.[0]?.key, counted, txn?.succeeded, leaseTimeToLive?.keys.length].join();
}

test.each<[string, Partial<coordinationpb.Command>]>([
  ['a delete', { deleteRange }],
  ['a revocation', { leaseRevoke: { ID: 1n } }],
  ['an expiry', { expire: { leases: [{ id: 1n, grantIndex: 1 }] } }],
  [
    'a transaction',
    { txn: TxnRequest.create({ success: [leasedPut, RequestOp.create({ requestDeleteRange: deleteRange })] }) },
  ],
])('%s of many keys takes small steps, between which readers see all of it or nothing', async (_name, command) => {
  const replica = await filled();
  const before = viewOf(replica);
  const views = new Set<string>();
  let written = 0;
  await replica.applyInSteps(command, (records) => {
    expect(records - written).toBeLessThan(600);
    written = records;
    views.add(viewOf(replica));
  });
  expect(count - written).toBeLessThan(600);
  expect([...views.add(viewOf(replica))]).toEqual([before, expect.stringMatching(/^5002,,0,false/)]);
});

test('comparisons, ranges and previous values of a write are read in steps', async () => {
  const replica = await filled();
  const compare = [Compare.create({ ...all, target: etcdserverpb.CompareCompareTarget.VALUE })];
  const range = RequestOp.create({ requestRange: RangeRequest.create(all) });
  const inSteps = async (command: Partial<coordinationpb.Command>) => {
    let steps = 0;
    const answer = await replica.applyInSteps(command, () => steps++);
    expect(steps).toBeGreaterThan(count / 200);
    return answer;
  };
  const asked = replica.read({ txn: TxnRequest.create({ compare }), largeAnswer: coordinationpb.LargeAnswer.Refused });
  expect(asked.error?.code).toBe(coordinationpb.ErrorCode.AnswerIsLarge);
  expect((await inSteps({ txn: TxnRequest.create({ compare, success: [leasedPut] }) })).txn?.succeeded).toBe(true);
  const { txn } = await inSteps({ txn: TxnRequest.create({ success: [range, leasedPut] }) });
  expect(txn?.responses[0]?.responseRange?.kvs).toHaveLength(count);
  expect((await inSteps({ deleteRange: { ...deleteRange, prevKv: true } })).deleteRange?.prevKvs).toHaveLength(count);
});

test('a watch gets a large revision whole, between whichever steps it began or was asked for progress', async () => {
  const replica = await filled();
  const seen: number[] = [];
  const watch = async (fields: Partial<etcdserverpb.WatchCreateRequest>): Promise<void> => {
    const position = seen.push(0) - 1;
    const request = WatchCreateRequest.create({ ...fields, startRevision: 5_002n });
    const subscription = replica.machine.subscribe(WatchCreateRequest.encode(request));
    while (seen[position] === 0) seen[position] = WatchResponse.decode((await subscription.next())!).events.length;
  };
  void watch({ ...all, prevKv: true, watchId: 7n });
  await replica.applyInSteps({ deleteRange }, () => {
    void watch({ key: keyOf(seen.length) });
    replica.read({ watchProgress: { watchId: 7n } });
    return replica.world.advance(1);
  });
  await replica.write();
  expect(seen[0], 'the piece takes more than one turn').toBe(0);
  await replica.world.advance(1);
  expect(seen).toEqual([count, ...Array(seen.length - 1).fill(1)]);
});

test('leases do not age while a long call holds their renewals back', async () => {
  const replica = await filled();
  replica.machine.tick({ term: 1 });
  await replica.applyInSteps({ deleteRange }, async () => {
    await replica.world.advance(500);
    replica.machine.tick({ term: 1 });
  });
  replica.machine.tick({ term: 1 });
  expect(replica.proposed).toEqual([]);
});

test('a dump that begins between two steps has the revisions that readers have seen', async () => {
  const replica = await filled();
  replica.apply({ put: leasedPut.requestPut });
  const { DumpPiece, Subscription } = coordinationpb;
  let piece: Promise<Uint8Array | undefined> | undefined;
  await replica.applyInSteps({ deleteRange }, () => {
    piece ??= replica.machine
      .subscribe(Subscription.encode(Subscription.create({ dump: coordinationpb.DumpRequest.create() })))
      .next();
  });
  await replica.write();
  expect(DumpPiece.decode((await piece)!).changes[count]?.revision).toBe(5_002n);
});
