import { flotillapb, type metapb } from '@flotilla/protocol';
import { epochOf, isSameEpoch } from '@flotilla/region';
import { poll, retryPolicies } from '@flotilla/runtime';
import type { ClusterConnection } from '../cluster-connection.ts';
import type { CommandContext } from '../command-context.ts';

/** The hash of one replica. */
export interface ReplicaHash {
  readonly peer: metapb.Peer;
  /** Undefined when there is none; `problem` tells why. */
  readonly hash: string | undefined;
  readonly problem: string;
}

/** The hashes of a region's replicas at one log index. */
export interface RegionHashes {
  readonly regionId: number;
  /** The entry; 0 when no leader computed a hash. */
  readonly index: number;
  readonly replicas: readonly ReplicaHash[];
  readonly verdict: 'equal' | 'different' | 'unknown';
}

const { Computed, Matched, Mismatched, Failed } = flotillapb.RegionHashState;

/** The timeout counts once for so much of a region. The size of a grown region is that of its compressed tables. */
const bytesPerTimeout = 32 * 2 ** 20;
const maxScaledMs = 3_600_000;

/**
 * Asks every replica of a region for its hash at one log index, and compares the hashes. Retries until the timeout if the leader
 * moves, the region changes, or another check overtakes this one.
 */
export async function compareReplicas(
  context: CommandContext,
  connection: ClusterConnection,
  regionId: number,
  regionBytes: number,
): Promise<RegionHashes> {
  const { runtime, options, interrupt } = context;
  const scaledMs = Math.min(maxScaledMs, options.timeoutMs * Math.ceil(regionBytes / bytesPerTimeout));
  const timeoutMs = Math.max(options.timeoutMs, scaledMs);
  const untilMs = runtime.clock.monotonicMs() + timeoutMs;
  const operators = await connection.operators(interrupt);
  return poll(runtime, { policy: retryPolicies.change, signal: interrupt }, async () => {
    const { region, leader } = await operators.getRegion(regionId, interrupt);
    const peers = region?.peers ?? [];
    const begun = await beginCheck(connection, regionId, peers, leader, interrupt, timeoutMs);
    const isLate = runtime.clock.monotonicMs() >= untilMs;
    if (begun.type === 'computed') {
      const hasChanged = async (): Promise<boolean> => {
        const { region: now } = await operators.getRegion(regionId, interrupt);
        return region !== undefined && now !== undefined && !isSameEpoch(epochOf(region), epochOf(now));
      };
      const found = await collect(context, connection, peers, { first: begun.hash, untilMs, hasChanged });
      if (found !== 'overtaken') return found;
      if (isLate) return notCompared(regionId, peers, 'other checks or changes of the region came in between');
    } else if (isLate) {
      return notCompared(regionId, peers, begun.reason);
    }
    return undefined;
  });
}

type Begun =
  | { readonly type: 'computed'; readonly hash: flotillapb.RegionHash }
  | { readonly type: 'refused'; readonly reason: string };

/** Starts the check on the leader, following leader hints or trying the other stores. */
async function beginCheck(
  connection: ClusterConnection,
  regionId: number,
  peers: readonly metapb.Peer[],
  leader: metapb.Peer | undefined,
  signal: AbortSignal,
  timeoutMs: number,
): Promise<Begun> {
  const storeIds = [...(leader === undefined ? [] : [leader.storeId]), ...peers.map((peer) => peer.storeId)];
  // The first store is the leader as far as the scheduler knows. The others would only say that they do not lead.
  let reason: string | undefined;
  for (const storeId of new Set(storeIds)) {
    const report = await connection.regionHash(storeId, { regionId, compute: true }, signal, timeoutMs);
    if (report.type === 'silent') {
      reason ??= `store ${storeId} does not answer: ${report.reason}`;
      continue;
    }
    const [hash] = report.response.hashes;
    if (report.response.regionError === undefined && hash !== undefined && hash.hash.length > 0) {
      return { type: 'computed', hash };
    }
    reason ??= `store ${storeId}: ${report.response.regionError?.message ?? 'the hash could not be computed'}`;
  }
  return { type: 'refused', reason: reason ?? 'no leader is known' };
}

async function collect(
  context: CommandContext,
  connection: ClusterConnection,
  peers: readonly metapb.Peer[],
  check: Check,
): Promise<RegionHashes | 'overtaken'> {
  const { first } = check;
  const replicas: ReplicaHash[] = [];
  for (const peer of peers) {
    const replica = await replicaHash(context, connection, peer, check);
    if (replica === 'overtaken') return 'overtaken';
    replicas.push(replica);
  }
  const hashes = new Set(replicas.flatMap(({ hash }) => (hash === undefined ? [] : [hash])));
  const isWhole = replicas.every(({ hash }) => hash !== undefined);
  const verdict = hashes.size > 1 ? 'different' : isWhole ? 'equal' : 'unknown';
  return { regionId: first.regionId, index: first.index, replicas, verdict };
}

interface Check {
  /** The leader's hash, whose entry is the one. */
  readonly first: flotillapb.RegionHash;
  readonly untilMs: number;
  /** Whether the region has other replicas or bounds by now. A replica that has left, or began with a snapshot, never computes the hash. */
  readonly hasChanged: () => Promise<boolean>;
}

/** Waits until a replica has applied the entry and computed its hash. */
async function replicaHash(
  { runtime, interrupt }: CommandContext,
  connection: ClusterConnection,
  peer: metapb.Peer,
  { first, untilMs, hasChanged }: Check,
): Promise<ReplicaHash | 'overtaken'> {
  const { regionId, index } = first;
  return poll<ReplicaHash | 'overtaken'>(runtime, { policy: retryPolicies.change, signal: interrupt }, async () => {
    const report = await connection.regionHash(peer.storeId, { regionId, compute: false }, interrupt);
    let problem = 'has not computed it yet';
    if (report.type === 'silent') {
      problem = `does not answer: ${report.reason}`;
    } else {
      const found = report.response.hashes[0];
      if (found !== undefined && found.index > index) return 'overtaken';
      const isComputed = found?.state === Computed || found?.state === Matched || found?.state === Mismatched;
      if (found !== undefined && found.index === index && isComputed) {
        return { peer, hash: Buffer.from(found.hash).toString('hex'), problem: '' };
      }
      if (found?.state === Failed && found.index === index) problem = 'could not compute it';
      if (report.response.regionError !== undefined) problem = report.response.regionError.message;
    }
    if (runtime.clock.monotonicMs() >= untilMs) return { peer, hash: undefined, problem };
    return (await hasChanged()) && 'overtaken';
  });
}

/** The result for a region whose replicas could not be compared. */
export function notCompared(regionId: number, peers: readonly metapb.Peer[], problem: string): RegionHashes {
  return {
    regionId,
    index: 0,
    replicas: peers.map((peer) => ({ peer, hash: undefined, problem })),
    verdict: 'unknown',
  };
}
