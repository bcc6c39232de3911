import { coordinationpb, type etcdserverpb } from '@flotilla/protocol';
import { keyOf } from './key-index.ts';
import { listedPerStep } from './lease-pieces.ts';
import type { Lessor } from './lessor.ts';
import { MachineError } from './machine-error.ts';
import type { MvccStore } from './mvcc-store.ts';
import { checkQueryPermission } from './permission-check.ts';
import { headerOf, ReadAllowance, readRange } from './range-read.ts';
import type { RangePage } from './range-selection.ts';
import { checkRange, checkTransaction, isReadOnly } from './request-check.ts';
import { runAtOnce, StepMeter, stepWeight } from './steps.ts';
import { planTransaction, readTransaction } from './transaction-run.ts';
import type { WatchHub } from './watch-hub.ts';

/** The state that a query is answered from. */
export interface QuerySource {
  readonly store: MvccStore;
  /** `undefined` when the replica does not lead. */
  readonly lessor: Lessor | undefined;
  readonly watches: WatchHub;
}

const { create } = coordinationpb.Answer;

/** Answers a decoded query. @throws {MachineError} when it is refused. */
export function runQuery(source: QuerySource, query: coordinationpb.Query): coordinationpb.Answer {
  const { range, txn, leaseTimeToLive, leaseKeepAlive, leaseLeases, watchProgress } = query;
  const { store } = source;
  checkQuery(store, query);
  const allowance = query.largeAnswer === coordinationpb.LargeAnswer.Refused ? new ReadAllowance() : undefined;
  if (range !== undefined) return create({ range: readRange(store, range, allowance, pageOf(query)) });
  if (txn !== undefined) {
    const planning = planTransaction({ store, revision: store.revision, meter: new StepMeter() }, txn);
    return create({ txn: readTransaction(store, allowance?.run(store, planning) ?? runAtOnce(planning), allowance) });
  }
  if (leaseKeepAlive !== undefined) return keepAlive(source, leaseKeepAlive);
  if (allowance !== undefined && listedBy(store, query) > listedPerStep)
    throw new MachineError('AnswerIsLarge', { revision: store.revision });
  if (leaseTimeToLive !== undefined) return timeToLive(source, leaseTimeToLive);
  if (leaseLeases !== undefined) return leases(source);
  if (watchProgress !== undefined) {
    const found = source.watches.requestProgress(watchProgress.watchId);
    return create({ watchProgress: { header: headerOf(store.revision), found } });
  }
  return answerServer(store, query);
}

/** @throws {MachineError} when the query is invalid, or may not be answered. */
export function checkQuery(store: MvccStore, query: coordinationpb.Query): void {
  const { range, txn } = query;
  if (store.isRestoring) throw new MachineError('Restoring');
  checkQueryPermission(store, query);
  if (range !== undefined) checkRange(range);
  else if (txn !== undefined) {
    checkTransaction(txn);
    if (!isReadOnly(txn))
      throw new MachineError('InvalidArgument', { detail: 'a transaction that writes is no query' });
  }
}

/** The length of the list in an answer about leases. */
function listedBy({ leases }: MvccStore, { leaseLeases, leaseTimeToLive }: coordinationpb.Query): number {
  if (leaseTimeToLive?.keys === true) return leases.get(leaseTimeToLive.ID)?.keys.size ?? 0;
  return leaseLeases === undefined ? 0 : leases.size;
}

/** Whoever reads in pages gets no more in one than a few steps' work. */
function pageOf({ maxBytes = 0, withoutCount = false }: coordinationpb.Query): RangePage {
  return { maxBytes: maxBytes === 0 ? Number.POSITIVE_INFINITY : Math.min(maxBytes, 8 * stepWeight), withoutCount };
}

/** Answers what servers ask beside etcd's calls. */
function answerServer(store: MvccStore, query: coordinationpb.Query): coordinationpb.Answer {
  const { account, alarm, watchStart, administration, plan } = query;
  const header = headerOf(store.revision);
  if (account !== undefined) return create({ account: { ...store.accounts.query(account), header } });
  if (alarm !== undefined) return create({ alarm: { header, alarms: store.server.alarms } });
  if (watchStart !== undefined) return create({ watchStart: { header } });
  if (administration !== undefined) {
    const isPurging = store.purgeQueue.has(store.compactRevision);
    const usage = { recordBytes: store.index.recordBytes, heapBytes: store.heapBytes };
    return create({ administration: { header, compactRevision: BigInt(store.compactRevision), isPurging, ...usage } });
  }
  if (plan !== undefined) return create({ plan: { header, members: store.server.plannedMembers } });
  throw new MachineError('Malformed');
}

function keepAlive({ store, lessor }: QuerySource, request: etcdserverpb.LeaseKeepAliveRequest): coordinationpb.Answer {
  if (lessor === undefined) throw new MachineError('NotLeader');
  const lease = store.leases.get(request.ID);
  if (lease !== undefined && !lessor.keepAlive(lease)) throw new MachineError('LeaseExpiring');
  const TTL = BigInt(lease?.ttlSeconds ?? 0);
  return create({ leaseKeepAlive: { header: headerOf(store.revision), ID: request.ID, TTL } });
}

function timeToLive(
  { store, lessor }: QuerySource,
  request: etcdserverpb.LeaseTimeToLiveRequest,
): coordinationpb.Answer {
  if (lessor === undefined) throw new MachineError('NotLeader');
  const header = headerOf(store.revision);
  const lease = store.leases.get(request.ID);
  if (lease === undefined) {
    return create({ leaseTimeToLive: { header, ID: request.ID, TTL: -1n, grantedTTL: 0n, keys: [] } });
  }
  const remainingMs = Math.floor(lessor.remainingMs(lease));
  const keys = request.keys ? store.keysOfLease(lease.id).sort().map(keyOf) : [];
  const TTL = BigInt(Math.floor(remainingMs / 1_000));
  const leaseTimeToLive = { header, ID: request.ID, TTL, grantedTTL: BigInt(lease.ttlSeconds), keys };
  return create({ leaseTimeToLive, remainingMs });
}

function leases({ store }: QuerySource): coordinationpb.Answer {
  const ids = [...store.leases.all()].map(({ id }) => ({ ID: id }));
  ids.sort((left, right) => (left.ID < right.ID ? -1 : 1));
  return create({ leaseLeases: { header: headerOf(store.revision), leases: ids } });
}
