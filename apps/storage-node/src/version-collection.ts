import { flotillapb } from '@flotilla/protocol';
import type { RaftStore } from '@flotilla/raftstore';
import { isKeyInRegion, transactionalKeyPrefix } from '@flotilla/region';
import type { Runtime } from '@flotilla/runtime';
import type { TransactionClient } from '@flotilla/transaction';

const firstKey = Buffer.from(transactionalKeyPrefix);
/** Versions are kept at least this long. By then a client has told the cluster of a transaction that still runs: see `holdAfterMs`. */
const leastLifetimeMs = 10_000;

/**
 * Garbage-collects old versions of transactional keys, twice per version lifetime. Only the node that leads the first region of
 * those keys does the work. Returns a function that stops the collection.
 */
export function startVersionCollection(
  store: RaftStore,
  client: TransactionClient<Uint8Array>,
  lifetimeMs: number,
  { logger, timers }: Runtime,
): () => Promise<void> {
  const closing = new AbortController();
  let underWay: Promise<void> | undefined;
  const collect = async (): Promise<void> => {
    try {
      const { skippedRegions } = await client.collect(Math.max(lifetimeMs, leastLifetimeMs), closing.signal);
      if (skippedRegions > 0) logger.info('old transactions keep versions from being collected', { skippedRegions });
    } catch (error) {
      if (!closing.signal.aborted) logger.warn('old versions could not be collected; trying again later', { error });
    }
  };
  const timer = timers.every(lifetimeMs / 2, () => {
    if (underWay !== undefined || !isLeading(store)) return;
    underWay = collect().finally(() => {
      underWay = undefined;
    });
  });
  return async () => {
    timer.cancel();
    closing.abort(new Error('the node is closing'));
    await underWay;
  };
}

function isLeading(store: RaftStore): boolean {
  return store.status().some(({ region, role }) => {
    return role === flotillapb.RaftRole.Leader && region !== undefined && isKeyInRegion(firstKey, region);
  });
}
