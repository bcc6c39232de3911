import { flotillapb, kvrpcpb, type MethodDefinition, tinykvpb } from '@flotilla/protocol';
import { isEntryKey, isReservedRange } from '@flotilla/region';
import { RequestError } from '@flotilla/rpc';
import { maxTimestamp, type TransactionStore } from '@flotilla/transaction/store';
import { isBelieved } from '../access/lock-admission.ts';
import type { ServerConfig } from '../config.ts';
import { checkKey, checkValue, requireContext } from './input-limits.ts';

type Handler = (request: never) => Promise<unknown>;

/** Takes the handler of a method, whose context and keys are checked before. */
type Serve = <Request extends { readonly context: kvrpcpb.Context | undefined }, Response>(
  method: MethodDefinition<Request, Response>,
  keysOf: (request: Request) => readonly Uint8Array[],
  handle: (request: Request) => Promise<Response>,
) => void;

const { TinyKv } = tinykvpb;
const { Transactions } = flotillapb;
const entryOps = new Set(Object.values(kvrpcpb.EntryOp));

/**
 * The handlers of a store's transactions by path, with their input checked. What the region refuses is in the answer's `regionError`.
 *
 * @throws {RequestError} as a rejection, with code `invalidArgument`, for input that is out of its limits.
 */
export function transactionHandlers(store: TransactionStore, config: ServerConfig): ReadonlyMap<string, Handler> {
  const handlers = new Map<string, Handler>();
  const serve: Serve = (method, keysOf, handle) => {
    // Not an async function, which would be one more to suspend and resume for each request.
    const checked = (request: Parameters<typeof handle>[0]) => {
      try {
        requireContext(request.context);
        for (const key of keysOf(request)) checkKey(key, config);
        return handle(request).catch((error: unknown) => {
          const regionError = store.refusalFor(error, request.context);
          if (regionError === undefined) throw error;
          return { ...method.responseDeserialize(Buffer.alloc(0)), regionError };
        });
      } catch (error) {
        return Promise.reject(error);
      }
    };
    handlers.set(method.path, checked as Handler);
  };
  serveTinyKvCalls(serve, store, config);
  serveAdditionalCalls(serve, store, config);
  serveCollectionCalls(serve, store, config);
  return handlers;
}

function serveTinyKvCalls(serve: Serve, store: TransactionStore, config: ServerConfig): void {
  const keysOf = ({ keys }: { readonly keys: readonly Uint8Array[] }) => keys;
  const resolverFor = (request: kvrpcpb.CheckTxnStatusRequest | kvrpcpb.ResolveLockRequest) => {
    const resolver = isBelieved(request) ? store : store.verified;
    if (resolver !== undefined) return resolver;
    throw new RequestError('permissionDenied', "this store cannot verify the fate of other users' transactions");
  };
  const mutatedKeys = ({ mutations, primaryLock }: kvrpcpb.PrewriteRequest) => {
    return [primaryLock, ...mutations.map(({ key }) => key)];
  };
  serve(
    TinyKv.kvGet,
    ({ key }) => [key],
    (request) => store.get(request),
  );
  serve(TinyKv.kvScan, noKeys, async (request) => {
    checkLimit(request.limit, config);
    return store.scan(request);
  });
  serve(TinyKv.kvPrewrite, mutatedKeys, (request) => {
    checkMutations(request.mutations, config);
    return store.prewrite(request);
  });
  serve(TinyKv.kvCommit, keysOf, (request) => store.commit(request));
  serve(
    TinyKv.kvCheckTxnStatus,
    ({ primaryKey }) => [primaryKey],
    (request) => resolverFor(request).checkTxnStatus(request),
  );
  serve(TinyKv.kvBatchRollback, keysOf, (request) => store.batchRollback(request));
  serve(
    TinyKv.kvResolveLock,
    ({ keys = [] }) => keys,
    (request) => resolverFor(request).resolveLock(request),
  );
}

