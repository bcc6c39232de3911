import { coordinationpb, type etcdserverpb } from '@flotilla/protocol';
import { changeAlarms, checkAlarms } from './alarms.ts';
import { MachineError } from './machine-error.ts';
import type { MvccStore } from './mvcc-store.ts';
import { checkCommandPermission } from './permission-check.ts';
import { headerOf } from './range-read.ts';
import { restoreRecords } from './record-restore.ts';
import { checkDelete, checkPut, checkTransaction } from './request-check.ts';
import { field, joinPieces, nest } from './response-pieces.ts';
import { type Steps, weights } from './steps.ts';
import { checkPutAgainst, planTransaction, runDelete, runPut, runTransaction } from './transaction-run.ts';
import { type WriteTarget, WriteTransaction } from './write-transaction.ts';

/** The state that a command is applied to. */
export interface CommandTarget extends WriteTarget {
  /** The index of the log entry. */
  readonly index: number;
  /** The command's place among those of its entry. */
  readonly position: number;
}

/** Seconds of the longest lease. Source: etcd. */
export const maxLeaseTtlSeconds = 9_000_000_000n;

const { create, encode } = coordinationpb.Answer;

/**
 * Applies a decoded command, and returns its encoded answer.
 *
 * @throws {MachineError} when it is refused; nothing has changed then.
 */
export function* runCommand(target: CommandTarget, command: coordinationpb.Command): Steps<Uint8Array> {
  const { put, deleteRange, txn, leaseGrant, leaseRevoke, compact, purge, expire } = command;
  if (command.restore !== undefined) {
    target.store.accounts.checkAdministrator(command.caller);
    return encode(create({ restore: restoreRecords(target, command.restore) }));
  }
  if (target.store.isRestoring) throw new MachineError('Restoring');
  checkCommandPermission(target.store, command);
  checkAlarms(target.store.server.alarms, command);
  if (put !== undefined && target.meter.spend(weights.encoding)) yield;
  if (put !== undefined) return encode(yield* applyPut(target, put));
  if (deleteRange !== undefined) return yield* applyDelete(target, deleteRange);
  if (txn !== undefined) return yield* applyTransaction(target, txn);
  if (leaseGrant !== undefined) return encode(applyGrant(target, leaseGrant));
  if (leaseRevoke !== undefined) return encode(yield* applyRevoke(target, leaseRevoke));
  if (compact !== undefined) return encode(applyCompaction(target, compact));
  if (purge !== undefined) return encode(applyPurge(target, purge));
  if (expire !== undefined) return encode(yield* applyExpire(target, expire));
  return encode(applyAdministration(target, command));
}

function applyAdministration(
  target: CommandTarget,
  { configure, account, alarm, plan }: coordinationpb.Command,
): coordinationpb.Answer {
  if (configure !== undefined) return applyConfigure(target, configure);
  if (account !== undefined) {
    target.store.accounts.change(account, target.batch);
    return create({ account: coordinationpb.AccountAnswer.create({ header: headerOf(target.store.revision) }) });
  }
  if (alarm !== undefined) {
    const alarms = changeAlarms(target.store, alarm, target.batch);
    return create({ alarm: { header: headerOf(target.store.revision), alarms } });
  }
  if (plan !== undefined) return applyPlan(target, plan);
  throw new MachineError('Malformed');
}

/** Changes the list of members that are to come. */
function applyPlan({ store, batch }: CommandTarget, { put, remove }: coordinationpb.PlanChange): coordinationpb.Answer {
  const id = put?.ID ?? remove?.ID;
  const others = store.server.plannedMembers.filter(({ ID }) => ID !== id);
  store.changeServer({ plannedMembers: put === undefined ? others : [...others, put] }, batch);
  return create({ plan: { header: headerOf(store.revision), members: store.server.plannedMembers } });
}

function* applyPut(target: CommandTarget, request: etcdserverpb.PutRequest): Steps<coordinationpb.Answer> {
  checkPut(request);
  checkPutAgainst(target.store, request, true);
  const write = new WriteTransaction(target);
  const put = runPut(target.store, write, request);
  yield* write.commit();
  return create({ put });
}

