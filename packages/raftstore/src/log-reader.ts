// Raw keys have no versions, so only the raft log tells which of them have changed. An archive reads the log for that, page by page, and the
// leader keeps the entries for the archive as it does for a slow follower.
import type { StoredFamily } from '@flotilla/engine';
import { type metapb, raft_cmdpb } from '@flotilla/protocol';
import { operationOf } from './apply/command.ts';
import { initialIndex } from './initial-state.ts';
import type { MachineWrite } from './machine/open-writes.ts';
import type { RecentWrites } from './machine/recent-writes.ts';
import type { Replica } from './peer/replica.ts';
import { splitRequestsOf } from './split/split-plan.ts';
import type { LogPlace } from './written-keys.ts';

/** What some applied entries of a log may have changed. Commands that took no effect count too. */
export interface LogPage {
  /** The keys that were put or deleted, perhaps several times, and perhaps in other regions than the one that was asked for. */
  readonly writes: readonly { readonly family: StoredFamily; readonly key: Uint8Array }[];
  /** What the calls of the region's machine have written, in order. A machine's records fit together only as of one entry, so these have values. */
  readonly machineWrites: readonly MachineWrite[];
  /** The regions that were merged in. They had logs of their own, so any of their keys may have changed. */
  readonly mergedRegions: readonly metapb.Region[];
  /** The size of the entries. */
  readonly bytes: number;
  /** Where the next page begins. */
  readonly reached: LogPlace;
}

/** `readLog` for one region of one store. */
export type ReadLog = (since: LogPlace, maxBytes: number) => LogPage | undefined;

/** An entry whose calls have written more does not fit into an answer. */
const maxWrittenBytes = 4 * 1024 * 1024;

type LoggingPeer = Pick<Replica, 'appliedIndex' | 'regionId' | 'storage' | 'timetable'>;
type Peers = { get(regionId: number): (LoggingPeer & { readonly isDestroying: boolean }) | undefined };

/**
 * Reads the applied entries behind a place in the log of `leader`, or in the log of the region from which the leader's region was split.
 * Returns `undefined` where this store's logs do not tell: they were compacted, or the place is in the log of an unrelated region.
 */
export function readLog(
  peers: Peers,
  leader: LoggingPeer,
  since: LogPlace,
  maxBytes: number,
  recent?: RecentWrites,
): LogPage | undefined {
  recent?.follow(since.regionId === leader.regionId ? since.index : 0, leader.appliedIndex);
  const page = pageOf(peers, leader.regionId, since, maxBytes, recent);
  const ownIndexOf = ({ index, regionId }: LogPlace): number => (regionId === leader.regionId ? index : initialIndex);
  leader.timetable.logReader = {
    // The reader may lose this page, or die before it has stored the page.
    match: page === undefined ? leader.appliedIndex : ownIndexOf(since),
    sentIndex: page === undefined ? leader.appliedIndex : ownIndexOf(page.reached),
    silentMs: 0,
  };
  return page;
}

function pageOf(
  peers: Peers,
  regionId: number,
  since: LogPlace,
  maxBytes: number,
  recent: RecentWrites | undefined,
): LogPage | undefined {
  const peer = peers.get(since.regionId);
  if (peer === undefined || peer.isDestroying || since.index > peer.appliedIndex) return undefined;
  const isOwn = since.regionId === regionId;
  const entries = peer.storage.entries(since.index + 1, peer.appliedIndex + 1, maxBytes);
  if (typeof entries === 'string' || (!isOwn && entries.length === 0)) return undefined;
  const writes: LogPage['writes'][number][] = [];
  const mergedRegions: metapb.Region[] = [];
  const machineWrites: MachineWrite[] = [];
  let bytes = 0;
  let writtenBytes = 0;
  for (const { data, index, type } of entries) {
    bytes += data.length;
    if (type !== 'normal' || data.length === 0) continue;
    const { adminRequest: admin, requests } = raft_cmdpb.RaftCmdRequest.decode(data);
    if (admin?.commitMerge?.source !== undefined) mergedRegions.push(admin.commitMerge.source);
    // The scheduler gives the id of a new region for one epoch, so a split that was refused has made no region of that id.
    if (!isOwn && admin !== undefined && splitRequestsOf(admin)?.some((split) => split.newRegionId === regionId)) {
      return { writes, machineWrites, mergedRegions, bytes, reached: { regionId, index: initialIndex } };
    }
    if (isOwn && recent !== undefined && requests[0]?.call !== undefined) {
      const written = recent.at(index);
      if (written === undefined || written.bytes > maxWrittenBytes) return undefined;
      for (const write of written.writes) machineWrites.push(write);
      writtenBytes += written.bytes;
      if (writtenBytes >= maxBytes)
        return { writes, machineWrites, mergedRegions, bytes, reached: { regionId, index } };
    }
    for (const request of requests) {
      const operation = operationOf(request);
      if (operation?.type === 'put' || operation?.type === 'delete') writes.push(operation);
    }
  }
  return {
    writes,
    machineWrites,
    mergedRegions,
    bytes,
    reached: { regionId: since.regionId, index: since.index + entries.length },
  };
}
