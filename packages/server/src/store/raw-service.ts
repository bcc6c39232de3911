import type { ColumnFamily } from '@flotilla/engine';
import { errorpb, kvrpcpb, raft_cmdpb } from '@flotilla/protocol';
import {
  type CommandResult,
  DamageError,
  dataDamaged,
  type RaftStoreHandle,
  type RegionSnapshot,
} from '@flotilla/raftstore';
import { isKeyInRegion, successorOf } from '@flotilla/region';
import { assert } from '@flotilla/runtime';
import { isForRawCalls, resolveColumnFamily } from '../access/column-family.ts';
import { checkedHeader, type RequiredContext, rawDelete, rawGet, rawPut, rawScan } from '../access/store-fields.ts';
import type { ServerConfig } from '../config.ts';

/** The raw calls of a store: one key, or one range of one region, without transactions. */
export interface RawService {
  /** @throws {RequestError} as every call here, with code `invalidArgument`, for input that is out of its limits. */
  get(request: kvrpcpb.RawGetRequest): Promise<kvrpcpb.RawGetResponse>;
  put(request: kvrpcpb.RawPutRequest): Promise<kvrpcpb.RawPutResponse>;
  delete(request: kvrpcpb.RawDeleteRequest): Promise<kvrpcpb.RawDeleteResponse>;
  scan(request: kvrpcpb.RawScanRequest): Promise<kvrpcpb.RawScanResponse>;
}

/** A call on one key: converts the request to a store command, and the result to a response. */
export interface SingleKeyCall<Request, Response> {
  /** @throws {RequestError} with code `invalidArgument` for input that is out of its limits. */
  commandOf(request: Request): raft_cmdpb.RaftCmdRequest;
  /** A region's refusal is in `regionError`; an unknown outcome is `regionError.outcomeUnknown`. */
  responseOf(result: CommandResult): Response;
}

/** The calls on one key. */
export interface SingleKeyCalls {
  readonly get: SingleKeyCall<kvrpcpb.RawGetRequest, kvrpcpb.RawGetResponse>;
  readonly put: SingleKeyCall<kvrpcpb.RawPutRequest, kvrpcpb.RawPutResponse>;
  readonly delete: SingleKeyCall<kvrpcpb.RawDeleteRequest, kvrpcpb.RawDeleteResponse>;
}

/** The calls on one key, within the limits of `config`. */
export function singleKeyCalls(config: ServerConfig): SingleKeyCalls {
  const { CmdType } = raft_cmdpb;
  const writeResponseOf = (result: CommandResult) => ({ regionError: regionErrorOf(result), error: '' });
  return {
    get: {
      commandOf(request) {
        const header = checkedHeader(rawGet, request, config);
        const get = { cf: resolveColumnFamily(request.cf), key: request.key };
        return commandOf(header, raft_cmdpb.Request.create({ cmdType: CmdType.Get, get }));
      },
      responseOf(result) {
        const regionError = regionErrorOf(result);
        const value = regionError === undefined ? result.response.responses[0]?.get?.value : undefined;
        const notFound = regionError === undefined && value === undefined;
        return { regionError, error: '', value: value ?? noBytes, notFound };
      },
    },
    put: {
      commandOf(request) {
        const header = checkedHeader(rawPut, request, config);
        const put = { cf: resolveColumnFamily(request.cf), key: request.key, value: request.value };
        return commandOf(header, raft_cmdpb.Request.create({ cmdType: CmdType.Put, put }));
      },
      responseOf: writeResponseOf,
    },
    delete: {
      commandOf(request) {
        const header = checkedHeader(rawDelete, request, config);
        const deleted = { cf: resolveColumnFamily(request.cf), key: request.key };
        return commandOf(header, raft_cmdpb.Request.create({ cmdType: CmdType.Delete, delete: deleted }));
      },
      responseOf: writeResponseOf,
    },
  };
}

/**
 * The raw calls over `store`. Bad input is thrown; what the region refuses is in the response's `regionError`; an unknown
 * outcome is `regionError.outcomeUnknown`.
 */
