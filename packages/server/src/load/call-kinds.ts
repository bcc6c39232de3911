// What each call tells the ledger: its name, and the keys and bytes in it. The requests are decoded, but their fields have not been checked.
import { etcdserverpb, flotillapb, type kvrpcpb, type raft_cmdpb, tinykvpb } from '@flotilla/protocol';
import { keyOfEtcdRequest, keyOfMachineCall } from './etcd-keys.ts';
import type { Area } from './key-space.ts';

/** Hears of the places that a call has touched. */
export interface Touches {
  /** One key, with the bytes of keys and values that came and went for it. */
  key(key: Uint8Array, bytesIn: number, bytesOut: number): void;
  /** A range that begins at `key`, or a key that an earlier call of the same transaction has counted. */
  place(key: Uint8Array, bytesOut: number): void;
  /** As `place`, for a query that has examined rows, some of them in the column cache. */
  query(key: Uint8Array, bytesOut: number, examinedRows: number, cachedRows: number): void;
  /** What follows is a further call. The reads that a program makes together share a request. */
  nextCall(): void;
}

/** One kind of call. */
export interface CallKind {
  /** What the list of slow calls says. */
  readonly name: string;
  readonly area: Area;
  /** A `wait` is no work, and appears only among the slow calls. */
  readonly work: 'read' | 'write' | 'wait' | ((request: never) => 'read' | 'write');
  /** Whether the call reads one key. That takes so little time that a flood of such calls is booked by a sample. */
  readonly isGet: boolean;
  /** `answer` is missing after a failure or a refusal. */
  readonly tell: (touches: Touches, request: never, answer: never) => void;
}

type Tell<Request, Response> = (touches: Touches, request: Request, answer: Response | undefined) => void;

