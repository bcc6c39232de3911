import { errorpb, flotillapb, kvrpcpb, type MethodDefinition, raft_cmdpb, tinykvpb } from '@flotilla/protocol';
import type { RaftStore, RaftStoreHandle } from '@flotilla/raftstore';
import { RequestError } from '@flotilla/rpc';
import type { TransactionStore, VerifiedResolution } from '@flotilla/transaction/store';
import { type GuardedCall, guardedCalls } from '../access/call-access.ts';
import { checkBounds, isPossibleKey } from '../access/field-rules.ts';
import { withoutForeignKeys } from '../access/foreign-keys.ts';
import { type Sender, senderOf } from '../access/sender.ts';
import type { ServerConfig } from '../config.ts';
import { surveyCommits } from './commit-survey.ts';
import { feedUserOf, steerFeed } from './feed-calls.ts';
import { readRawChanges } from './raw-changes.ts';

type Handler = (request: never) => Promise<unknown>;
type PurgedStore = Pick<RaftStore, 'purgeFiles' | 'purgeLog'>;

/** Takes the handler of a method, whose fields are checked before. `sender` is a user who may do only what was granted. */
type Serve = <Request extends object, Response extends object>(
  method: MethodDefinition<Request, Response>,
  handle: (request: Request, sender: Sender | undefined) => Promise<Response>,
) => void;

const { TinyKv } = tinykvpb;
const { Commits, Holders, Purges, Transactions } = flotillapb;

/**
 * The timestamps of these calls reach only records of keys that the sender may write, so an estimate of the scheduler's time is good enough
 * even for a user. Those of the other calls can delay everybody's commits, directly or when a lock is resolved.
 */
const ownKeysOnly = new Set([Transactions.kvWriteEntry, TinyKv.kvCommit].map(({ path }) => path));

const timeUnknown = errorpb.Error.create({
  message: "the scheduler does not confirm the request's timestamps",
  serverIsBusy: errorpb.ServerIsBusy.create({ reason: 'no timestamp' }),
});

/** No caller keeps the store waiting longer; it asks again. */
const maxWaitMs = 10_000;

/**
 * The handlers of a store's transactions by path, with their input checked. What the region refuses is in the answer's `regionError`.
 *
 * @throws {RequestError} as a rejection, with code `invalidArgument`, for input that is out of its limits.
 */
export function transactionHandlers(
  store: TransactionStore,
  config: ServerConfig,
  replicas: Pick<RaftStoreHandle, 'execute' | 'leaderView' | 'status'> & PurgedStore,
): ReadonlyMap<string, Handler> {
  const handlers = new Map<string, Handler>();
  const serve: Serve = (method, handle) => {
    type Request = Parameters<typeof handle>[0];
    const { fields } = guardedCalls.get(method.path) as GuardedCall;
    const isEstimateEnough = ownKeysOnly.has(method.path);
    const refusal = (regionError: errorpb.Error) => ({ ...method.responseDeserialize(Buffer.alloc(0)), regionError });
    const run = (request: Request, sender: Sender | undefined) =>
      handle(request, sender).then(
        sender && ((response) => withoutForeignKeys(response, request, sender)),
        (error: unknown) => {
          const regionError = store.refusalFor(error, (request as { readonly context?: kvrpcpb.Context }).context);
          if (regionError === undefined) throw error;
          return refusal(regionError);
        },
      );
    // Not an async function, which would be one more to suspend and resume for each request.
    const checked = (request: Request) => {
      try {
        checkBounds(fields, request, config);
        const sender = senderOf(request);
        const latest = fields.timeOf(request);
        const { time } = store;
        if (time === undefined || time.hasReached(latest)) return run(request, sender);
        if ((sender === undefined || isEstimateEnough) && time.hasProbablyReached(latest)) return run(request, sender);
        return time.ask(latest).then((answer) => {
          if (answer === 'ahead') {
            throw new RequestError('invalidArgument', `timestamp ${latest}: the scheduler has not given it out yet`);
          }
          // Root and nodes go on without the scheduler.
          return answer === 'reached' || sender === undefined ? run(request, sender) : refusal(timeUnknown);
        });
      } catch (error) {
        return Promise.reject(error);
      }
    };
    handlers.set(method.path, checked as Handler);
  };
  serveDataCalls(serve, store);
  serveResolutionCalls(serve, store, config);
  servePurgeCalls(serve, store, replicas);
  serve(Commits.readCommits, (request) => store.entries.commits.read(request));
  serve(Commits.readRawChanges, (request) => readRawChanges(replicas, request));
  serve(Commits.surveyCommits, async (request) => surveyCommits(replicas, store, request));
  serve(Holders.listHolders, (request, sender) =>
    store.lockDiagnostics.list(request, replicas.status(), sender && ((key) => sender.mayRead(key))),
  );
  serve(Holders.announceAbort, async (request) => store.lockDiagnostics.announceAbort(request));
  handlers.set(Transactions.kvSteerFeed.path, (request) => steerFeed(store, config, request));
  return handlers;
}

