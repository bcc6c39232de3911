import { raft_cmdpb } from '@flotilla/protocol';
import { adminCommand } from '../admin-command.ts';
import { isBetterOffWithSnapshot } from '../disk/full-disk.ts';
import { ignoreReply } from '../reply.ts';
import { followCatchingUp } from './catching-up.ts';
import { handleCommand } from './command-proposer.ts';
import { compactionIndexOf, isLogTooLong, type Limits } from './compaction-index.ts';
import type { Replica } from './replica.ts';

/** Bounds the disk that the log of a grown region takes, and the memory of its index. */
const maxLogFactor = 8;

/**
 * Compacts the log now if that is worth a command, and returns whether it does. A hibernating region has no ticks to do
 * so later.
 */
export function compactBeforeSleep(peer: Replica): boolean {
  const { lastIndex } = peer.node;
  proposeCompaction(peer);
  return peer.node.lastIndex > lastIndex;
}

/** Proposes to compact the log as far as it can go, when that is worth a command. */
export function proposeCompaction(peer: Replica): void {
  const request = compactionCommandOf(peer, peer.storage.logBytes);
  if (request !== undefined) handleCommand(peer, request, ignoreReply);
}

/** The command that compacts a leader's log of so many bytes, if one is worth it. */
export function compactionCommandOf(peer: Replica, bytes: number): raft_cmdpb.RaftCmdRequest | undefined {
  const { meta, node, storage } = peer;
  const { config } = peer.context;
  const limits = limitsOf(peer);
  const { progress } = node.status();
  const members = progress.map(({ id, match, inactiveTicks }) => ({
    match,
    silentMs:
      id === meta.id
        ? 0
        : isBetterOffWithSnapshot(peer, id)
          ? limits.maxPeerDownMs
          : inactiveTicks * config.tickIntervalMs,
  }));
  const { appliedIndex } = peer;
  const { logReader } = peer.timetable;
  if (logReader !== undefined) {
    if (logReader.sentIndex < appliedIndex) logReader.silentMs += config.logGcIntervalMs;
    members.push(logReader);
  }
  const catchUpIndex = followCatchingUp(peer, progress);
  const log = { firstIndex: storage.firstIndex(), appliedIndex, bytes, members, catchUpIndex };
  const compactIndex = compactionIndexOf(log, limits);
  if (compactIndex === undefined) return undefined;
  const compactTerm = storage.term(compactIndex);
  if (typeof compactTerm !== 'number') return undefined;
  const { CompactLog: cmdType } = raft_cmdpb.AdminCmdType;
  const target = { regionId: peer.regionId, peer: meta, regionEpoch: peer.region.regionEpoch };
  return adminCommand(target, { cmdType, compactLog: { compactIndex, compactTerm } });
}

/**
 * A grown region keeps as much log for an absent follower as its parts would together, and for longer: the follower would otherwise need
 * all of the data anew. A new leader takes its region for grown until it has measured it.
 */
function limitsOf({ context: { config, disk }, region, sizeEstimate }: Replica): Limits {
  if (sizeEstimate.growth === undefined || region.peers.length === 1 || disk.isFull) return config;
  const grownFactor = sizeEstimate.size === undefined ? maxLogFactor : sizeEstimate.grownFactor;
  if (grownFactor === undefined) return config;
  const factor = Math.min(maxLogFactor, (grownFactor * config.regionMaxBytes) / config.regionSplitBytes);
  return {
    logGcThreshold: config.logGcThreshold,
    regionMaxBytes: config.regionMaxBytes,
    logGcMaxEntries: factor * config.logGcMaxEntries,
    logGcMaxBytes: factor * config.logGcMaxBytes,
    maxPeerDownMs: factor * config.maxPeerDownMs,
  };
}

/** Schedules a compaction check for the next tick if the log is too long: more than the limit may be written in one interval. */
export function compactSoonIfTooLong(peer: Replica): void {
  if (!peer.isLeader) return;
  const { storage } = peer;
  const keptEntries = peer.appliedIndex - storage.firstIndex();
  if (isLogTooLong(keptEntries, storage.logBytes, limitsOf(peer))) peer.timetable.logGc.hurry();
}

/** Schedules the deletion of the entries that an applied compaction has dropped; retried while the worker's queue is full. */
export function collectLog(peer: Replica): void {
  const { timetable } = peer;
  const endIndex = peer.storage.firstIndex();
  if (endIndex <= timetable.collectedIndex) return;
  const task = { regionId: peer.regionId, startIndex: timetable.collectedIndex, endIndex };
  if (peer.context.scheduleLogGc(task)) timetable.collectedIndex = endIndex;
}
