// Both backends speak etcd's messages: one to a coordination machine, the other to etcd.
import { etcdserverpb, mvccpb } from '@flotilla/protocol';
import { assert } from '@flotilla/runtime';
import { BackendError } from './backend-error.ts';
import type { KeyRange, KeyValue } from './key-value.ts';
import type {
  Compare,
  DeleteRequest,
  DeleteResult,
  Operation,
  OperationResult,
  PutRequest,
  PutResult,
  RangeRequest,
  RangeResult,
  TransactionRequest,
  TransactionResult,
} from './transaction.ts';
import type { WatchEvent, WatchRequest } from './watch.ts';

const {
  CompareCompareResult: CompareResult,
  CompareCompareTarget: CompareTarget,
  RangeRequestSortOrder: SortOrder,
  RangeRequestSortTarget: SortTarget,
  WatchCreateRequestFilterType: FilterType,
} = etcdserverpb;

const nothing = new Uint8Array(0);
const zeroByte = Uint8Array.of(0);

const sortTargets = {
  key: SortTarget.KEY,
  version: SortTarget.VERSION,
  createRevision: SortTarget.CREATE,
  modRevision: SortTarget.MOD,
  value: SortTarget.VALUE,
} as const;

const compareResults = {
  '=': CompareResult.EQUAL,
  '!=': CompareResult.NOT_EQUAL,
  '<': CompareResult.LESS,
  '>': CompareResult.GREATER,
} as const;

/** @throws {BackendError} `invalidArgument` when the codec cannot write the request: a number is out of range. */
export function encodeRequest<Bytes>(write: () => Bytes): Bytes {
  try {
    return write();
  } catch (cause) {
    throw new BackendError('invalidArgument', 'the request has a number that is out of range', { cause });
  }
}

/** Key and end as etcd's messages have them: no end for one key, a zero byte for the end of the key space. */
function toWireRange({ key, end }: KeyRange): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
  if (end === undefined) return { key, rangeEnd: nothing };
  if (end.length === 0) return { key, rangeEnd: zeroByte };
  // No key is below a zero byte, but on the wire it would be the end of the key space.
  if (end.length === 1 && end[0] === 0) return { key: Uint8Array.of(1), rangeEnd: Uint8Array.of(1) };
  return { key, rangeEnd: end };
}

/** A range read as etcd's message. */
export function toWireRangeRequest(request: RangeRequest): etcdserverpb.RangeRequest {
  const { sort } = request;
  const sortOrder = sort === undefined ? SortOrder.NONE : SortOrder[sort.order === 'ascending' ? 'ASCEND' : 'DESCEND'];
  return {
    ...toWireRange(request),
    limit: BigInt(request.limit ?? 0),
    revision: request.revision ?? 0n,
    sortOrder,
    sortTarget: sort === undefined ? SortTarget.KEY : sortTargets[sort.by],
    serializable: request.serializable ?? false,
    keysOnly: request.keysOnly ?? false,
    countOnly: request.countOnly ?? false,
    minModRevision: request.minModRevision ?? 0n,
    maxModRevision: request.maxModRevision ?? 0n,
    minCreateRevision: request.minCreateRevision ?? 0n,
    maxCreateRevision: request.maxCreateRevision ?? 0n,
  };
}

/** A put as etcd's message. */
export function toWirePut(request: PutRequest): etcdserverpb.PutRequest {
  return {
    key: request.key,
    value: request.value ?? nothing,
    lease: request.leaseId ?? 0n,
    prevKv: request.previous ?? false,
    ignoreValue: request.keepValue ?? false,
    ignoreLease: request.keepLease ?? false,
  };
}

/** A delete as etcd's message. */
export function toWireDelete(request: DeleteRequest): etcdserverpb.DeleteRangeRequest {
  return { ...toWireRange(request), prevKv: request.previous ?? false };
}

/** A transaction as etcd's message. */
export function toWireTransaction(request: TransactionRequest): etcdserverpb.TxnRequest {
  return {
    compare: request.compare.map(toWireCompare),
    success: request.success.map(toWireOperation),
    failure: (request.failure ?? []).map(toWireOperation),
  };
}

/** A watch as etcd's message, from `startRevision` on, or with 0 from now on. */
export function toWireWatch(request: WatchRequest, startRevision: bigint): etcdserverpb.WatchCreateRequest {
  const { ignore, previous = false } = request;
  return etcdserverpb.WatchCreateRequest.create({
    ...toWireRange(request),
    startRevision,
    filters: ignore === undefined ? [] : [ignore === 'put' ? FilterType.NOPUT : FilterType.NODELETE],
    prevKv: previous,
    fragment: true,
  });
}

