import { flotillapb } from '@flotilla/protocol';
import type { RaftStore } from '@flotilla/raftstore';
import { isKeyInRegion, transactionalKeyPrefix } from '@flotilla/region';
import type { Runtime } from '@flotilla/runtime';
import type { TransactionClient } from '@flotilla/transaction';

const firstKey = Buffer.from(transactionalKeyPrefix);
/** Versions are kept at least this long. By then a client has told the cluster of a transaction that still runs: see `holdAfterMs`. */
const leastLifetimeMs = 10_000;
/** A node looks at least this often whether it has to collect. */
const maxLookMs = 60_000;

/**
 * Garbage-collects old versions of transactional keys, twice per version lifetime. Only the node that leads the first region of
 * those keys does the work. Its first run waits for no whole period, since a node may never run or lead for that long.
 * Returns a function that stops the collection.
 */
export function startVersionCollection(
  store: Pick<RaftStore, 'status'>,
  client: Pick<TransactionClient<Uint8Array>, 'collect'>,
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
  const looksPerRun = Math.ceil(lifetimeMs / 2 / maxLookMs);
  let looksLeft = 0;
  const timer = timers.every(lifetimeMs / 2 / looksPerRun, () => {
    looksLeft -= 1;
    if (looksLeft > 0 || underWay !== undefined || !isLeading(store)) return;
    looksLeft = looksPerRun;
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

function isLeading(store: Pick<RaftStore, 'status'>): boolean {
  return store.status().some(({ region, role }) => {
    return role === flotillapb.RaftRole.Leader && region !== undefined && isKeyInRegion(firstKey, region);
  });
}
