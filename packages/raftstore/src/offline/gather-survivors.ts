// What is left of a cluster that has lost its majority, put together from the stores that are left. As in a raft election, the best log of a region
// is that with the highest last term, and then the longest. Where different regions cover a key, the later version wins.
import { dataRanges, type Engine, RaftLogStore } from '@flotilla/engine';
import { metapb } from '@flotilla/protocol';
import { compareKeys, epochOf, intersectionOf, type KeyRange, RegionTree } from '@flotilla/region';
import { initialIndex, initialTerm } from '../initial-state.ts';
import { gapsBetween } from '../unowned-data.ts';
import type { ReplayedRegion } from './replay-logs.ts';
import type { StoredReplica } from './stored-replicas.ts';

/** A store that is not running, whose logs have been applied to their end. */
export interface Survivor {
  readonly storeId: number;
  readonly kvEngine: Engine;
  /** `undefined` if the raft log cannot be read. */
  readonly raftEngine: Engine | undefined;
  /** The replicas as they were before the logs were applied. */
  readonly replicas: readonly StoredReplica[];
  readonly replayed: readonly ReplayedRegion[];
}

/** A range of keys, and where its data come from. */
export interface GatheredRange extends KeyRange {
  /** `undefined` if no replica of the range is left. */
  readonly source: { readonly storeId: number; readonly regionId: number } | undefined;
  /** Why acknowledged writes may be missing, as a clause; `undefined` if none is. */
  readonly doubt: string | undefined;
}

interface Log {
  readonly survivor: Survivor;
  readonly lastTerm: number;
  readonly lastIndex: number;
}

/** Chooses the source of every key. The ranges are in key order, and cover all keys. */
export function planGathering(survivors: readonly Survivor[]): GatheredRange[] {
  const logs = usableLogs(survivors);
  const candidates = survivors.flatMap((survivor) =>
    survivor.replayed.flatMap((replayed) => {
      const isBest = logs.get(replayed.originId)?.[0]?.survivor === survivor;
      const isOvertaken = replayed.originId !== replayed.region.id && logs.has(replayed.region.id);
      // An entry that is not known to be committed must not raise the rank: it may come from a deposed leader.
      return isBest && !isOvertaken
        ? [{ survivor, replayed, rank: epochOf(replayed.shapes[0] ?? replayed.region).version }]
        : [];
    }),
  );
  const taken = new RegionTree<{ readonly region: metapb.Region; readonly range: GatheredRange }>();
  for (const { replayed, survivor } of candidates.sort((left, right) => right.rank - left.rank)) {
    const { region } = replayed;
    const others = taken.overlapping(region.startKey, region.endKey).map(({ range }) => range);
    const holders = (logs.get(region.id) ?? []).map((log) => log.survivor.storeId);
    const doubt = others.length > 0 ? 'its replica is older than those of its neighbours' : doubtOf(replayed, holders);
    for (const part of gapsBetween(others).flatMap((gap) => intersectionOf(gap, region) ?? [])) {
      const range = { ...part, source: { storeId: survivor.storeId, regionId: region.id }, doubt };
      taken.replace({ region: metapb.Region.create({ id: taken.size + 1, ...part }), range });
    }
  }
  const found = [...taken.entries()].map(({ range }) => range);
  const lost = gapsBetween(found).map((gap) => ({ ...gap, source: undefined, doubt: 'no replica is left' }));
  return [...found, ...lost].sort((left, right) => compareKeys(left.startKey, right.startKey));
}

/** Brings the planned data together in the first survivor's kv database, and deletes all its other data. `onProgress` hears the bytes copied. */
export async function gatherData(
  survivors: readonly Survivor[],
  plan: readonly GatheredRange[],
  { onProgress, signal }: { readonly onProgress?: (bytes: number) => void; readonly signal?: AbortSignal } = {},
): Promise<void> {
  const [first, ...others] = survivors;
  let bytes = 0;
  for (const { endKey, source, startKey } of plan) {
    if (first === undefined || source?.storeId === first.storeId) continue;
    const from = others.find(({ storeId }) => storeId === source?.storeId)?.kvEngine;
    for (const range of dataRanges(startKey, endKey)) {
      await first.kvEngine.deleteRange(range);
      for await (const pairs of from?.iterate(range, 1024) ?? []) {
        signal?.throwIfAborted();
        const batch = first.kvEngine.batch();
        for (const { key, value } of pairs) batch.put(key, value);
        bytes += batch.byteLength;
        await first.kvEngine.write(batch, { sync: false });
        onProgress?.(bytes);
      }
    }
  }
}

/** The logs of each region, the best first. A replica in the middle of a snapshot has no usable data. */
function usableLogs(survivors: readonly Survivor[]): Map<number, Log[]> {
  const logs = new Map<number, Log[]>();
  for (const survivor of survivors) {
    const logStore = survivor.raftEngine && new RaftLogStore(survivor.raftEngine);
    for (const { applyState, isApplying, region } of survivor.replicas) {
      if (isApplying) continue;
      const state = logStore?.stateSync(region.id);
      const lastIndex = Math.max(state?.lastIndex ?? 0, applyState.appliedIndex, initialIndex);
      const lastTerm = Math.max(state?.lastTerm ?? 0, applyState.appliedTerm, initialTerm);
      logs.set(region.id, [...(logs.get(region.id) ?? []), { survivor, lastIndex, lastTerm }]);
    }
  }
  for (const all of logs.values())
    all.sort((left, right) => right.lastTerm - left.lastTerm || right.lastIndex - left.lastIndex);
  return logs;
}

/** A write was acknowledged once a majority had it. So none is missing if every majority has a voter among the `holders`. */
function doubtOf({ doubt, isMerging, shapes }: ReplayedRegion, holders: readonly number[]): string | undefined {
  if (doubt !== undefined) return doubt;
  if (isMerging) return 'it was being merged into its neighbour';
  const { DemotingVoter, IncomingVoter, Learner } = metapb.PeerRole;
  for (const { peers } of shapes) {
    for (const other of [DemotingVoter, IncomingVoter]) {
      const voters = peers.filter(({ role }) => role !== Learner && role !== other);
      const lost = voters.filter(({ storeId }) => !holders.includes(storeId));
      if (2 * lost.length > voters.length)
        return `${lost.length} of its ${voters.length} replicas ${lost.length === 1 ? 'is' : 'are'} missing`;
    }
  }
  return undefined;
}
