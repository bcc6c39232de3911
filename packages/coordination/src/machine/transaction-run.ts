import { etcdserverpb } from '@flotilla/protocol';
import { assert } from '@flotilla/runtime';
import { textOf, textRangeOf, type Version } from './key-index.ts';
import { MachineError } from './machine-error.ts';
import type { MvccStore } from './mvcc-store.ts';
import { checkReadRevision, headerOf, type ReadAllowance, readRange } from './range-read.ts';
import { field, nest, type Piece, rangePieces, recordPieces, type StoreReading } from './response-pieces.ts';
import { type Steps, weights } from './steps.ts';
import type { WriteTransaction } from './write-transaction.ts';

const {
  CompareCompareResult: Result,
  CompareCompareTarget: Target,
  DeleteRangeResponse,
  PutResponse,
  TxnResponse,
} = etcdserverpb;

/** Which branch of a transaction is taken, and of those within it. */
export interface TransactionPlan {
  readonly succeeded: boolean;
  readonly operations: readonly PlannedOperation[];
}

/** An operation of the branch that is taken. */
export type PlannedOperation =
  | { readonly type: 'range'; readonly request: etcdserverpb.RangeRequest }
  | { readonly type: 'put'; readonly request: etcdserverpb.PutRequest }
  | { readonly type: 'delete'; readonly request: etcdserverpb.DeleteRangeRequest }
  | { readonly type: 'transaction'; readonly plan: TransactionPlan };

/**
 * Evaluates the comparisons of a checked transaction, nested ones included, against the store before any operation
 * runs, and checks that no chosen operation can be refused.
 *
 * @throws {MachineError} when an operation would be refused.
 */
export function* planTransaction(reading: StoreReading, request: etcdserverpb.TxnRequest): Steps<TransactionPlan> {
  let succeeded = true;
  for (const compare of request.compare) succeeded &&= yield* holds(reading, compare);
  const operations: PlannedOperation[] = [];
  for (const operation of succeeded ? request.success : request.failure)
    operations.push(yield* planOperation(reading, operation));
  return { succeeded, operations };
}

function* planOperation(reading: StoreReading, operation: etcdserverpb.RequestOp): Steps<PlannedOperation> {
  const { revision, store } = reading;
  const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation;
  if (requestRange !== undefined) {
    checkReadRevision(store, requestRange.revision, revision);
    return { type: 'range', request: requestRange };
  }
  if (requestPut !== undefined) {
    checkPutAgainst(store, requestPut);
    return { type: 'put', request: requestPut };
  }
  if (requestDeleteRange !== undefined) return { type: 'delete', request: requestDeleteRange };
  if (requestTxn !== undefined) return { type: 'transaction', plan: yield* planTransaction(reading, requestTxn) };
  throw new MachineError('InvalidArgument');
}

/**
 * Checks a put against the store. If both lease and key are missing, a put that stands alone reports the lease, and a
 * put in a transaction reports the key. Source: etcd.
 *
 * @throws {MachineError} when the put's lease is not there, or the key of which something is to be kept.
 */
export function checkPutAgainst(store: MvccStore, request: etcdserverpb.PutRequest, isAlone = false): void {
  const isKept = request.ignoreValue || request.ignoreLease;
  const lacksKey = isKept && store.index.get(textOf(request.key))?.live === undefined;
  const lacksLease = request.lease !== 0n && store.leases.get(request.lease) === undefined;
  if (lacksKey && !(isAlone && lacksLease)) throw new MachineError('KeyNotFound');
  if (lacksLease) throw new MachineError('LeaseNotFound');
}

/** Carries out a plan without writes. */
export function readTransaction(
  store: MvccStore,
  plan: TransactionPlan,
  allowance?: ReadAllowance,
): etcdserverpb.TxnResponse {
  const { create } = etcdserverpb.ResponseOp;
  const responses = plan.operations.map((operation) => {
    assert(operation.type === 'range' || operation.type === 'transaction', 'a plan that only reads writes');
    return operation.type === 'range'
      ? create({ responseRange: readRange(store, operation.request, allowance) })
      : create({ responseTxn: readTransaction(store, operation.plan, allowance) });
  });
  return { header: headerOf(store.revision), succeeded: plan.succeeded, responses };
}

/** Carries a plan out, and returns the pieces of its response. */
export function* runTransaction(
  store: MvccStore,
  write: WriteTransaction,
  { operations, succeeded }: TransactionPlan,
): Steps<Piece[]> {
  const responses: Piece[] = [];
  for (const operation of operations) {
    const response = yield* runOperation(store, write, operation);
    for (const piece of nest(field.responses, nest(field.operation[operation.type], response))) responses.push(piece);
  }
  return [TxnResponse.encode({ header: headerOf(write.revision), succeeded, responses: [] }), ...responses];
}

