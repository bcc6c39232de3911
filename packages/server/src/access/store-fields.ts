// The fields of raw calls and of the calls of state machines, and the rules that all calls of a store share.
import { flotillapb, type kvrpcpb, type metapb } from '@flotilla/protocol';
import { isSnapshotHold } from '@flotilla/region';
import type { Demand } from '@flotilla/security';
import type { ServerConfig } from '../config.ts';
import { columnFamilyRefusal, isForRawCalls, resolveColumnFamily } from './column-family.ts';
import {
  also,
  bound,
  boundedByHandler,
  checkBounds,
  compared,
  flag,
  list,
  type MessageRule,
  message,
  type Rule,
  required,
  sizeRefusal,
  upTo,
  valid,
} from './field-rules.ts';
import { readsKeys, readsRange, writesKeys, writesRange } from './key-demand.ts';

/** Any user of transactions or collections. */
export const usesTransactions: Demand = { type: 'area', area: 'transactions' };

/** The version of a region. */
export const epoch = message<metapb.RegionEpoch, unknown>({ confVer: compared, version: compared });
/** A replica of a region. */
export const peer = message<metapb.Peer, unknown>({ id: compared, storeId: compared, role: compared });

/** The replica that is asked. The raftstore compares all of it with its own state. */
export const context: Rule<kvrpcpb.Context> = required(
  message<kvrpcpb.Context, unknown>({
    regionId: valid(
      (id: number) => id !== 0,
      () => 'missing',
    ),
    regionEpoch: required(epoch),
    peer: required(peer),
    term: compared,
    maxExecutionDurationMs: compared,
    replicaRead: flag,
    maxWaitMs: compared,
  }),
);

/** The bounds of a key that is read or written. */
export const key = {
  refusalOf: (bytes: Uint8Array, { maxKeyBytes }: ServerConfig): string | undefined =>
    bytes.length === 0 ? 'empty, at least 1 byte is needed' : sizeRefusal(bytes, maxKeyBytes),
};

/** An empty value is a value. */
export const value: Rule<Uint8Array> = upTo(({ maxValueBytes }) => maxValueBytes);

const cf: Rule<string> = { refusalOf: columnFamilyRefusal };

const rawKey = also<Uint8Array, { readonly cf: string }>(key, (bytes, _config, request) =>
  isForRawCalls(bytes, resolveColumnFamily(request.cf))
    ? undefined
    : 'belongs to transactions, whose calls alone reach it',
);

/** A get needs `read` on its key. */
export const rawGet = message<kvrpcpb.RawGetRequest>({
  context,
  cf,
  key: { ...rawKey, demandsOf: (bytes) => readsKeys('raw', [bytes]) },
});

/** A put needs `write` on its key, but any user of transactions may write a hold. */
export const rawPut = message<kvrpcpb.RawPutRequest>({
  context,
  cf,
  key: { ...rawKey, demandsOf: (bytes, put) => (isHold(put) ? [usesTransactions] : writesKeys('raw', [bytes])) },
  value,
});

/** Whether a put holds a snapshot back from garbage collection. `HoldQuota` bounds the number of such records, the collector their time. */
export function isHold(put: kvrpcpb.RawPutRequest): boolean {
  return isSnapshotHold(put) && (put.cf === '' || put.cf === 'default');
}

/** A delete needs `write` on its key. */
export const rawDelete = message<kvrpcpb.RawDeleteRequest>({
  context,
  cf,
  key: { ...rawKey, demandsOf: (bytes) => writesKeys('raw', [bytes]) },
});

/** A scan needs `read` on its range, and `write` if it looks for keys to delete. */
export const rawScan = message<kvrpcpb.RawScanRequest>({
  context,
  startKey: {
    // The successor of the longest key, with which a scan goes on, is one byte longer.
    ...upTo(({ maxKeyBytes }) => maxKeyBytes + 1),
    demandsOf: (start: Uint8Array, { endKey = noKey }) => readsRange('raw', start, endKey),
  },
  endKey: bound,
  limit: { refusalOf: (limit, { maxScanPairs }) => countRefusal(limit, maxScanPairs, 'pairs') },
  cf,
  reverse: flag,
  keysOnly: flag,
  forDelete: {
    demandsOf: (isSet, { endKey = noKey, startKey }) => (isSet ? writesRange('raw', startKey, endKey) : []),
  },
});