function serveDataCalls(serve: Serve, store: TransactionStore): void {
  const { entries } = store;
  serve(TinyKv.kvGet, (request) => store.get(request));
  serve(TinyKv.kvScan, (request) => store.scan(request));
  serve(Transactions.kvBatchRead, (request) => store.batchRead(request));
  serve(Transactions.kvPass, (request) => store.pushdownScan(request));
  serve(TinyKv.kvPrewrite, (request) => store.prewrite(request));
  serve(TinyKv.kvCommit, (request) => store.commit(request));
  serve(TinyKv.kvBatchRollback, (request) => store.batchRollback(request));
  serve(Transactions.kvTxnHeartBeat, (request) => store.heartBeat(request));
  serve(Transactions.kvPessimisticLock, (request) => store.pessimisticLock(request));
  serve(Transactions.kvPessimisticRollback, (request) => store.pessimisticRollback(request));
  serve(Transactions.kvValidateReads, (request) => store.validateReads(request));
  serve(Transactions.kvGc, (request) => store.gc(request));
  serve(Transactions.kvWriteEntry, (request) => entries.write(request));
  serve(Transactions.kvFenceEntries, (request) => entries.fence(request));
  serve(Transactions.kvReadNearby, (request) => store.nearby.read(request));
  serve(Transactions.kvWatermark, (request) => store.nearby.watermark(request));
  serve(Transactions.kvReadClock, async () => entries.readClock());
  serve(Transactions.kvVisitEntries, (request) => entries.visit(request));
  serve(Transactions.kvClearEntries, (request) => entries.clear(request));
  serve(Transactions.kvFillRows, (request) => entries.fill(request));
  serve(Transactions.kvRemoveRows, (request) => store.removeRows(request));
  serve(Transactions.kvEstimateSizes, (request, sender) => store.sizes.ofRegion(request, sender));
  serve(Transactions.kvReadChanges, (request) => entries.readChanges(request));
  serve(Transactions.kvAwaitChange, (request, sender) =>
    entries.awaitChange(withShortWait(request), sender && feedUserOf(sender, request)),
  );
}

/**
 * The calls of those who meet a lock. Earlier versions stored locks that name keys which cannot exist. Such a transaction can never lock
 * all its keys, so it counts as rolled back.
 */
function serveResolutionCalls(serve: Serve, store: TransactionStore, config: ServerConfig): void {
  const isPossible = (key: Uint8Array): boolean => isPossibleKey(key, config);
  const verified = (): VerifiedResolution => {
    if (store.verified !== undefined) return store.verified;
    throw new RequestError('permissionDenied', "this store cannot verify the fate of other users' transactions");
  };
  serve(TinyKv.kvCheckTxnStatus, async (request, sender) => {
    if (!isPossible(request.primaryKey)) {
      const abort = `primary_key: ${request.primaryKey.length} bytes, from 1 to ${config.maxKeyBytes} are allowed`;
      return kvrpcpb.CheckTxnStatusResponse.create({ error: kvrpcpb.KeyError.create({ abort }) });
    }
    return sender === undefined ? store.checkTxnStatus(request) : verified().checkTxnStatus(request, sender);
  });
  serve(TinyKv.kvResolveLock, (request, sender) => {
    const { keys = [] } = request;
    const isBelieved = sender === undefined || (keys.length > 0 && keys.every((key) => sender.mayWrite(key)));
    return (isBelieved ? store : verified()).resolveLock(request);
  });
  serve(Transactions.kvCheckSecondaryLocks, async (request) =>
    request.keys.every(isPossible) ? store.checkSecondaryLocks(request) : kvrpcpb.CheckSecondaryLocksResponse.create(),
  );
  serve(Transactions.kvScanLocks, (request) => store.scanLocks(request));
  serve(Transactions.kvAwaitUnlock, (request) => store.awaitUnlock(withShortWait(request)));
  serve(Transactions.kvClaimKeys, (request, sender) =>
    store.claimKeys({
      ...withShortWait(request),
      ...(sender && writablePartOf(request, sender)),
      lockWaitMs: Math.min(request.lockWaitMs, maxWaitMs),
    }),
  );
  serve(Transactions.kvTxnWait, (request) => store.txnWait(request));
}

function servePurgeCalls(serve: Serve, store: TransactionStore, replicas: PurgedStore): void {
  const [purgeFiles, purgeLog] = [replicas.purgeFiles?.bind(replicas), replicas.purgeLog?.bind(replicas)];
  if (purgeFiles === undefined || purgeLog === undefined) return;
  serve(Purges.preparePurge, async () => ({ defaultLifetimeMs: store.defaultLifetimeMs }));
  serve(Purges.purgeRegion, async ({ context = kvrpcpb.Context.create(), safePoint }) => {
    const regionError = safePoint === 0n ? undefined : await store.purge(context, safePoint);
    if (regionError !== undefined) return flotillapb.PurgeRegionResponse.create({ regionError });
    const { peer, regionEpoch, regionId } = context;
    return purgeLog(raft_cmdpb.RaftRequestHeader.create({ regionId, regionEpoch, peer }));
  });
  serve(Purges.purgeFiles, async (request) => purgeFiles(request));
}

/** Only a user who may write a key may keep others from writing it. */
function writablePartOf({ ranges, readKeys, writtenKeys }: kvrpcpb.ClaimKeysRequest, sender: Sender) {
  return {
    writtenKeys: writtenKeys.filter((key) => sender.mayWrite(key)),
    readKeys: readKeys.filter((key) => sender.mayWrite(key)),
    ranges: ranges.filter(({ endKey, startKey }) => sender.mayWriteRange(startKey, endKey)),
  };
}

function withShortWait<Request extends { readonly waitMs: number }>(request: Request): Request {
  return { ...request, waitMs: Math.min(request.waitMs, maxWaitMs) };
}
