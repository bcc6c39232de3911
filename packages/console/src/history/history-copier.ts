// The stores form a ring in the order of their ids, and each keeps a copy of the histories of the two before it. So the console can still
// draw the past of a store that is lost.
import { FramedStoreChannels } from '@flotilla/client';
import { flotillapb, metapb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import { type StoreHistory, trafficIntervalMs } from './store-history.ts';

/** The options of {@link copyHistories}. */
export interface HistoryCopierOptions {
  /** The store of this node, and its history, which takes the copies. */
  readonly storeId: number;
  readonly history: StoreHistory;
  readonly schedulerClient: Pick<SchedulerClient, 'clusterId' | 'getAllStores'>;
  readonly runtime: Runtime;
}

const copiesOfStore = 2;
/** The regions that a copy has of each minute. */
const maxHeatRegions = 50;
/** The list of stores is read less often where it is long. */
const listIntervalPerStoreMs = 1_000;
const answerTimeoutMs = 3_000;

/** Keeps the copies of other stores' histories up to date, until the returned function is called. */
export function copyHistories({ history, runtime, schedulerClient, storeId }: HistoryCopierOptions): () => void {
  const closing = new AbortController();
  const { signal } = closing;
  let stores: readonly metapb.Store[] = [];
  let listsAtMs = 0;
  const channels = new FramedStoreChannels({
    schedulerClient: {
      clusterId: schedulerClient.clusterId,
      getStore: async (wanted) => stores.find(({ id }) => id === wanted),
    },
    runtime,
    config: { connectTimeoutMs: 1_500, keepaliveTimeMs: 90_000 },
  });
  const copy = async (sourceId: number): Promise<void> => {
    const request = flotillapb.StoreHistoryRequest.create({
      sinceMs: history.copies.sinceMs(sourceId),
      maxHeatRegions,
    });
    const outcome = await channels.attempt(sourceId, flotillapb.Admin.storeHistory, request, signal, answerTimeoutMs);
    if (outcome.type === 'answered') history.copies.add(sourceId, outcome.response);
  };
  const round = async (): Promise<void> => {
    if (runtime.clock.monotonicMs() >= listsAtMs) {
      // While the scheduler is away, the last list serves.
      stores = await schedulerClient.getAllStores().catch(() => stores);
      listsAtMs = runtime.clock.monotonicMs() + stores.length * listIntervalPerStoreMs;
    }
    if (signal.aborted) return;
    const others = stores.filter(({ id, state }) => id !== storeId && state !== metapb.StoreState.Tombstone);
    const ring = storesAfter(
      storeId,
      others.map(({ id }) => id),
    );
    await Promise.all(ring.slice(-copiesOfStore).map(copy));
  };
  let isBusy = false;
  const timer = runtime.timers.every(trafficIntervalMs, () => {
    if (isBusy) return;
    isBusy = true;
    void round()
      .catch((error: unknown) => runtime.logger.debug("other stores' histories cannot be copied now", { error }))
      .finally(() => {
        isBusy = false;
      });
  });
  return () => {
    timer.cancel();
    closing.abort(new Error('the node is stopping'));
    channels.close();
  };
}

/** Stores in the order of the ring, beginning behind `storeId`. The first ones keep the copies of its history. */
export function storesAfter(storeId: number, storeIds: readonly number[]): number[] {
  const sorted = [...storeIds].sort((one, other) => one - other);
  return [...sorted.filter((id) => id > storeId), ...sorted.filter((id) => id < storeId)];
}
