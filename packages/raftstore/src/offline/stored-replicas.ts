import {
  allRegionStateRange,
  CorruptedRecordError,
  type Engine,
  parseRegionKey,
  RaftLogStore,
  readApplyState,
  readRegionState,
  readStoreIdent,
} from '@flotilla/engine';
import { type metapb, raft_serverpb } from '@flotilla/protocol';
import { RegionTree } from '@flotilla/region';
import type { Runtime } from '@flotilla/runtime';
import { loadRegions } from '../load-regions.ts';
import { createMachineReader } from '../machine/machine-replica.ts';
import type { RegionMachineKind } from '../machine/region-machine.ts';
import { RaftStoreError } from '../store-error.ts';

/** A replica as the kv database of a store that is not running has it. */
export interface StoredReplica {
  readonly region: metapb.Region;
  readonly applyState: raft_serverpb.RaftApplyState;
  /** Whether a snapshot was being installed, so that the replica's data are incomplete. */
  readonly isApplying: boolean;
  readonly merge?: raft_serverpb.MergeState | undefined;
}

/** The replicas whose records can be read. Unlike a start, this passes over those whose records are damaged or missing. */
export async function readStoredReplicas(kvEngine: Engine): Promise<StoredReplica[]> {
  const replicas: StoredReplica[] = [];
  for await (const pairs of kvEngine.iterate(allRegionStateRange)) {
    for (const { key } of pairs) {
      const parsed = parseRegionKey(key);
      const replica = parsed?.type === 'regionState' ? readReplica(kvEngine, parsed.regionId) : undefined;
      if (replica !== undefined) replicas.push(replica);
    }
  }
  return replicas;
}

function readReplica(kvEngine: Engine, regionId: number): StoredReplica | undefined {
  const { Applying, Tombstone } = raft_serverpb.PeerState;
  try {
    const { merge, region, state } = readRegionState(kvEngine, regionId) ?? {};
    const applyState = readApplyState(kvEngine, regionId);
    if (region === undefined || applyState === undefined || state === Tombstone) return undefined;
    return { region, applyState, isApplying: state === Applying, merge };
  } catch (error) {
    if (error instanceof CorruptedRecordError) return undefined;
    throw error;
  }
}

/**
 * Checks what a start checks: that the records of both databases are whole and fit together. As a start does, it completes what a crash
 * has interrupted, so that it may write to the raft log.
 *
 * @throws {CorruptedRecordError} or {RaftStoreError} with code `corrupted`, naming the place.
 */
export async function checkStoreRecords(kvEngine: Engine, raftEngine: Engine): Promise<void> {
  const ident = readStoreIdent(kvEngine);
  const seen = new RegionTree<{ readonly region: metapb.Region }>();
  for (const { region } of await loadRegions(kvEngine, new RaftLogStore(raftEngine))) {
    if (ident === undefined) throw new RaftStoreError('corrupted', 'the store has regions but no identity');
    const [other] = seen.overlapping(region.startKey, region.endKey);
    if (other !== undefined) {
      throw new RaftStoreError('corrupted', `region ${region.id} overlaps region ${other.region.id}`);
    }
    seen.replace({ region });
  }
}

/** Loads a state machine from its records, as a start does. @throws what the machine makes of records that it cannot have written. */
export async function checkMachineData(kvEngine: Engine, kind: RegionMachineKind, runtime: Runtime): Promise<void> {
  const reader = createMachineReader(kvEngine, kind);
  const machine = kind.create({ regionId: 0, reader, runtime, propose: async () => undefined });
  try {
    await machine.load();
  } finally {
    machine.close();
  }
}
