import { dataRange, LogEngine, logEntryRange, parseRegionKey, regionRaftRange, storedFamilies } from '@flotilla/engine';
import type { flotillapb } from '@flotilla/protocol';
import { epochOf, overlap } from '@flotilla/region';
import { poll, retryPolicies } from '@flotilla/runtime';
import type { Peer } from '../peer/peer.ts';
import { parseSnapshotFileName } from '../snapshot/snapshot-key.ts';
import { gapsBetween } from '../unowned-data.ts';
import type { PurgeParts } from './purge-parts.ts';

/** For how long a purge waits for each thing that is in its way. */
const patienceMs = 60_000;

/** What is in the way, for people; `undefined` if nothing is. */
type Obstacle = string | undefined;

/**
 * Removes from a store's files all that `regions` had deleted when their leaders compacted their logs.
 *
 * @throws {Error} whose message says what is in the way.
 */
export async function purgeFiles(parts: PurgeParts, regions: readonly flotillapb.PurgedRegion[]): Promise<void> {
  const { kvEngine, raftEngine, signal } = parts;
  if (kvEngine.integrity?.damage.length)
    throw new Error('the store has damaged files, which have to be repaired first');
  await outwait(parts, async () => laggingReplica(parts, regions) ?? (await unownedData(parts)));
  const firstIndexes = new Map(
    peersOf(parts)
      .filter(hasData)
      .map((peer) => [peer.regionId, peer.storage.firstIndex()]),
  );
  await deleteOldEntries(parts, firstIndexes);
  await outwait(parts, () => oldSnapshot(parts, firstIndexes));
  if (raftEngine instanceof LogEngine) {
    await outwait(parts, async () => ((await raftEngine.purge(signal)) ? undefined : 'old files of the raft log stay'));
  }
  await kvEngine.space?.purge?.(signal);
}

async function outwait({ runtime, signal }: PurgeParts, look: () => Promise<Obstacle>): Promise<void> {
  let obstacle: Obstacle;
  await poll(runtime, { policy: retryPolicies.call, signal, timeoutMs: patienceMs }, async () => {
    signal.throwIfAborted();
    obstacle = await look();
    return obstacle === undefined;
  });
  if (obstacle !== undefined) throw new Error(obstacle);
}

function peersOf({ wiring }: PurgeParts): Peer[] {
  return [...wiring.raftWorker.peers.values()];
}

/** Whether a replica waits for its first snapshot, and so has neither data nor entries. */
function isEmpty(peer: Peer): boolean {
  return !peer.isInitialized && peer.install === undefined;
}

function hasData(peer: Peer): boolean {
  return peer.isInitialized && !peer.isDestroying && peer.install === undefined;
}

/** A replica has to have applied its leader's compaction. One of a region that is not listed has to come from a later split. */
function laggingReplica(parts: PurgeParts, regions: readonly flotillapb.PurgedRegion[]): Obstacle {
  // A region that has grown by a merge is listed twice, and the later index counts.
  const indexes = new Map(regions.map(({ index, regionId }) => [regionId, index]));
  const isPurged = ({ region, storage }: Peer): boolean => {
    const index = indexes.get(region.id);
    if (index !== undefined) return storage.truncated.index >= index;
    return regions.every((listed) => listed.version < epochOf(region).version || !overlap(listed, region));
  };
  const peer = peersOf(parts).find((one) => !isEmpty(one) && !(hasData(one) && isPurged(one)));
  return peer && `the replica of region ${peer.regionId} lags behind, or is being moved`;
}

/** The data of a replica that has left are deleted in the background. */
async function unownedData(parts: PurgeParts): Promise<Obstacle> {
  for (const { endKey, startKey } of gapsBetween(
    peersOf(parts)
      .filter(hasData)
      .map(({ region }) => region),
  )) {
    for (const family of storedFamilies) {
      const pairs = await parts.kvEngine.scan({ ...dataRange(family, startKey, endKey), limit: 1 });
      if (pairs.length > 0) return 'the data of a replica that has left have not been deleted yet';
    }
  }
  return undefined;
}

/** Has the snapshots collected that the logs have passed. Unfinished files are not listed, so none may be under way. */
async function oldSnapshot(
  { directory, wiring }: PurgeParts,
  firstIndexes: ReadonlyMap<number, number>,
): Promise<Obstacle> {
  const isBusy = wiring.snapshots.receiving > 0 || wiring.tasks.region.pending > 0;
  if (isBusy) return 'replicas are being copied';
  wiring.storeMailbox.sendControl({ type: 'storeTick', tick: 'snapshotGc' });
  const old = (await directory.list()).find(({ name }) => {
    const key = parseSnapshotFileName(name);
    return key !== undefined && key.index + 1 < (firstIndexes.get(key.regionId) ?? Number.POSITIVE_INFINITY);
  });
  return old && `the snapshot file ${old.name} is still in use`;
}

/** Deletes the entries that the log-GC worker has not come to, also those of replicas that have left. */
async function deleteOldEntries(parts: PurgeParts, firstIndexes: ReadonlyMap<number, number>): Promise<void> {
  const { raftEngine, signal, wiring } = parts;
  // Until the compactions are durable, a start would apply these entries again.
  await wiring.applyWorker.written();
  for (let regionId = 0; ;) {
    const [next] = await raftEngine.scan({ start: regionRaftRange(regionId + 1).start, limit: 1 });
    const found = next && parseRegionKey(next.key);
    if (found === undefined) return;
    signal.throwIfAborted();
    regionId = found.regionId;
    const peer = wiring.raftWorker.peers.get(regionId);
    const end =
      peer === undefined || isEmpty(peer)
        ? undefined
        : Math.min(firstIndexes.get(regionId) ?? 0, peer.storage.firstIndex());
    await raftEngine.deleteRange(logEntryRange(regionId, 0, end));
  }
}
