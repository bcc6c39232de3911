// What each of a store's calls asks of it. The requests are decoded, but their fields have not been checked yet.
import {
  busyReason,
  errorpb,
  flotillapb,
  type kvrpcpb,
  type MethodDefinition,
  type raft_cmdpb,
  tinykvpb,
} from '@flotilla/protocol';
import type { Demand, Rank, Refusal } from './ticket.ts';

/** So many keys, or bytes, cost about as much as a request on one small key. */
const keysPerWeight = 4;
const bytesPerWeight = 8 * 1024;
/** No request weighs more, so that two of the heaviest can overlap at the least limit. */
const heaviest = 64;
/** A scan of more rows is bulk work. A row of a shorter one costs a quarter of a key that is asked for by name. */
const shortScanRows = 128;
/** The first bytes of the coordination machine's calls that renew a lease, and that end one. */
const leaseKeepAliveTag = (4 << 3) | 2;
const leaseRevokeTag = (6 << 3) | 2;

/** A request for a region. */
export interface Placed {
  readonly context: kvrpcpb.Context | undefined;
}

/** The demand of a request on so many keys and bytes. */
export function demandFor(rank: Rank, regionId: number, keys = 0, bytes = 0): Demand {
  const weight = rank === 'bulk' ? 1 : 1 + Math.floor(keys / keysPerWeight + bytes / bytesPerWeight);
  return { rank, regionId, weight: Math.min(weight, heaviest), bytes };
}

function demand(rank: Rank, { context }: Placed, keys = 0, bytes = 0): Demand {
  return demandFor(rank, context?.regionId ?? 0, keys, bytes);
}

function bytesOf(pairs: readonly { readonly key: Uint8Array; readonly value: Uint8Array }[]): number {
  let bytes = 0;
  for (const { key, value } of pairs) bytes += key.length + value.length;
  return bytes;
}

function ofScan(request: Placed, rows: number): Demand {
  return demand(rows > shortScanRows ? 'bulk' : 'read', request, rows / 4);
}

function ofPrewrite(request: kvrpcpb.PrewriteRequest): Demand {
  const { mutations, reads } = request;
  const checked = reads === undefined ? 0 : reads.keys.length + keysPerWeight * reads.ranges.length;
  return demand('write', request, mutations.length + checked, bytesOf(mutations));
}

function ofBatchRead(request: kvrpcpb.BatchReadRequest): Demand {
  let keys = 0;
  for (const { gets, scans } of [request, ...request.further]) {
    keys += gets.length;
    for (const { limit } of scans) {
      if (limit > shortScanRows) return demand('bulk', request);
      keys += limit / 4;
    }
  }
  return demand('read', request, keys);
}

function ofMachineCall(request: flotillapb.MachineCallRequest): Demand | undefined {
  const { isRead, payload } = request;
  if (isRead) return payload[0] === leaseKeepAliveTag ? undefined : demand('read', request, 0, payload.length);
  return demand(payload[0] === leaseRevokeTag ? 'finishing' : 'write', request, 0, payload.length);
}

type DemandOf = (request: never) => Demand | undefined;

function rule<Request>(
  { path }: MethodDefinition<Request, never> | { readonly path: string; requestSerialize(request: Request): unknown },
  demandOf: (request: Request) => Demand | undefined,
): readonly [string, DemandOf] {
  return [path, demandOf];
}

const { TinyKv } = tinykvpb;
const { Commits, Holders, Machines, Purges, RawBatch, Transactions } = flotillapb;
const read = (request: Placed): Demand => demand('read', request);
const write = (request: Placed): Demand => demand('write', request);
const writeOf = (request: (Placed & kvrpcpb.WriteEntryRequest) | kvrpcpb.RawPutRequest): Demand =>
  demand('write', request, 0, request.key.length + request.value.length);
const bulk = (request: Placed): Demand => demand('bulk', request);
const finishing = (request: Placed & { readonly keys?: readonly unknown[] | undefined }): Demand =>
  demand('finishing', request, request.keys?.length);
const uncounted = (): undefined => undefined;