interface Pair {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

interface Method<Request, Response> {
  readonly path: string;
  requestDeserialize(bytes: Buffer): Request;
  responseDeserialize(bytes: Buffer): Response;
}

const noKey = new Uint8Array(0);

function kindsIn(area: Area) {
  return <Request, Response>(
    { path }: Method<Request, Response>,
    name: string,
    work: 'read' | 'write' | 'wait' | ((request: Request) => 'read' | 'write'),
    tell: Tell<Request, Response>,
  ): readonly [string, CallKind] => [path, { name, area, work, isGet: name === 'get', tell }];
}

function bytesOf(pairs: readonly Pair[] | undefined): number {
  let bytes = 0;
  if (pairs !== undefined) for (const { key, value } of pairs) bytes += key.length + value.length;
  return bytes;
}

const get: Tell<kvrpcpb.GetRequest, kvrpcpb.GetResponse> = (touches, { key }, answer) =>
  touches.key(key, key.length, answer === undefined ? 0 : answer.value.length + bytesOf(answer.followed?.pairs));

const scan: Tell<kvrpcpb.ScanRequest, kvrpcpb.ScanResponse> = (touches, { startKey }, answer) =>
  touches.place(startKey, bytesOf(answer?.pairs) + bytesOf(answer?.followed?.pairs));

const batchRead: Tell<kvrpcpb.BatchReadRequest, kvrpcpb.BatchReadResponse> = (touches, request, answer) => {
  for (let region = 0; region <= request.further.length; region += 1) {
    const { gets, scans } = region === 0 ? request : (request.further[region - 1] as kvrpcpb.RegionReads);
    const answers = answer?.regions[region];
    for (let at = 0; at < gets.length; at += 1) {
      touches.nextCall();
      get(touches, gets[at] as kvrpcpb.GetRequest, answers?.gets[at]);
    }
    for (let at = 0; at < scans.length; at += 1) {
      touches.nextCall();
      scan(touches, scans[at] as kvrpcpb.ScanRequest, answers?.scans[at]);
    }
  }
};

function writes(touches: Touches, pairs: readonly Pair[]): void {
  for (const { key, value } of pairs) touches.key(key, key.length + value.length, 0);
}

function places(touches: Touches, { keys = [] }: { readonly keys?: readonly Uint8Array[] | undefined }): void {
  for (const key of keys) touches.place(key, 0);
}

const range = (touches: Touches, { startKey }: { readonly startKey: Uint8Array }): void => touches.place(startKey, 0);
const nothing = (): void => {};

const { TinyKv } = tinykvpb;
const { Commits, Machines, RawBatch, Transactions } = flotillapb;
const { KV, Lease } = etcdserverpb;
const [raw, txn, upkeep] = [kindsIn('raw'), kindsIn('transactional'), kindsIn('upkeep')];

/** The requests and answers of etcd's protocol pass admission as bytes. A large answer comes in pieces, or tells its length. */
function etcd({ path }: { readonly path: string }, name: string, work: 'read' | 'write'): readonly [string, CallKind] {
  const tell: Tell<Uint8Array, { readonly length: number }> = (touches, request, answer) => {
    const key = name === 'lease' ? undefined : keyOfEtcdRequest(request, name === 'txn');
    const bytesOut = Array.isArray(answer) ? answer.reduce((sum, { length }) => sum + length, 0) : answer?.length;
    touches.key(key ?? noKey, request.length, bytesOut ?? 0);
  };
  return [path, { name, area: 'etcd', work, isGet: false, tell }];
}

/** The kind of each call that the admission controller counts, and of the waits for other transactions, by path. */
export const callKinds: ReadonlyMap<string, CallKind> = new Map([
  raw(TinyKv.rawGet, 'get', 'read', (touches, { key }, answer) =>
    touches.key(key, key.length, answer?.value.length ?? 0),
  ),
  raw(TinyKv.rawScan, 'scan', 'read', (touches, { startKey }, answer) => touches.place(startKey, bytesOf(answer?.kvs))),
  raw(TinyKv.rawPut, 'put', 'write', (touches, { key, value }) => touches.key(key, key.length + value.length, 0)),
  raw(TinyKv.rawDelete, 'delete', 'write', (touches, { key }) => touches.key(key, key.length, 0)),
  raw(RawBatch.rawBatchWrite, 'batch of writes', 'write', (touches, request) => writes(touches, request.writes)),

  txn(TinyKv.kvGet, 'get', 'read', get),
  txn(TinyKv.kvScan, 'scan', 'read', scan),
  txn(Transactions.kvBatchRead, 'batch of reads', 'read', batchRead),
  txn(Transactions.kvReadNearby, 'nearby read', 'read', (touches, request, answer) => {
    if (request.get !== undefined) get(touches, request.get, answer?.get);
    else if (request.scan !== undefined) scan(touches, request.scan, answer?.scan);
    else if (request.count !== undefined) range(touches, request.count);
  }),
  txn(Transactions.kvReadChanges, 'watch', 'read', (touches, { startKey }, answer) =>
    touches.place(startKey, bytesOf(answer?.changes)),
  ),
  txn(Transactions.kvPass, 'query', 'read', (touches, { keys, startKey }, answer) => {
    const bytesOut = answer === undefined ? 0 : answer.packedPairs.length + answer.totals.length;
    touches.query(keys[0] ?? startKey, bytesOut, answer?.examined ?? 0, answer?.cached ?? 0);
  }),
  txn(Transactions.kvVisitEntries, 'count or clear', ({ deletes }) => (deletes ? 'write' : 'read'), range),
  txn(Transactions.kvClearEntries, 'clear', 'write', range),
  txn(Transactions.kvFillRows, 'build of an index', 'write', places),
  txn(Transactions.kvWriteEntry, 'write', 'write', (touches, { key, value }) =>
    touches.key(key, key.length + value.length, 0),
  ),
  txn(TinyKv.kvPrewrite, 'commit', 'write', (touches, { mutations }) => writes(touches, mutations)),
  txn(TinyKv.kvCommit, 'end of a commit', 'write', places),
  txn(TinyKv.kvBatchRollback, 'rollback', 'write', places),
  txn(Transactions.kvPessimisticRollback, 'rollback', 'write', places),
  txn(TinyKv.kvResolveLock, 'resolving of locks', 'write', places),
  txn(Transactions.kvCheckSecondaryLocks, 'check of a lock', 'read', places),
  txn(TinyKv.kvCheckTxnStatus, 'check of a lock', 'read', (touches, { primaryKey }) => touches.place(primaryKey, 0)),
  txn(Transactions.kvPessimisticLock, 'lock', 'write', (touches, { keys }, answer) => {
    for (const [at, key] of keys.entries()) touches.key(key, key.length, answer?.values[at]?.value.length ?? 0);
  }),
  txn(Transactions.kvValidateReads, 'check of reads', 'read', (touches, request) => {
    places(touches, request);
    for (const read of request.ranges) range(touches, read);
  }),
  txn(Transactions.kvAwaitUnlock, 'wait for a lock', 'wait', (touches, { key }) => touches.key(key, 0, 0)),
  txn(Transactions.kvClaimKeys, 'wait for a claim', 'wait', (touches, { readKeys, writtenKeys }) =>
    touches.key(writtenKeys[0] ?? readKeys[0] ?? noKey, 0, 0),
  ),

  upkeep(Transactions.kvFenceEntries, 'change of indexes', 'write', nothing),
  upkeep(Transactions.kvRemoveRows, 'removal of an index', 'write', nothing),
  upkeep(Transactions.kvScanLocks, 'search for old locks', 'read', nothing),
  upkeep(Transactions.kvEstimateSizes, 'estimate of sizes', 'read', nothing),
  upkeep(Transactions.kvGc, 'collection of old versions', 'write', nothing),
  upkeep(Commits.readCommits, 'read for the archive', 'read', (touches, _request, answer) =>
    touches.place(noKey, answer?.commits.length ?? 0),
  ),
  upkeep(Commits.readRawChanges, 'read for the archive', 'read', nothing),

  kindsIn('coordination')(
    Machines.call,
    'call',
    ({ isRead }) => (isRead ? 'read' : 'write'),
    (touches, { isRead, payload }, answer) =>
      touches.key(keyOfMachineCall(payload, isRead) ?? noKey, payload.length, answer?.payload.length ?? 0),
  ),
  etcd(KV.range, 'range', 'read'),
  etcd(KV.put, 'put', 'write'),
  etcd(KV.deleteRange, 'delete', 'write'),
  etcd(KV.txn, 'txn', 'write'),
  etcd(Lease.leaseGrant, 'lease', 'write'),
  etcd(Lease.leaseRevoke, 'lease', 'write'),
]);

const command: Tell<raft_cmdpb.RaftCmdRequest, raft_cmdpb.RaftCmdResponse> = (touches, { requests }, answer) => {
  const first = requests[0];
  const key = (first?.get ?? first?.put ?? first?.delete)?.key ?? noKey;
  touches.key(key, key.length + (first?.put?.value.length ?? 0), answer?.responses[0]?.get?.value?.length ?? 0);
};

const commands = {
  get: { name: 'get', area: 'raw', work: 'read', isGet: true, tell: command },
  put: { name: 'put', area: 'raw', work: 'write', isGet: false, tell: command },
  delete: { name: 'delete', area: 'raw', work: 'write', isGet: false, tell: command },
} as const;

/** The kind of a command on one raw key, which a program in the store's process sends. */
export function kindOfCommand({ requests }: raft_cmdpb.RaftCmdRequest): CallKind {
  if (requests[0]?.get !== undefined) return commands.get;
  return requests[0]?.put === undefined ? commands.delete : commands.put;
}