/** Whether nothing in the transaction can write. */
export function isReadOnlyTransaction(request: TransactionRequest): boolean {
  return [...request.success, ...(request.failure ?? [])].every(
    (operation) => operation.type === 'range' || (operation.type === 'transaction' && isReadOnlyTransaction(operation)),
  );
}

function toWireOperation(operation: Operation): etcdserverpb.RequestOp {
  const { create } = etcdserverpb.RequestOp;
  switch (operation.type) {
    case 'range':
      return create({ requestRange: toWireRangeRequest(operation) });
    case 'put':
      return create({ requestPut: toWirePut(operation) });
    case 'delete':
      return create({ requestDeleteRange: toWireDelete(operation) });
    case 'transaction':
      return create({ requestTxn: toWireTransaction(operation) });
  }
}

function toWireCompare(compare: Compare): etcdserverpb.Compare {
  const common = { ...toWireRange(compare), result: compareResults[compare.result] };
  const { create } = etcdserverpb.Compare;
  switch (compare.target) {
    case 'version':
      return create({ ...common, target: CompareTarget.VERSION, version: compare.version });
    case 'createRevision':
      return create({ ...common, target: CompareTarget.CREATE, createRevision: compare.createRevision });
    case 'modRevision':
      return create({ ...common, target: CompareTarget.MOD, modRevision: compare.modRevision });
    case 'lease':
      return create({ ...common, target: CompareTarget.LEASE, lease: compare.leaseId });
    case 'value':
      return create({ ...common, target: CompareTarget.VALUE, value: compare.value });
  }
}

/** A key with its value, read from the wire; the caller's own. */
function fromWireKeyValue(kv: mvccpb.KeyValue): KeyValue {
  return {
    key: plainBytes(kv.key),
    value: plainBytes(kv.value),
    createRevision: kv.createRevision,
    modRevision: kv.modRevision,
    version: kv.version,
    leaseId: kv.lease,
  };
}

/** Not a Buffer, whose `slice` and equality are others than a Uint8Array's. */
export function plainBytes(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** The revision of a response. etcd may leave out that of a response inside a transaction, for which `outer` then stands. */
export function revisionOf(
  { header }: { readonly header?: etcdserverpb.ResponseHeader | undefined },
  outer = 0n,
): bigint {
  return header?.revision || outer;
}

/** The result of a range read, from the wire. */
export function fromWireRange(response: etcdserverpb.RangeResponse, outer?: bigint): RangeResult {
  return {
    revision: revisionOf(response, outer),
    kvs: response.kvs.map(fromWireKeyValue),
    more: response.more,
    count: Number(response.count),
  };
}

/** The result of a put, from the wire. */
export function fromWirePut(response: etcdserverpb.PutResponse, outer?: bigint): PutResult {
  return { revision: revisionOf(response, outer), ...previousOf(response) };
}

/** The result of a delete, from the wire. */
export function fromWireDelete(response: etcdserverpb.DeleteRangeResponse, outer?: bigint): DeleteResult {
  return {
    revision: revisionOf(response, outer),
    deleted: Number(response.deleted),
    previous: response.prevKvs.map(fromWireKeyValue),
  };
}

/** The result of a transaction, from the wire. */
export function fromWireTransaction(response: etcdserverpb.TxnResponse, outer?: bigint): TransactionResult {
  const revision = revisionOf(response, outer);
  return {
    revision,
    succeeded: response.succeeded,
    results: response.responses.map((each) => fromWireOperation(each, revision)),
  };
}

function fromWireOperation(response: etcdserverpb.ResponseOp, revision: bigint): OperationResult {
  const { responseRange, responsePut, responseDeleteRange, responseTxn } = response;
  if (responseRange !== undefined) return { type: 'range', ...fromWireRange(responseRange, revision) };
  if (responsePut !== undefined) return { type: 'put', ...fromWirePut(responsePut, revision) };
  if (responseDeleteRange !== undefined) return { type: 'delete', ...fromWireDelete(responseDeleteRange, revision) };
  assert(responseTxn !== undefined, 'an operation of a transaction has no response');
  return { type: 'transaction', ...fromWireTransaction(responseTxn, revision) };
}

/** A change that a watch saw, from the wire. */
export function fromWireEvent(event: mvccpb.Event): WatchEvent {
  const type = event.type === mvccpb.EventEventType.DELETE ? 'delete' : 'put';
  return { type, kv: fromWireKeyValue(event.kv ?? mvccpb.KeyValue.create()), ...previousOf(event) };
}

function previousOf({ prevKv }: { readonly prevKv?: mvccpb.KeyValue | undefined }): { readonly previous?: KeyValue } {
  return prevKv === undefined ? {} : { previous: fromWireKeyValue(prevKv) };
}