/** The demand of each call by its path. A call without a demand keeps something alive, asks the store to wait, or is an operator's. */
export const demands: ReadonlyMap<string, DemandOf> = new Map([
  rule(TinyKv.rawGet, read),
  rule(TinyKv.kvGet, read),
  rule(Transactions.kvBatchRead, ofBatchRead),
  rule(Transactions.kvReadChanges, (request) => demand('read', request, shortScanRows / 4)),
  rule(TinyKv.rawScan, (request) => ofScan(request, request.limit)),
  rule(TinyKv.kvScan, (request) => ofScan(request, request.limit)),
  rule(Transactions.kvReadNearby, (request) =>
    request.count ? bulk(request) : ofScan(request, request.scan?.limit ?? 0),
  ),
  rule(Machines.call, ofMachineCall),

  rule(TinyKv.rawPut, writeOf),
  rule(TinyKv.rawDelete, write),
  rule(RawBatch.rawBatchWrite, (request) => demand('write', request, request.writes.length, bytesOf(request.writes))),
  rule(Transactions.kvWriteEntry, writeOf),
  rule(TinyKv.kvPrewrite, ofPrewrite),
  rule(Transactions.kvPessimisticLock, (request) => demand('write', request, request.keys.length)),
  rule(Transactions.kvFenceEntries, write),

  rule(TinyKv.kvCommit, finishing),
  rule(TinyKv.kvBatchRollback, finishing),
  rule(TinyKv.kvResolveLock, finishing),
  rule(TinyKv.kvCheckTxnStatus, finishing),
  rule(Transactions.kvCheckSecondaryLocks, finishing),
  rule(Transactions.kvPessimisticRollback, finishing),
  rule(Transactions.kvValidateReads, finishing),

  rule(Transactions.kvPass, bulk),
  rule(Transactions.kvVisitEntries, bulk),
  rule(Transactions.kvClearEntries, bulk),
  rule(Transactions.kvFillRows, bulk),
  rule(Transactions.kvRemoveRows, bulk),
  rule(Transactions.kvEstimateSizes, bulk),
  rule(Transactions.kvScanLocks, bulk),
  rule(Transactions.kvGc, bulk),
  rule(Commits.readCommits, bulk),
  rule(Commits.readRawChanges, bulk),

  ...[
    ...[Transactions.kvTxnHeartBeat, Transactions.kvWatermark, Transactions.kvReadClock, Transactions.kvSteerFeed],
    ...[Transactions.kvAwaitChange, Transactions.kvAwaitUnlock, Transactions.kvClaimKeys, Transactions.kvTxnWait],
    ...[Commits.surveyCommits, ...Object.values(Purges), ...Object.values(Holders)],
  ].map(({ path }) => [path, uncounted] as const),
]);

/** The demand of a request of the method at `path`. */
export function demandOf(path: string, request: unknown): Demand | undefined {
  return demands.get(path)?.(request as never);
}

/** The demand of a command on one raw key. */
export function demandOfCommand({ header, requests }: raft_cmdpb.RaftCmdRequest): Demand {
  const regionId = header?.regionId ?? 0;
  const [first] = requests;
  if (first?.get !== undefined) return demandFor('read', regionId);
  return demandFor('write', regionId, 0, first?.put === undefined ? 0 : first.put.key.length + first.put.value.length);
}

/** How long a request may wait. The other half of its caller's time is left for the work, so that no write ends with an unknown outcome. */
export function patienceOf({ context }: Placed): number {
  const callerMs = context?.maxExecutionDurationMs || Number.POSITIVE_INFINITY;
  return Math.min(callerMs / 2, context?.maxWaitMs ?? Number.POSITIVE_INFINITY);
}

/** A refusal as regions tell it. Clients of every release take it for one that had no effect. */
export function regionErrorOf({ retryAfterMs }: Refusal): errorpb.Error {
  const reason = busyReason.overloaded;
  return errorpb.Error.create({
    message: `the store is busy: ${reason}`,
    serverIsBusy: errorpb.ServerIsBusy.create({ reason, retryAfterMs }),
  });
}