function* applyDelete(target: CommandTarget, request: etcdserverpb.DeleteRangeRequest): Steps<Uint8Array> {
  checkDelete(request);
  const write = new WriteTransaction(target);
  const response = yield* runDelete(target.store, write, request);
  yield* write.commit();
  return yield* joinPieces(nest(field.answer.deleteRange, response), target.meter);
}

function* applyTransaction(target: CommandTarget, request: etcdserverpb.TxnRequest): Steps<Uint8Array> {
  const { meter, store } = target;
  checkTransaction(request);
  const plan = yield* planTransaction({ store, revision: store.revision, meter }, request);
  const write = new WriteTransaction(target);
  const response = yield* runTransaction(store, write, plan);
  yield* write.commit();
  return yield* joinPieces(nest(field.answer.txn, response), meter);
}

function applyGrant(
  { store, batch, index, position }: CommandTarget,
  request: etcdserverpb.LeaseGrantRequest,
): coordinationpb.Answer {
  const id = request.ID === 0n ? unusedLeaseId(store, index + position * mostEntries) : request.ID;
  if (request.TTL > maxLeaseTtlSeconds) throw new MachineError('LeaseTtlTooLarge');
  if (store.leases.get(id) !== undefined) throw new MachineError('LeaseExists');
  const ttlSeconds = Math.max(Number(request.TTL), store.minLeaseTtlSeconds);
  store.grantLease(id, ttlSeconds, index, batch);
  return create({ leaseGrant: { header: headerOf(store.revision), ID: id, TTL: BigInt(ttlSeconds), error: '' } });
}

/** More than a log ever has. */
const mostEntries = 2 ** 40;

/** An id from the entry's index, spread over the 63 bits so that ids chosen by callers are seldom in its way. */
function unusedLeaseId(store: MvccStore, index: number): bigint {
  const id = BigInt.asUintN(63, BigInt(index) * 0x5851_f42d_4c95_7f2dn);
  return id !== 0n && store.leases.get(id) === undefined ? id : unusedLeaseId(store, index + 1);
}

function* applyRevoke(target: CommandTarget, request: etcdserverpb.LeaseRevokeRequest): Steps<coordinationpb.Answer> {
  const { store } = target;
  if (store.leases.get(request.ID) === undefined) throw new MachineError('LeaseNotFound');
  yield* new WriteTransaction(target).revoke(request.ID);
  return create({ leaseRevoke: { header: headerOf(store.revision) } });
}

function* applyExpire(target: CommandTarget, request: coordinationpb.ExpireRequest): Steps<coordinationpb.Answer> {
  const { store } = target;
  const expired = request.leases.filter(({ id, grantIndex }) => store.leases.get(id)?.grantIndex === grantIndex);
  for (const { id } of expired) yield* new WriteTransaction(target).revoke(id);
  const leases = expired.map(({ id }) => id);
  return create({ expire: { header: headerOf(store.revision), leases } });
}

function applyCompaction(
  { store, batch }: CommandTarget,
  request: etcdserverpb.CompactionRequest,
): coordinationpb.Answer {
  if (request.revision > BigInt(store.revision)) throw new MachineError('FutureRevision');
  if (request.revision <= BigInt(store.compactRevision)) {
    throw new MachineError('Compacted', { revision: store.compactRevision });
  }
  store.compact(Number(request.revision), batch);
  return create({ compact: { header: headerOf(store.revision) } });
}

function applyPurge({ store, batch }: CommandTarget, request: coordinationpb.PurgeRequest): coordinationpb.Answer {
  const purged = store.purge(request.limit, batch);
  const more = store.purgeQueue.has(store.compactRevision);
  return create({ purge: { header: headerOf(store.revision), purged, more } });
}

function applyConfigure(
  { store, batch }: CommandTarget,
  request: coordinationpb.ConfigureRequest,
): coordinationpb.Answer {
  if (request.minLeaseTtl < 1n || request.minLeaseTtl > maxLeaseTtlSeconds) throw new MachineError('InvalidArgument');
  store.configure(Number(request.minLeaseTtl), batch);
  return create({ configure: { header: headerOf(store.revision) } });
}
