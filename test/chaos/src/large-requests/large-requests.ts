import { etcdserverpb } from 'flotilla/protocol';
import type { MeasuredNode } from './measured-node.ts';

const { Compare, DeleteRangeRequest, KV, Lease, PutRequest, RangeRequest, RequestOp, TxnRequest, WatchCreateRequest } =
  etcdserverpb;

const all = { key: Buffer.from('key/'), rangeEnd: Buffer.from('key0') };
const lease = 1n;
const value = Buffer.alloc(100, 'v');
const smallPut = PutRequest.create({ key: Buffer.from('other') });
const putsPerTransaction = 128;

/** A request about all keys. */
export interface LargeRequest {
  readonly name: string;
  /** Whether the keys have to be written again afterwards. */
  readonly deletes: boolean;
  /** Writes the keys. */
  fill(node: MeasuredNode, keys: number): Promise<void>;
  /** What comes before the request, and is not measured. */
  prepare?(node: MeasuredNode): Promise<unknown>;
  send(node: MeasuredNode): Promise<unknown>;
}

const etcdRequests: readonly Omit<LargeRequest, 'fill'>[] = [
  { name: 'a list', deletes: false, send: (node) => node.call(KV.range, RangeRequest.create(all)) },
  {
    name: "a list of a lease's keys",
    deletes: false,
    send: (node) => node.call(Lease.leaseTimeToLive, { ID: lease, keys: true }),
  },
  {
    name: 'a transaction that lists, as JSON',
    deletes: false,
    send: (node) =>
      node.post('/v3/kv/txn', { success: [{ request_range: { key: btoa('key/'), range_end: btoa('key0') } }] }),
  },
  { name: 'a transaction that compares, lists and writes', deletes: false, send: transact },
  {
    name: 'a watched delete with previous values',
    deletes: true,
    send: (node) =>
      node.watching(WatchCreateRequest.create({ ...all, prevKv: true }), () =>
        node.call(KV.deleteRange, DeleteRangeRequest.create({ ...all, prevKv: true })),
      ),
  },
  { name: "a lease's revocation", deletes: true, send: revoke },
  { name: 'a compaction', deletes: true, prepare: revoke, send: compact },
];

const ownRequests: typeof etcdRequests = [
  { name: 'a scan of raw keys', deletes: false, send: ({ db }) => readAll(db.scan()) },
  { name: 'a scan of a collection', deletes: false, send: (node) => readAll(itemsOf(node).scan()) },
  { name: 'a count of a collection', deletes: false, send: (node) => itemsOf(node).count() },
  { name: 'a clearing of a collection', deletes: true, send: (node) => itemsOf(node).clear() },
];

/** The requests that a run measures, in their order. */
export const largeRequests: readonly LargeRequest[] = [
  ...etcdRequests.map((request) => ({ ...request, fill: fillEtcdKeys })),
  ...ownRequests.map((request) => ({ ...request, fill: fillOwnKeys })),
];

function itemsOf({ db }: MeasuredNode) {
  return db.collection('items', { values: 'bytes' });
}

async function readAll(items: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of items);
}

async function fillOwnKeys(node: MeasuredNode, keys: number): Promise<void> {
  for (let first = 0; first < keys; first += 500) {
    const names = Array.from({ length: Math.min(500, keys - first) }, (_, at) => `key/${first + at}`);
    const batch = itemsOf(node).batch(names.map((key) => ({ type: 'put', key, value })));
    await Promise.all([batch, ...names.map((key) => node.db.put(key, value))]);
  }
}

/** All keys get one lease. */
async function fillEtcdKeys(node: MeasuredNode, keys: number): Promise<void> {
  const { TTL } = Lease.leaseTimeToLive.response.decode(
    await node.call(Lease.leaseTimeToLive, { ID: lease, keys: false }),
  );
  if (TTL < 0n) await node.call(Lease.leaseGrant, { ID: lease, TTL: 86_400n });
  let next = 0;
  const nextPut = () =>
    RequestOp.create({ requestPut: PutRequest.create({ key: Buffer.from(`key/${next++}`), value, lease }) });
  const write = async (): Promise<void> => {
    while (next < keys) {
      const success = Array.from({ length: Math.min(putsPerTransaction, keys - next) }, nextPut);
      await node.call(KV.txn, TxnRequest.create({ success }));
    }
  };
  await Promise.all(Array.from({ length: 8 }, write));
}

function transact(node: MeasuredNode): Promise<unknown> {
  const compare = [Compare.create({ ...all, target: etcdserverpb.CompareCompareTarget.VALUE, value })];
  const success = [
    RequestOp.create({ requestRange: RangeRequest.create(all) }),
    RequestOp.create({ requestPut: smallPut }),
  ];
  return node.call(KV.txn, TxnRequest.create({ compare, success }));
}

function revoke(node: MeasuredNode): Promise<unknown> {
  return node.call(Lease.leaseRevoke, { ID: lease });
}

async function compact(node: MeasuredNode): Promise<void> {
  const { header } = KV.put.response.decode(await node.call(KV.put, smallPut));
  await node.call(KV.compact, { revision: header?.revision ?? 0n, physical: false });
  // This waits until the records are purged.
  await node.call(etcdserverpb.Maintenance.defragment, {});
}
