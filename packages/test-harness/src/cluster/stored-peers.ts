import {
  allRegionStateRange,
  CorruptedRecordError,
  logEntryKey,
  type MemoryDisk,
  parseRegionKey,
  type RecordReader,
  raftStateKey,
  readApplyState,
  readRegionState,
} from '@flotilla/engine';
import { eraftpb, type metapb, raft_serverpb } from '@flotilla/protocol';
import type { TestNode } from './test-cluster.ts';

/** Bytes of the checksum before each record of the raft database. */
const checksumBytes = 4;

/** The state on a node's disks of one peer that is not a tombstone, whether the node runs or not. */
export interface StoredPeer {
  readonly node: TestNode;
  readonly region: metapb.Region;
  /** Whether a snapshot was on its way in. */
  readonly isApplying: boolean;
  readonly appliedIndex: number;
  readonly truncatedIndex: number;
  /** The end of the log, as the raft state says; 0 when there is no raft state. */
  readonly lastIndex: number;
}

/** Reads all peers from a node's disks, except those whose states are damaged. */
export function storedPeers(node: TestNode): StoredPeer[] {
  const found: StoredPeer[] = [];
  const { start, end = start } = allRegionStateRange;
  for (const [key] of node.kvDisk.pairs.entries(start)) {
    if (Buffer.compare(key, end) >= 0) break;
    const parsed = parseRegionKey(key);
    const peer = parsed?.type === 'regionState' ? storedPeer(node, parsed.regionId) : undefined;
    if (peer !== undefined) found.push(peer);
  }
  return found;
}

/** Whether a node has a peer of the region, whatever became of its apply state. */
export function hasPeer(node: TestNode, regionId: number): boolean {
  const { region, state } = readRegionState(readerOf(node), regionId) ?? {};
  return region !== undefined && state !== raft_serverpb.PeerState.Tombstone;
}

function readerOf({ kvDisk: { pairs } }: TestNode): RecordReader {
  return { path: undefined, getSync: (key) => pairs.get(key) };
}

function storedPeer(node: TestNode, regionId: number): StoredPeer | undefined {
  const reader = readerOf(node);
  try {
    const { region, state } = readRegionState(reader, regionId) ?? {};
    if (region === undefined || state === raft_serverpb.PeerState.Tombstone) return undefined;
    const applied = readApplyState(reader, regionId);
    return {
      node,
      region,
      isApplying: state === raft_serverpb.PeerState.Applying,
      appliedIndex: applied?.appliedIndex ?? 0,
      truncatedIndex: applied?.truncatedState?.index ?? 0,
      lastIndex: storedLastIndex(node.raftDisk.pairs, regionId),
    };
  } catch (error) {
    if (error instanceof CorruptedRecordError) return undefined;
    throw error;
  }
}

/** Where the log of a region ends in an image of a raft database; 0 when there is no raft state, or none that can be read. */
export function storedLastIndex(pairs: MemoryDisk['pairs'], regionId: number): number {
  const record = pairs.get(raftStateKey(regionId));
  if (record === undefined) return 0;
  try {
    return raft_serverpb.RaftLocalState.decode(record.subarray(checksumBytes)).lastIndex;
  } catch {
    return 0;
  }
}

/** Whether the log holds a change of members that is not applied here. */
export function hasPendingChange({ node, region, appliedIndex, lastIndex }: StoredPeer): boolean {
  for (let index = appliedIndex + 1; index <= lastIndex; index += 1) {
    const record = node.raftDisk.pairs.get(logEntryKey(region.id, index));
    if (record === undefined) continue;
    const { entryType } = eraftpb.Entry.decode(record.subarray(checksumBytes));
    if (entryType !== eraftpb.EntryType.EntryNormal) return true;
  }
  return false;
}
