import type { RaftStoreConfig } from '../config.ts';

/** The part of a replica's log that is still there, and how much of it each member has. */
export interface KeptLog {
  readonly firstIndex: number;
  readonly appliedIndex: number;
  readonly bytes: number;
  /** The last index that each member is known to have, and for how long nothing has been heard of it. */
  readonly members: readonly { readonly match: number; readonly silentMs: number }[];
  /** The least index that a member has, or is being sent in a snapshot, of the members that catch up from snapshots. */
  readonly catchUpIndex?: number | undefined;
}

/** The entries that are kept beyond `logGcMaxEntries` for a member that catches up. They bound the memory of the log's index. */
const maxCatchUpEntries = 500_000;

/** The settings that bound a log. */
export type Limits = Pick<
  RaftStoreConfig,
  'logGcThreshold' | 'logGcMaxEntries' | 'logGcMaxBytes' | 'maxPeerDownMs' | 'regionMaxBytes'
>;

/** So many bytes count as one entry toward `logGcThreshold`, so that a few large entries do not stay in an idle log for good. */
const bytesPerEntry = 16 * 1024;

/** Whether the log exceeds the limits on what is kept for a slow follower. */
export function isLogTooLong(entries: number, bytes: number, limits: Limits): boolean {
  return entries >= limits.logGcMaxEntries || bytes >= limits.logGcMaxBytes;
}

/**
 * The index up to which the log can be compacted: what every member holds, once that is worth a command. When more than the limits
 * would be kept for the slowest member, half of what is kept goes nevertheless, and that member gets a snapshot. So does one that
 * has been silent for `maxPeerDownMs`, which is not waited for. `undefined` when there is nothing to do.
 *
 * A member that catches up from a snapshot needs the entries behind it, or it would need one snapshot after the other. They are kept until
 * the log exceeds its limits by the size of a whole region: from there on, a new snapshot is cheaper than the log.
 *
 * Invariant: below the applied index, so that the entry after it is there to be compared with.
 */
export function compactionIndexOf(log: KeptLog, limits: Limits): number | undefined {
  const { appliedIndex, bytes, catchUpIndex = appliedIndex, firstIndex, members } = log;
  const waitedFor = members.filter(({ silentMs }) => silentMs < limits.maxPeerDownMs);
  const held = Math.min(appliedIndex, ...waitedFor.map(({ match }) => match));
  const kept = appliedIndex - firstIndex;
  const isTooLong = isLogTooLong(kept, bytes, limits);
  const wanted = isTooLong ? Math.max(firstIndex + Math.floor(kept / 2), held) : held;
  const isWorthIt = isTooLong || Math.max(held - firstIndex, bytes / bytesPerEntry) >= limits.logGcThreshold;
  const isFarTooLong = isLogTooLong(kept - maxCatchUpEntries, bytes - limits.regionMaxBytes, limits);
  const index = Math.min(wanted, appliedIndex, isFarTooLong ? appliedIndex : catchUpIndex) - 1;
  return isWorthIt && index >= firstIndex ? index : undefined;
}