export function createRawService(store: RaftStoreHandle, config: ServerConfig): RawService {
  const single = singleKeyCalls(config);
  return {
    get: async (request) => single.get.responseOf(await store.execute(single.get.commandOf(request))),
    put: async (request) => single.put.responseOf(await store.execute(single.put.commandOf(request))),
    delete: async (request) => single.delete.responseOf(await store.execute(single.delete.commandOf(request))),

    async scan(request) {
      const required = checkedHeader(rawScan, request, config);
      const { startKey, endKey, limit, cf, reverse, keysOnly } = request;
      const family = resolveColumnFamily(cf);
      return withSnapshot(store, required, startKey, {
        refused: (regionError) => kvrpcpb.RawScanResponse.create({ regionError }),
        async read(snapshot) {
          const outside = keyOutside(snapshot, startKey);
          if (outside !== undefined) return kvrpcpb.RawScanResponse.create({ regionError: outside });
          const scan = reverse === true ? scanRawInReverse : scanRaw;
          const pairs = await scan(snapshot, family, { startKey, endKey }, limit, config.maxScanBytes);
          const last = pairs.at(-1)?.key ?? noBytes;
          const rest =
            reverse === true ? { startKey, endKey: last } : { startKey: successorOf(last), endKey: endKey ?? noBytes };
          // A look behind a short page spares the client a request. A full page is seldom the last.
          const isLast =
            pairs.length < limit &&
            (pairs.length === 0 || (await scan(snapshot, family, rest, limit, bytesOfLook)).length === 0);
          const kvs = pairs.map(({ key, value }) =>
            kvrpcpb.KvPair.create({ key, value: keysOnly === true ? noBytes : value }),
          );
          return kvrpcpb.RawScanResponse.create({ kvs, isReversed: reverse, isLast });
        },
      });
    },
  };
}

/** What a scan reads at a time to learn whether its page is the last. */
const bytesOfLook = 16 * 1024;
const noBytes = new Uint8Array(0);

function commandOf(header: RequiredContext, request: raft_cmdpb.Request): raft_cmdpb.RaftCmdRequest {
  return { header: raft_cmdpb.RaftRequestHeader.create(header), requests: [request], adminRequest: undefined };
}

/** Reads through a linearizable snapshot of the region from a key on, which is closed whatever happens. */
async function withSnapshot<Response>(
  store: RaftStoreHandle,
  context: RequiredContext,
  startKey: Uint8Array,
  outcome: { refused(error: errorpb.Error): Response; read(snapshot: RegionSnapshot): Promise<Response> },
): Promise<Response> {
  const snap = raft_cmdpb.Request.create({
    cmdType: raft_cmdpb.CmdType.Snap,
    snap: raft_cmdpb.SnapRequest.create({ startKey }),
  });
  const result = await store.execute(commandOf(context, snap));
  const { snapshot } = result;
  try {
    const refusal = regionErrorOf(result);
    if (refusal !== undefined) return outcome.refused(refusal);
    assert(snapshot !== undefined, 'a snap command succeeded without a snapshot', { regionId: context.regionId });
    return await outcome.read(snapshot);
  } catch (error) {
    if (!(error instanceof DamageError) || snapshot === undefined) throw error;
    return outcome.refused(dataDamaged(error, snapshot.region));
  } finally {
    await snapshot?.close();
  }
}

/** Scans raw pairs only, skipping the records of transactions between them. */
async function scanRaw(
  snapshot: RegionSnapshot,
  family: ColumnFamily,
  { startKey, endKey = noBytes }: Pick<kvrpcpb.RawScanRequest, 'startKey' | 'endKey'>,
  limit: number,
  maxBytes: number,
): Promise<{ readonly key: Uint8Array; readonly value: Uint8Array }[]> {
  const end = endKey.length === 0 ? undefined : endKey;
  let start = startKey;
  while (isKeyInRegion(start, snapshot.region) && (end === undefined || Buffer.compare(start, end) < 0)) {
    // With the end, the engine reads nothing beyond the range, where it might meet damage.
    const found = await snapshot.scan(family, start, limit, maxBytes, { end });
    const lastWanted = found.findLastIndex(({ key }) => end === undefined || Buffer.compare(key, end) < 0);
    const wanted = found.slice(0, lastWanted + 1);
    const pairs = wanted.filter(({ key }) => isForRawCalls(key, family));
    if (wanted.length < found.length) return pairs;
    const last = found.at(-1)?.key;
    // An empty answer tells the caller that the region has no more.
    if (pairs.length > 0 || last === undefined) return pairs;
    start = successorOf(last);
  }
  return [];
}

/** The same from the end of the range backwards. */
const scanRawInReverse: typeof scanRaw = async (snapshot, family, { startKey, endKey = noBytes }, limit, maxBytes) => {
  let end = endKey.length === 0 ? undefined : endKey;
  while (end === undefined || Buffer.compare(startKey, end) < 0) {
    const found = await snapshot.scan(family, startKey, limit, maxBytes, { end, isReverse: true });
    const pairs = found.filter(({ key }) => isForRawCalls(key, family));
    if (pairs.length > 0 || found.length === 0) return pairs;
    end = found.at(-1)?.key;
  }
  return [];
};

function regionErrorOf(result: CommandResult): errorpb.Error | undefined {
  return result.response.header?.error;
}

/** A key that is not the region's: the caller's routing is out of date although its epoch was not. */
function keyOutside({ region }: RegionSnapshot, key: Uint8Array): errorpb.Error | undefined {
  if (isKeyInRegion(key, region)) return undefined;
  const { id: regionId, startKey, endKey } = region;
  return errorpb.Error.create({
    message: `the key is not in region ${regionId}`,
    keyNotInRegion: { key, regionId, startKey, endKey },
  });
}