function serveAdditionalCalls(serve: Serve, store: TransactionStore, config: ServerConfig): void {
  const keysOf = ({ keys }: { readonly keys: readonly Uint8Array[] }) => keys;
  serve(
    Transactions.kvTxnHeartBeat,
    ({ primaryLock }) => [primaryLock],
    (request) => store.heartBeat(request),
  );
  serve(Transactions.kvPessimisticLock, keysOf, (request) => store.pessimisticLock(request));
  serve(Transactions.kvPessimisticRollback, keysOf, (request) => store.pessimisticRollback(request));
  serve(Transactions.kvCheckSecondaryLocks, keysOf, (request) => store.checkSecondaryLocks(request));
  serve(Transactions.kvGc, noKeys, (request) => store.gc(request));
  serve(Transactions.kvScanLocks, noKeys, async (request) => {
    checkLimit(request.limit, config);
    return store.scanLocks(request);
  });
  serve(Transactions.kvValidateReads, keysOf, (request) => store.validateReads(request));
  serve(
    Transactions.kvAwaitUnlock,
    ({ key }) => [key],
    (request) => store.awaitUnlock({ ...request, waitMs: Math.min(request.waitMs, maxWaitMs) }),
  );
  serve(Transactions.kvTxnWait, noKeys, (request) => store.txnWait(request));
}

function serveCollectionCalls(serve: Serve, { entries }: TransactionStore, config: ServerConfig): void {
  const boundsOf = ({ endKey, startKey }: kvrpcpb.ReadRange) => {
    if (isReservedRange(startKey, endKey)) return [startKey, endKey];
    throw new RequestError('invalidArgument', 'start_key, end_key: must lie within the keys of collections');
  };
  const keyOf = ({ increment, key, op, startTs, value }: kvrpcpb.WriteEntryRequest) => {
    const refusal = [
      isEntryKey(key) ? undefined : 'key: belongs to no collection',
      startTs > 0n && startTs < maxTimestamp >> 1n ? undefined : 'start_ts: must be a timestamp of the scheduler',
      entryOps.has(op) ? undefined : `op: ${String(op)} is unknown`,
      Number.isFinite(increment) ? undefined : 'increment: must be a finite number',
    ].find((text) => text !== undefined);
    if (refusal !== undefined) throw new RequestError('invalidArgument', refusal);
    checkValue(value, config);
    return [key];
  };
  serve(Transactions.kvWriteEntry, keyOf, (request) => entries.write(request));
  serve(Transactions.kvVisitEntries, boundsOf, (request) => entries.visit(request));
  serve(Transactions.kvReadChanges, boundsOf, (request) => entries.readChanges(request));
  serve(Transactions.kvAwaitChange, boundsOf, (request) => {
    return entries.awaitChange({ ...request, waitMs: Math.min(request.waitMs, maxWaitMs) });
  });
}

const noKeys = (): readonly Uint8Array[] => [];

/** No caller keeps the store waiting longer; it asks again. */
const maxWaitMs = 10_000;

function checkMutations(mutations: readonly kvrpcpb.Mutation[], config: ServerConfig): void {
  for (const mutation of mutations) {
    const { op, value } = mutation;
    const isMutation = op === kvrpcpb.Op.Put || op === kvrpcpb.Op.Del || op === kvrpcpb.Op.Lock;
    if (isMutation && value.length <= config.maxValueBytes) continue;
    const field = `mutations[${mutations.indexOf(mutation)}]`;
    checkValue(value, config, `${field}.value`);
    throw new RequestError(
      'invalidArgument',
      `${field}.op: ${String(op)} is no mutation, 0 (put), 1 (delete) or 3 (lock) is meant`,
    );
  }
}

function checkLimit(limit: number, config: ServerConfig): void {
  if (limit <= config.maxScanPairs) return;
  throw new RequestError('invalidArgument', `limit: ${limit}, up to ${config.maxScanPairs} are allowed`);
}
