import type { ColumnFamily } from '@flotilla/engine';
import { flotillapb, type MethodDefinition, raft_cmdpb, tinykvpb } from '@flotilla/protocol';
import type { RaftStoreHandle } from '@flotilla/raftstore';
import type { TransactionStore } from '@flotilla/transaction/store';
import { resolveColumnFamily } from '../access/column-family.ts';
import { checkedHeader, rawBatchWrite } from '../access/store-fields.ts';
import type { ServerConfig } from '../config.ts';
import { createMachineCalls } from './machine-calls.ts';
import { createRawService } from './raw-service.ts';
import { transactionHandlers } from './transaction-calls.ts';

/** The handlers of single calls, by the path of their method. Each takes a decoded request that has passed the guard. */
export type StoreHandlers = ReadonlyMap<string, (request: never) => Promise<unknown>>;

/** The one list of the calls that read and write a store's data. gRPC, frames, command streams and clients in the same process all read it. */
export function storeHandlers(
  store: RaftStoreHandle,
  config: ServerConfig,
  transactions: TransactionStore | undefined,
): StoreHandlers {
  const { TinyKv } = tinykvpb;
  const raw = createRawService(store, config);
  const machines = createMachineCalls(store, config);
  return new Map([
    entry(TinyKv.rawGet, (request) => raw.get(request)),
    entry(TinyKv.rawPut, (request) => raw.put(request)),
    entry(TinyKv.rawDelete, (request) => raw.delete(request)),
    entry(TinyKv.rawScan, (request) => raw.scan(request)),
    entry(flotillapb.RawBatch.rawBatchWrite, (request) => {
      const written = batchWrite(store, config, request);
      return request.areRecords === true && transactions ? afterRestoring(written, request, transactions) : written;
    }),
    entry(flotillapb.Machines.call, (request) => machines.call(request)),
    ...(transactions === undefined ? [] : transactionHandlers(transactions, config, store)),
  ]);
}

/** Has the leader forget what it knew of a region before a restore wrote to it. After a refusal the client sends the batch again. */
async function afterRestoring(
  written: Promise<flotillapb.RawBatchWriteResponse>,
  { cf, context }: flotillapb.RawBatchWriteRequest,
  transactions: TransactionStore,
): Promise<flotillapb.RawBatchWriteResponse> {
  const response = await written.finally(() => transactions.entries.noteRestored(context?.regionId ?? 0));
  if (response.regionError !== undefined || cf !== 'write' || context === undefined) return response;
  return flotillapb.RawBatchWriteResponse.create({ regionError: await transactions.dropDeadRanges(context) });
}

function entry<Request, Response>(
  { path }: MethodDefinition<Request, Response>,
  handle: (request: Request) => Promise<Response>,
): readonly [string, (request: never) => Promise<unknown>] {
  return [path, handle];
}

/**
 * Writes a batch as one command, hence one log entry: all of it takes effect, or nothing.
 *
 * @throws {RequestError} with code `invalidArgument` for input that is out of its limits. What the region refuses is in the
 *   response's `regionError`; an unknown outcome, of the whole batch, is `regionError.outcomeUnknown`.
 */
export async function batchWrite(
  store: RaftStoreHandle,
  config: ServerConfig,
  request: flotillapb.RawBatchWriteRequest,
): Promise<flotillapb.RawBatchWriteResponse> {
  const header = checkedHeader(rawBatchWrite, request, config);
  const cf = resolveColumnFamily(request.cf);
  const requests = request.writes.map((write) => requestOf(write, cf));
  const { response } = await store.execute(
    raft_cmdpb.RaftCmdRequest.create({ header: raft_cmdpb.RaftRequestHeader.create(header), requests }),
  );
  return flotillapb.RawBatchWriteResponse.create({ regionError: response.header?.error });
}

function requestOf({ op, key, value }: flotillapb.RawWrite, cf: ColumnFamily): raft_cmdpb.Request {
  const { CmdType } = raft_cmdpb;
  return op === flotillapb.RawWriteOp.Put
    ? raft_cmdpb.Request.create({ cmdType: CmdType.Put, put: { cf, key, value } })
    : raft_cmdpb.Request.create({ cmdType: CmdType.Delete, delete: { cf, key } });
}
