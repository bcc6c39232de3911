import type { LocalStore, StoreChannels } from '@flotilla/client';
import type { Engine } from '@flotilla/engine';
import { createRaftRegionStorage, TransactionStore, type TransactionStoreOptions } from '@flotilla/mvcc';
import type { RaftStore, RaftStoreHandle } from '@flotilla/raftstore';
import type { Runtime, TimerHandle } from '@flotilla/runtime';
import { type SchedulerClient, timestampCallsOf } from '@flotilla/scheduler-client';
import { TimestampSource } from '@flotilla/txn-client';
import { firstTimestampOf } from '@flotilla/txn-format';
import { IndexAgent } from './index-agent.ts';
import { LeaderWatermarks } from './leader-watermarks.ts';
import { LockArbiter } from './lock-arbiter.ts';

/** The dependencies of serving a store's transactions. */
export interface OpenTransactionStoreOptions
  extends Pick<TransactionStoreOptions, 'defaultLifetimeMs' | 'limits' | 'pushdownWorker'> {
  readonly store: Required<RaftStoreHandle> & Partial<Pick<RaftStore, 'regionChanges' | 'replicaView'>>;
  /** Whether expired entries of collections are removed in the background; true unless given. Reads never return them. */
  readonly sweeps?: boolean | undefined;
  /** Gives new leaders a timestamp and the safe point. The caller closes it. */
  readonly schedulerClient: SchedulerClient;
  readonly runtime: Runtime;
  /** How the store reaches other stores to resolve a user's locks and to get watermarks; over the network unless given. */
  readonly channels?: StoreChannels | undefined;
  /** How the store reaches its own regions. With this or `channels`, the store finishes the work on indexes that clients have left. */
  readonly localStore?: (() => LocalStore) | undefined;
  /** The store's database, from which long pushdown scans are read. */
  readonly kvEngine?: Engine | undefined;
}

/** The transactions of a store, one object for all who ask it. */
export function openTransactionStore(options: OpenTransactionStoreOptions): TransactionStore {
  const { channels, limits, runtime, schedulerClient, store } = options;
  const timestamps = new TimestampSource(schedulerClient, runtime.timers);
  const indexAgent = new IndexAgent(options, (request) => transactions.scan(request));
  const transactions: TransactionStore = new TransactionStore({
    indexAgent,
    arbiter: new LockArbiter({ channels, runtime, schedulerClient }, timestamps),
    watermarks: new LeaderWatermarks({ channels, runtime, schedulerClient }),
    defaultLifetimeMs: options.defaultLifetimeMs,
    kvEngine: options.kvEngine,
    limits,
    pushdownWorker: options.pushdownWorker,
    runtime,
    storage: createRaftRegionStorage(store, runtime.timers),
    time: {
      timestamp: () => timestamps.next(),
      timestampsAtOnce: (count) => timestamps.atOnce(count),
      safePoint: async () => firstTimestampOf(await timestampCallsOf(schedulerClient).getGcSafePoint()),
    },
  });
  if (options.sweeps !== false) followRegions(options, transactions, indexAgent);
  const review = (): void => transactions.entries.feeds.review();
  const complete = (): void => {
    transactions.entries.feeds.close();
    transactions.nearby.close();
  };
  store.leadershipChanges.subscribe({ next: review, complete });
  store.regionChanges?.subscribe(review);
  onLeadershipLost(store, (regionIds) => transactions.noteLeadershipLost(regionIds));
  return transactions;
}

/** Calls `listener` with the regions that the store has ceased to lead, once for each batch of changes. */
function onLeadershipLost(store: OpenTransactionStoreOptions['store'], listener: (regionIds: number[]) => void): void {
  const led = new Set(
    store
      .status()
      .flatMap(({ leader, peer, region }) => (region && leader && leader.id === peer?.id ? [region.id] : [])),
  );
  store.leadershipChanges.subscribe((changes) => {
    const lost: number[] = [];
    for (const { isLocal, regionId } of changes) {
      if (isLocal) led.add(regionId);
      else if (led.delete(regionId)) lost.push(regionId);
    }
    if (lost.length > 0) listener(lost);
  });
}

/** Changes of regions come in bursts, and one look at all regions serves a burst. */
const lookAfterMs = 100;

/** Tells the sweepers and the agent of each change of the store's regions, until the store closes. */
function followRegions(
  { runtime, store }: OpenTransactionStoreOptions,
  { entries }: TransactionStore,
  agent: IndexAgent,
): void {
  let timer: TimerHandle | undefined;
  const next = (): void => {
    timer ??= runtime.timers.after(lookAfterMs, () => {
      timer = undefined;
      const regions = store.status();
      entries.sweepIn(regions, next);
      agent.noteRegions(regions);
    });
  };
  const complete = (): void => {
    timer?.cancel();
    entries.close();
  };
  next();
  store.leadershipChanges.subscribe({ next, complete });
  store.regionChanges?.subscribe({ next, complete });
}

/** The `maxKeyBytes` that a raftstore needs for transactions: room for an encoded key of 8 KiB with its version. */
export const maxRecordKeyBytes: number = 10 * 1024;