const { Delete, Put } = flotillapb.RawWriteOp;

const rawWrite = message<flotillapb.RawWrite, flotillapb.RawBatchWriteRequest>({
  key: {
    // The longest key of a transaction's record has a marker behind each group of eight bytes, and a version.
    refusalOf: (bytes, config, batch) =>
      batch.areRecords
        ? sizeRefusal(bytes, Math.ceil((config.maxKeyBytes * 9) / 8) + 16)
        : rawKey.refusalOf?.(bytes, config, batch),
  },
  value,
  op: valid(
    (op: number) => op === Put || op === Delete,
    (op) => `${op} is no operation, 0 (put) or 1 (delete) is meant`,
  ),
});

const rawWrites = list(
  Number.POSITIVE_INFINITY,
  also(rawWrite, ({ op, value: { length } }) =>
    op === Delete && length > 0 ? `.value: ${length} bytes, a delete has none` : undefined,
  ),
);

/** A batch needs `write` on all its keys. */
export const rawBatchWrite = message<flotillapb.RawBatchWriteRequest>({
  context,
  cf,
  writes: {
    refusalOf: (writes, config, batch) =>
      countRefusal(writes.length, config.maxBatchWrites, 'writes') ?? rawWrites.refusalOf?.(writes, config, batch),
    demandsOf: (writes, { areRecords }) => (areRecords ? [] : writesKeys('raw', writes.map(keyOf))),
  },
  // Records of a backup may have any key.
  areRecords: { demandsOf: (isSet) => (isSet ? [{ type: 'admin' }] : []) },
});

/** The key selects the machine, and `machine-admission.ts` decides who may send which payload to it. */
export const machineSubscribe = message<flotillapb.MachineSubscribeRequest, unknown>({ context, key, payload: value });
/** A call has the rules of a subscription. */
export const machineCall = message<flotillapb.MachineCallRequest>({ context, key, payload: value, isRead: flag });

/** The stream admits and checks each subscription as a call of its own, and sends pieces no faster than they are read. */
export const followBatch = message<flotillapb.FollowBatch>({
  follows: list(
    Number.POSITIVE_INFINITY,
    message<flotillapb.Follow, unknown>({ id: compared, subscribe: machineSubscribe, pieces: compared, close: flag }),
  ),
});

/** The stream admits and checks each command as a call of its own, and begins up to `maxStreamedCommands` at a time. */
export const commandBatch = message<flotillapb.CommandBatch>({
  commands: list(
    Number.POSITIVE_INFINITY,
    message<flotillapb.Command, unknown>({
      id: compared,
      method: boundedByHandler,
      request: upTo(({ maxRequestBytes }) => maxRequestBytes),
    }),
  ),
  givenUp: message<flotillapb.GivenUp, unknown>({ ids: list(Number.POSITIVE_INFINITY, compared) }),
  refusedCalls: compared,
  // The stream cuts a longer text instead of refusing it.
  client: message<kvrpcpb.ClientInfo, unknown>({ name: upTo(256), host: upTo(512), pid: compared, user: upTo(256) }),
});

const noKey = new Uint8Array(0);

function keyOf(write: flotillapb.RawWrite): Uint8Array {
  return write.key;
}

function countRefusal(count: number, limit: number, unit: string): string | undefined {
  return count < 1 || count > limit ? `${count} ${unit}, from 1 to ${limit} are allowed` : undefined;
}

/**
 * Checks a request of a store, and gives its context as the header of a command.
 *
 * @throws {RequestError} as `checkBounds`.
 */
export function checkedHeader<Request extends { readonly context: kvrpcpb.Context | undefined }>(
  rule: MessageRule<Request>,
  request: Request,
  config: ServerConfig,
): RequiredContext {
  checkBounds(rule, request, config);
  return request.context as RequiredContext;
}

/** A request's context of which every part that routing needs is there. */
export interface RequiredContext {
  readonly regionId: number;
  readonly regionEpoch: metapb.RegionEpoch;
  readonly peer: metapb.Peer;
  readonly term: number;
  readonly replicaRead: boolean;
}
