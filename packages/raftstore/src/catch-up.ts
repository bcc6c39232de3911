import { type Engine, LogEngine, logEntryRange } from '@flotilla/engine';
import { poll, type Runtime, retryPolicies } from '@flotilla/runtime';
import { collectLog, compactionCommandOf } from './peer/log-compaction.ts';
import type { Peer } from './peer/peer.ts';
import type { StoreWiring } from './store-wiring.ts';

/** A shorter log costs an opening less than its compaction would. */
const longLog = { bytes: 1024 * 1024, entries: 1_000 };

interface CatchUpParts {
  readonly wiring: StoreWiring;
  readonly kvEngine: Engine;
  readonly raftEngine: Engine;
  readonly runtime: Runtime;
  readonly signal: AbortSignal;
}

/** Does a store's periodic duties now. They run side by side, so that none takes another's time. */
export async function catchUp(parts: CatchUpParts, beforeCompaction?: () => Promise<void>): Promise<void> {
  const { kvEngine, signal, wiring } = parts;
  const leaders = [...wiring.raftWorker.peers.values()].filter((peer) => peer.isLeader);
  await Promise.allSettled([
    ...leaders.map(
      ({ leadership, regionId }) => leadership && wiring.machines.get(regionId)?.catchUp(leadership, signal),
    ),
    shortenLogs(leaders, parts, beforeCompaction),
    kvEngine.space?.catchUp?.(signal),
  ]);
}

async function shortenLogs(leaders: readonly Peer[], parts: CatchUpParts, before?: () => Promise<void>): Promise<void> {
  const { raftEngine, runtime, signal, wiring } = parts;
  const until = (holds: () => boolean) => poll(runtime, { policy: retryPolicies.inProcess, signal }, holds);
  let preparing: Promise<void> | undefined;
  const shorten = async (peer: Peer): Promise<void> => {
    // The peer itself knows only of the bytes that this process has appended.
    const bytes = await raftEngine.approximateSize(logEntryRange(peer.regionId, 0));
    const firstIndex = peer.storage.firstIndex();
    if (bytes < longLog.bytes && peer.appliedIndex - firstIndex < longLog.entries) return;
    preparing ??= before?.();
    await preparing;
    if (signal.aborted || !peer.isLeader || peer.isDestroying) return;
    // An earlier process may have ended between a compaction and the deletion of its entries.
    collectLog(peer);
    const command = compactionCommandOf(peer, bytes);
    if (command === undefined || (await wiring.execute(command)).response.header?.error !== undefined) return;
    await until(() => peer.storage.firstIndex() > firstIndex);
  };
  await Promise.all(leaders.map(shorten));
  await until(() => wiring.tasks.logGc.pending === 0);
  if (raftEngine instanceof LogEngine) await raftEngine.shrink(signal, { isPressed: true });
}