function* runOperation(store: MvccStore, write: WriteTransaction, operation: PlannedOperation): Steps<Piece[]> {
  const { meter, revision } = write;
  switch (operation.type) {
    case 'range':
      return yield* rangePieces({ store, revision, meter }, operation.request);
    case 'put': {
      const response = PutResponse.encode(runPut(store, write, operation.request));
      if (meter.spend(weights.encoding + response.length)) yield;
      return [response];
    }
    case 'delete':
      return yield* runDelete(store, write, operation.request);
    case 'transaction':
      return yield* runTransaction(store, write, operation.plan);
  }
}

/** Carries out a put that was checked. */
export function runPut(
  store: MvccStore,
  write: WriteTransaction,
  request: etcdserverpb.PutRequest,
): etcdserverpb.PutResponse {
  const needsCurrent = request.prevKv || request.ignoreValue || request.ignoreLease;
  const current = needsCurrent ? store.index.get(textOf(request.key))?.live : undefined;
  const previous =
    current !== undefined && (request.prevKv || request.ignoreValue) ? store.keyValueOf(current) : undefined;
  const value = request.ignoreValue ? (previous?.value ?? request.value) : request.value;
  write.put(request.key, value, request.ignoreLease ? (current?.lease ?? 0n) : request.lease);
  return { header: headerOf(write.revision), prevKv: request.prevKv ? previous : undefined };
}

/** Carries out a delete, and returns the pieces of its response. */
export function* runDelete(
  store: MvccStore,
  write: WriteTransaction,
  request: etcdserverpb.DeleteRangeRequest,
): Steps<Piece[]> {
  const deleted = yield* write.deleteRange(textRangeOf(request.key, request.rangeEnd));
  return [
    DeleteRangeResponse.encode({ header: headerOf(write.revision), deleted: BigInt(deleted.length), prevKvs: [] }),
    ...(request.prevKv ? yield* recordPieces({ store, meter: write.meter }, field.prevKvs, deleted, false) : []),
  ];
}

/**
 * A comparison holds for a range when it holds for each existing key. An empty range is compared as one key whose
 * numbers are zero; a comparison of its value fails.
 */
function* holds({ meter, revision, store }: StoreReading, compare: etcdserverpb.Compare): Steps<boolean> {
  const versions: Version[] = [];
  yield* store.index.walk(textRangeOf(compare.key, compare.rangeEnd), (history) => {
    const version = history.at(revision);
    if (version !== undefined && version.version > 0) versions.push(version);
  });
  for (const version of versions) {
    if (!fits(compare.result, order(store, compare, version))) return false;
    if (meter.spend(compare.target === Target.VALUE ? version.bytes + weights.lookUp : weights.visit)) yield;
  }
  if (versions.length > 0) return true;
  // No bytes stand for a value that is not there: it neither equals nor differs.
  return compare.target !== Target.VALUE && fits(compare.result, order(store, compare, undefined));
}

/** Below, at or above 0, as what is there is smaller than, equal to or larger than what it is compared with. */
function order(store: MvccStore, compare: etcdserverpb.Compare, version: Version | undefined): number {
  switch (compare.target) {
    case Target.VERSION:
      return orderOf(BigInt(version?.version ?? 0), compare.version ?? 0n);
    case Target.CREATE:
      return orderOf(BigInt(version?.createRevision ?? 0), compare.createRevision ?? 0n);
    case Target.MOD:
      return orderOf(BigInt(version?.revision ?? 0), compare.modRevision ?? 0n);
    case Target.LEASE:
      return orderOf(version?.lease ?? 0n, compare.lease ?? 0n);
    case Target.VALUE: {
      const found = version === undefined ? new Uint8Array(0) : store.keyValueOf(version).value;
      return Buffer.compare(found, compare.value ?? new Uint8Array(0));
    }
  }
}

function orderOf(left: bigint, right: bigint): number {
  return left < right ? -1 : left > right ? 1 : 0;
}

function fits(result: etcdserverpb.CompareCompareResult, found: number): boolean {
  switch (result) {
    case Result.EQUAL:
      return found === 0;
    case Result.NOT_EQUAL:
      return found !== 0;
    case Result.GREATER:
      return found > 0;
    case Result.LESS:
      return found < 0;
  }
}
