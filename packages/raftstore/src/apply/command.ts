import { dataKey, isStoredFamily, type StoredFamily, type WriteBatch } from '@flotilla/engine';
import { type errorpb, type metapb, raft_cmdpb } from '@flotilla/protocol';
import { isKeyInRegion } from '@flotilla/region';
import { invalidRequest, keyNotInRegion } from '../region-error.ts';

/** One operation of a command, in a form that a switch can exhaust. */
export type Operation =
  | { readonly type: 'get'; readonly family: StoredFamily; readonly key: Uint8Array }
  | { readonly type: 'put'; readonly family: StoredFamily; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly type: 'delete'; readonly family: StoredFamily; readonly key: Uint8Array }
  | { readonly type: 'snap'; readonly startKey?: Uint8Array | undefined; readonly endKey?: Uint8Array | undefined }
  | Call<true>
  | Call<false>;

/** A call of a region's machine, which reads only or goes through the log. */
interface Call<IsRead extends boolean> {
  readonly type: 'call';
  readonly key: Uint8Array;
  readonly payload: Uint8Array;
  readonly isRead: IsRead;
}

/** An operation that changes nothing. */
export type ReadOperation = Exclude<Operation, { type: 'put' | 'delete' } | { isRead: false }>;

/** What gets, puts and deletes have in common. */
type Payload = { readonly cf: string; readonly key: Uint8Array };

/**
 * The operation that a request stands for; an empty column family is `default`. `undefined` when its payload is missing or
 * its type or column family is unknown.
 */
export function operationOf(request: raft_cmdpb.Request): Operation | undefined {
  const { CmdType } = raft_cmdpb;
  if (request.cmdType === CmdType.Snap)
    return { type: 'snap', startKey: request.snap?.startKey, endKey: request.snap?.endKey };
  if (request.cmdType === CmdType.Call) {
    const { call } = request;
    return call && { type: 'call', key: call.key, payload: call.payload, isRead: call.isRead };
  }
  const payload = payloadOf(request);
  if (payload === undefined) return undefined;
  const family = familyOf(payload);
  if (family === undefined) return undefined;
  const { key } = payload;
  if (request.cmdType === CmdType.Put && request.put !== undefined) {
    return { type: 'put', family, key, value: request.put.value };
  }
  if (request.cmdType === CmdType.Delete) return { type: 'delete', family, key };
  return request.cmdType === CmdType.Get ? { type: 'get', family, key } : undefined;
}

function familyOf({ cf }: Payload): StoredFamily | undefined {
  if (cf === '' || cf === 'default') return 'default';
  return isStoredFamily(cf) ? cf : undefined;
}

function payloadOf(request: raft_cmdpb.Request): Payload | undefined {
  const { CmdType } = raft_cmdpb;
  if (request.cmdType === CmdType.Put) return request.put;
  return request.cmdType === CmdType.Delete ? request.delete : request.get;
}

/**
 * Adds a command's writes to a batch, all of them or, when it cannot take effect in this region, none.
 * Returns its responses, or the error.
 */
export function applyWrites(
  request: raft_cmdpb.RaftCmdRequest,
  region: metapb.Region,
  batch: WriteBatch,
): raft_cmdpb.Response[] | errorpb.Error {
  const { requests } = request;
  for (let position = 0; position < requests.length; position += 1) {
    const one = requests[position] as raft_cmdpb.Request;
    const isWrite = one.cmdType === raft_cmdpb.CmdType.Put || one.cmdType === raft_cmdpb.CmdType.Delete;
    const payload = isWrite ? payloadOf(one) : undefined;
    if (payload === undefined || familyOf(payload) === undefined) {
      return invalidRequest(`requests[${position}]`, 'a logged command holds puts and deletes only');
    }
    if (!isKeyInRegion(payload.key, region)) return keyNotInRegion(payload.key, region);
  }
  return requests.map((one) => applyWrite(one, batch));
}

/** Takes a request that `applyWrites` has checked. */
function applyWrite(request: raft_cmdpb.Request, batch: WriteBatch): raft_cmdpb.Response {
  const payload = payloadOf(request) as Payload;
  const key = dataKey(familyOf(payload) as StoredFamily, payload.key);
  if (request.cmdType === raft_cmdpb.CmdType.Delete) {
    batch.delete(key);
    return deleteResponse;
  }
  batch.put(key, (request.put as raft_cmdpb.PutRequest).value);
  return putResponse;
}

const putResponse = raft_cmdpb.Response.create({
  cmdType: raft_cmdpb.CmdType.Put,
  put: raft_cmdpb.PutResponse.create(),
});
const deleteResponse = raft_cmdpb.Response.create({
  cmdType: raft_cmdpb.CmdType.Delete,
  delete: raft_cmdpb.DeleteResponse.create(),
});
