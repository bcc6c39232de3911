import { coordinationpb, etcdserverpb } from '@flotilla/protocol';
import { expect, test, vi } from 'vitest';
import { MachineReplica } from './machine-replica.ts';

const { Answer, ErrorCode, LargeAnswer, Query, Subscription } = coordinationpb;
const { RangeRequestSortOrder: Order, RangeRequestSortTarget: Target, RangeResponse, TxnResponse } = etcdserverpb;
const { create: operation } = etcdserverpb.RequestOp;

const keyOf = (index: number): Buffer => Buffer.from(`key/${String(index).padStart(5, '0')}`);
const rangeOf = (fields: Partial<etcdserverpb.RangeRequest> = {}) =>
  etcdserverpb.RangeRequest.create({ key: Buffer.from('key/'), rangeEnd: Buffer.from('key0'), ...fields });

function put(replica: MachineReplica, index: number, value: Uint8Array): bigint {
  return (
    replica.apply({ put: etcdserverpb.PutRequest.create({ key: keyOf(index), value }) }).put?.header?.revision ?? 0n
  );
}

/** Keys whose records are in the database alone. */
async function filled(count: number, valueBytes = 3): Promise<MachineReplica> {
  const replica = new MachineReplica({ recentBytes: 0 });
  await replica.machine.load();
  for (let index = 0; index < count; index += 1) put(replica, (index * 7_919) % count, Buffer.alloc(valueBytes, index));
  await replica.write();
  return replica;
}

/** Reads an answer in pieces. `between` runs between the steps, from the first on. */
async function readLarge(
  replica: MachineReplica,
  fields: Partial<coordinationpb.Query>,
  between = (_step: number) => {},
) {
  const query = Query.encode(Query.create({ ...fields, largeAnswer: LargeAnswer.InPieces }));
  const subscription = replica.machine.subscribe(Subscription.encode(Subscription.create({ query })));
  const { timers } = replica.world.createRuntime('others');
  let steps = 0;
  let isOver = false;
  const pieces: Uint8Array[] = [];
  const readAll = async (): Promise<void> => {
    for (let piece = await subscription.next(); piece !== undefined; piece = await subscription.next())
      pieces.push(piece);
  };
  const reading = readAll().finally(() => {
    isOver = true;
  });
  const takeTurn = (): void => {
    if (isOver) return;
    between(steps);
    steps += 1;
    timers.defer(takeTurn);
  };
  timers.defer(() => timers.defer(takeTurn));
  await replica.world.advance(1);
  await reading;
  const answer = Answer.decode(pieces.shift() as Uint8Array);
  expect(Buffer.concat(pieces).length).toBe(answer.pieces?.bytes ?? 0);
  expect(pieces).toHaveLength(answer.pieces?.count ?? 0);
  return { error: answer.error, bytes: Buffer.concat(pieces), pieces, steps };
}

test('an answer in pieces has the bytes of the answer at once, whatever is written between its steps', async () => {
  const replica = await filled(9_000);
  const requests: Partial<etcdserverpb.RangeRequest>[] = [
    {},
    { keysOnly: true },
    { limit: 2_000n },
    { limit: 5n, revision: 9_000n },
    { countOnly: true, revision: 8_900n },
    { minModRevision: 8_000n, limit: 900n },
    { sortOrder: Order.DESCEND, limit: 700n },
    { sortTarget: Target.MOD, sortOrder: Order.DESCEND, limit: 10n },
    { sortTarget: Target.VALUE, limit: 100n },
  ];
  let changed = 0;
  for (const fields of requests) {
    const range = rangeOf(fields);
    const whole = RangeResponse.encode(replica.read({ range }).range as etcdserverpb.RangeResponse);
    const { bytes, steps } = await readLarge(replica, { range }, () => {
      changed += 1;
      put(replica, 8_999 - changed, Buffer.from('changed'));
      put(replica, 9_000 + changed, Buffer.from('new'));
      replica.apply({ deleteRange: etcdserverpb.DeleteRangeRequest.create({ key: keyOf(8_500 - changed) }) });
    });
    expect(bytes.equals(whole), Object.keys(fields).join()).toBe(true);
    expect(steps).toBeGreaterThan(0);
  }
});

