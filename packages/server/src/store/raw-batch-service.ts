import { flotillapb, raft_cmdpb } from '@flotilla/protocol';
import type { RaftStoreHandle } from '@flotilla/raftstore';
import { type GrpcService, serveUnary, undecoded } from '@flotilla/rpc/server';
import type { ServerConfig } from '../config.ts';
import { type ColumnFamily, resolveColumnFamily } from './column-family.ts';
import { checkBatch, requireContext } from './input-limits.ts';
import { callContextOf, type TinyKvServiceOptions } from './tinykv-service.ts';

/** The service `flotillapb.RawBatch` of one store. */
export function createRawBatchService(options: TinyKvServiceOptions): GrpcService {
  const { store, config } = options;
  const method = flotillapb.RawBatch.rawBatchWrite;
  const context = callContextOf(options);
  return {
    definition: { rawBatchWrite: undecoded(method) },
    implementation: { rawBatchWrite: serveUnary(method, context, (request) => batchWrite(store, config, request)) },
  };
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
  const header = requireContext(request.context);
  const cf = resolveColumnFamily(request.cf);
  checkBatch(request, cf, config);
  const requests = request.writes.map((write) => requestOf(write, cf));
  const { response } = await store.execute(raft_cmdpb.RaftCmdRequest.create({ header, requests }));
  return flotillapb.RawBatchWriteResponse.create({ regionError: response.header?.error });
}

function requestOf({ op, key, value }: flotillapb.RawWrite, cf: ColumnFamily): raft_cmdpb.Request {
  const { CmdType } = raft_cmdpb;
  return op === flotillapb.RawWriteOp.Put
    ? raft_cmdpb.Request.create({ cmdType: CmdType.Put, put: { cf, key, value } })
    : raft_cmdpb.Request.create({ cmdType: CmdType.Delete, delete: { cf, key } });
}
