// Finds the holders of locks and reservations in a whole database. Each store tells of the regions that it leads. A region that no answer covers,
// because its leader has just changed, is asked for its bare locks.
import { refusedError, type StoreChannels } from '@flotilla/client';
import { flotillapb, kvrpcpb, type MethodDefinition, metapb, nextKeyOfLocks } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import { runBounded } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import { type CallTime, type RegionRequests, toTransactionError } from '@flotilla/txn-client';
import { clusterKeyOf, maxTimestamp, transactionKeyEnd, transactionKeyStart, userKeyOf } from '@flotilla/txn-format';

/** What a survey needs of a client. */
export interface SurveyParts {
  readonly channels: StoreChannels;
  readonly requests: RegionRequests;
  readonly schedulerClient: SchedulerClient;
}

/** What the stores have told. */
export interface LockSurvey {
  /** A transaction has one for each store. */
  readonly holders: readonly flotillapb.Holder[];
  /** The locks of the regions that no store has told of. */
  readonly bareLocks: readonly kvrpcpb.LockInfo[];
  /** How many such regions were read, and why each of the others was not. */
  readonly bareRegions: number;
  readonly failures: readonly string[];
  /** Whether there are more locks than these. */
  readonly isCut: boolean;
}

/** A store that takes longer is passed over, so that the others have time to stand in for it. */
const storeTimeoutMs = 3_000;
const regionsPerPage = 1_024;
const regionsAtOnce = 8;
const locksPerRequest = 256;
const maxBareLocks = 20_000;

/** Surveys all transactions, or `only` one. */
export async function surveyLocks(parts: SurveyParts, time: CallTime, only = 0n): Promise<LockSurvey> {
  const [answers, regions] = await Promise.all([
    askEachStore(parts, flotillapb.Holders.listHolders, { startVersion: only }, time),
    transactionalRegions(parts, time),
  ]);
  const listed = new Set(answers.flatMap((answer) => answer.listed.map((one) => `${one.regionId} ${one.version}`)));
  const others = regions.filter(({ id, regionEpoch }) => !listed.has(`${id} ${regionEpoch?.version}`));
  const bareLocks: kvrpcpb.LockInfo[] = [];
  const failures: string[] = [];
  await runBounded(others, regionsAtOnce, async (region) => {
    try {
      for await (const lock of locksIn(parts, region, only || maxTimestamp, time)) {
        if (bareLocks.length >= maxBareLocks) break;
        if (only === 0n || lock.lockVersion === only) bareLocks.push(lock);
      }
    } catch (error) {
      time.throwIfCancelled();
      failures.push(toTransactionError(error).message);
    }
  });
  return {
    holders: answers.flatMap(({ holders }) => holders),
    bareLocks,
    bareRegions: others.length - failures.length,
    failures,
    isCut: bareLocks.length >= maxBareLocks || answers.some(({ isCut }) => isCut),
  };
}

/** The answers of the stores that have the call and answer in time. @throws {DeniedError} if the user may not make it. */
export async function askEachStore<Request, Response>(
  { channels, schedulerClient }: SurveyParts,
  method: MethodDefinition<Request, Response>,
  request: Request,
  time: CallTime,
): Promise<Response[]> {
  const { signal = new AbortController().signal } = time.options;
  const all = await time.waitFor('the scheduler', () => schedulerClient.getAllStores(signal));
  const stores = all.filter(({ state }) => state !== metapb.StoreState.Tombstone);
  const timeoutMs = Math.ceil(Math.min(storeTimeoutMs, time.remainingMs / 2));
  const outcomes = await Promise.all(stores.map(({ id }) => channels.attempt(id, method, request, signal, timeoutMs)));
  time.throwIfCancelled();
  return outcomes.flatMap((outcome) => {
    const error = outcome.type === 'refused' ? refusedError(method.path, outcome) : undefined;
    if (error?.code === 'denied') throw error;
    return outcome.type === 'answered' ? [outcome.response] : [];
  });
}

async function transactionalRegions({ schedulerClient }: SurveyParts, time: CallTime): Promise<metapb.Region[]> {
  const regions: metapb.Region[] = [];
  for (let start = transactionKeyStart; start.length > 0 && compareKeys(start, transactionKeyEnd) < 0;) {
    const page = await time.waitFor('the scheduler', () =>
      schedulerClient.scanRegions(start, transactionKeyEnd, regionsPerPage, time.options.signal),
    );
    for (const { region } of page) regions.push(region);
    start = page.at(-1)?.region.endKey ?? transactionKeyEnd;
  }
  return regions;
}

/** The locks in the range of a region, which may have been split since. Only an administrator may read them in this way. */
async function* locksIn(
  { requests }: SurveyParts,
  { endKey, startKey }: metapb.Region,
  maxVersion: bigint,
  time: CallTime,
): AsyncGenerator<kvrpcpb.LockInfo> {
  const end = endKey.length === 0 || compareKeys(endKey, transactionKeyEnd) > 0 ? transactionKeyEnd : endKey;
  let from = compareKeys(startKey, transactionKeyStart) < 0 ? transactionKeyStart : startKey;
  while (from.length > 0 && compareKeys(from, end) < 0) {
    const fields = {
      startKey: userKeyOf(from) ?? new Uint8Array(0),
      maxVersion,
      limit: locksPerRequest,
      mayStop: true,
    };
    const build = (context: kvrpcpb.Context) => kvrpcpb.ScanLocksRequest.create({ context, ...fields });
    const { kvScanLocks } = flotillapb.Transactions;
    const { region, response } = await requests.byClusterKey('locks', from, kvScanLocks, build, time.options);
    yield* response.locks;
    const next = nextKeyOfLocks(response);
    from = next === undefined ? region.endKey : clusterKeyOf(next);
  }
}