test('all ranges of a transaction see one revision, and no piece is much larger than a step', async () => {
  const replica = await filled(40, 100_000);
  const inner = etcdserverpb.TxnRequest.create({ success: [operation({ requestRange: rangeOf({ limit: 3n }) })] });
  const txn = etcdserverpb.TxnRequest.create({
    success: [
      operation({ requestRange: rangeOf() }),
      operation({ requestTxn: inner }),
      operation({ requestRange: rangeOf({ countOnly: true }) }),
    ],
  });
  const whole = TxnResponse.encode(replica.read({ txn }).txn as etcdserverpb.TxnResponse);
  const { bytes, pieces } = await readLarge(replica, { txn }, (step) => {
    put(replica, 1, Buffer.from('changed'));
    put(replica, 100 + step, Buffer.from('new'));
  });
  expect(bytes.equals(whole)).toBe(true);
  expect(Math.max(...pieces.map(({ length }) => length))).toBeLessThan(400_000);
});

/** Replaces a key after the first step, and purges all history but the last `kept` revisions. */
const purging = (replica: MachineReplica, kept: bigint) => (step: number) => {
  if (step > 0) return;
  replica.apply({ compact: { revision: put(replica, 39, Buffer.from('changed')) - kept, physical: false } });
  replica.apply({ purge: { limit: 100 } });
  void replica.write();
};

test('a compaction beyond its revision ends the selection of keys, and an earlier one does not', async () => {
  const replica = await filled(9_000);
  const range = rangeOf({ keysOnly: true });
  expect((await readLarge(replica, { range }, purging(replica, 1n))).error).toBeUndefined();
  expect((await readLarge(replica, { range }, purging(replica, 0n))).error?.code).toBe(ErrorCode.Compacted);
});

test('values are read when their piece is asked for, or before a purge takes them', async () => {
  const replica = await filled(40, 100_000);
  const reads = vi.spyOn(replica.engine, 'getSync');
  const query = Query.encode(Query.create({ range: rangeOf(), largeAnswer: LargeAnswer.InPieces }));
  const idle = replica.machine.subscribe(Subscription.encode(Subscription.create({ query })));
  await Promise.all([idle.next(), replica.world.advance(1)]);
  idle.close();
  expect(reads).toHaveBeenCalledTimes(0);
  const { bytes } = await readLarge(replica, { range: rangeOf() }, purging(replica, 0n));
  expect(RangeResponse.decode(bytes).kvs.map(({ value }) => value.length)).toEqual(Array(40).fill(100_000));
  expect(reads).toHaveBeenCalledTimes(40);
});

test('a query that asks for it is refused when its ranges are large together', async () => {
  const replica = await filled(4, 100_000);
  const largeAnswer = LargeAnswer.Refused;
  const range = rangeOf({ limit: 2n });
  const twice = etcdserverpb.TxnRequest.create({
    success: [range, range].map((requestRange) => operation({ requestRange })),
  });
  expect(replica.read({ range, largeAnswer }).range?.kvs).toHaveLength(2);
  expect(replica.read({ range: rangeOf({ keysOnly: true }), largeAnswer }).range?.kvs).toHaveLength(4);
  for (const query of [{ range: rangeOf() }, { txn: twice }]) {
    expect(replica.read({ ...query, largeAnswer }).error).toMatchObject({
      code: ErrorCode.AnswerIsLarge,
      revision: 5n,
    });
  }
});

test('a page of many small keys ends early, and says that there is more', async () => {
  const replica = await filled(3_000);
  const { range } = replica.read({ range: rangeOf(), maxBytes: 4 * 1024 * 1024 });
  expect(range).toMatchObject({ more: true, count: 3_000n });
  expect(range?.kvs.length).toBeLessThan(1_100);
});
