import { dataRanges } from '@flotilla/engine';
import { type flotillapb, type metapb, raft_serverpb } from '@flotilla/protocol';
import { findPeer, type KeyRange, overlap } from '@flotilla/region';
import { Comparison, type Verdict } from './comparison.ts';
import { ComparisonSchedule, type ComparisonScheduleOptions } from './comparison-schedule.ts';
import { Disputes, unknownStore } from './disputes.ts';
import { HashDuty } from './hash-duty.ts';
import { hashMessage } from './hash-message.ts';
import type { Inconsistency } from './inconsistency.ts';
import { isSameHash } from './majority.ts';
import { hashBytes } from './region-hash.ts';
import { RegionHasher, type RegionHasherOptions } from './region-hasher.ts';

const { HashMessageType } = raft_serverpb;

/** Election timeouts for which a replica asks for the other hashes, at least. */
const electionsToWait = 10;

/** What comparing needs of a store. */
export interface ConsistencyCheckerOptions extends RegionHasherOptions, ComparisonScheduleOptions {
  readonly send: (message: raft_serverpb.RaftMessage) => void;
  /** Called once for each comparison, with the majority's hash or else this replica's, for a leader to put into the log. */
  readonly onSettled: (regionId: number, index: number, hash: Uint8Array) => void;
  readonly onInconsistency: (found: Inconsistency) => void;
}

/**
 * Compares the replicas of a store with those on other stores. At a `ComputeHash` entry each replica hashes its data, offers the hash to
 * the other members, and learns theirs in return. Each replica then judges itself alone, so it does not matter who leads meanwhile. A
 * replica that a majority of the voters contradict condemns its range in the engine, which has it rebuilt.
 */
export class ConsistencyChecker {
  readonly #options: ConsistencyCheckerOptions;
  readonly #hasher: RegionHasher;
  readonly #duty: HashDuty;
  readonly #schedule: ComparisonSchedule;
  readonly #disputes = new Disputes();
  /** The newest comparison of each region. */
  readonly #newest = new Map<number, Comparison>();
  /** Those of them that no majority has decided, and whose data are still in the database. */
  readonly #open = new Set<Comparison>();
  /** Those of them that still ask for hashes. */
  readonly #asking = new Set<Comparison>();
  /** Regions whose replica here was outvoted, or left undecided, by the last comparison that said anything. */
  readonly #inconsistent = new Set<number>();
  #isClosed = false;

  constructor(options: ConsistencyCheckerOptions) {
    this.#options = options;
    this.#hasher = new RegionHasher(options);
    this.#duty = new HashDuty(options.config.tickIntervalMs);
    this.#schedule = new ComparisonSchedule(options);
  }

  /** Begins to hash the region as the database holds it now: with every entry up to `index` applied and none after it. */
  compute(region: metapb.Region, peerId: number, index: number, isBackground: boolean, isLarge = false): void {
    const peer = findPeer(region, peerId);
    if (peer === undefined || this.#isClosed) return;
    this.#end(this.#newest.get(region.id));
    const comparison = new Comparison(region, peer, index);
    this.#newest.set(region.id, comparison);
    this.#open.add(comparison);
    this.#schedule.begun(region.id);
    comparison.computed = this.#hash(comparison, isBackground, isLarge);
  }

  /** Takes the hash that the leader has put into the log. It reaches a replica that has missed the leader's offer too. */
  verify(regionId: number, index: number, hash: Uint8Array): void {
    const comparison = this.#newest.get(regionId);
    if (comparison?.index !== index) return;
    comparison.leaderHash ??= hash;
    this.#judge(comparison);
  }

  /** Takes in what another member of the region says about comparing. */
  hear(regionId: number, from: metapb.Peer, { type, index, hash }: raft_serverpb.HashMessage): void {
    const comparison = this.#newest.get(regionId);
    if (type === HashMessageType.Wanted) {
      // A comparison behind what the follower has applied is on its way there.
      if (index >= (comparison?.index ?? 0)) this.#schedule.want(regionId);
      return;
    }
    if (type !== HashMessageType.Offer && type !== HashMessageType.Answer) return;
    if (comparison?.index !== index || hash.length !== hashBytes || from.id === comparison.peer.id) return;
    if (findPeer(comparison.region, from.id)?.storeId !== from.storeId) return;
    if (type === HashMessageType.Offer) this.#tell(comparison, from, HashMessageType.Answer);
    if (comparison.hashes.has(from.id)) return;
    // A copy, so that the frame in which the message came is not kept.
    comparison.hashes.set(from.id, Buffer.alloc(hashBytes, hash));
    this.#judge(comparison);
  }

  /** A base tick of the store. It comes whether regions hibernate or not. */
  tick(): void {
    for (const comparison of this.#asking) {
      comparison.ticksToWait -= 1;
      if (comparison.ticksToWait === 0) this.#judge(comparison);
      else if (comparison.ticksToWait % this.#options.config.electionTicks === 0) this.#offer(comparison);
    }
    this.#schedule.tick(this.#duty.tick(!this.#hasher.isIdle, this.#options.metrics.operations));
  }

  /** The newest hash of a region's replica here. */
  newest(regionId: number): flotillapb.RegionHash | undefined {
    return this.#newest.get(regionId)?.describe();
  }

  /** Whether the replica is being hashed, or waits for the hashes of others. */
  isChecking(regionId: number): boolean {
    const comparison = this.#newest.get(regionId);
    return comparison !== undefined && (comparison.isComputing || this.#asking.has(comparison));
  }

  /** Whether another member has other data than the replica here, which no majority has confirmed. Such data go into no snapshot. */
  isDisputed(region: metapb.Region): boolean {
    return this.#disputes.concern(region);
  }

  /** Whether the replica is disputed, and not merely waiting for the hash that will confirm it. */
  isInconsistent(region: metapb.Region): boolean {
    return this.#inconsistent.has(region.id) && this.isDisputed(region);
  }

  /** Resolves when the region's newest hash has been computed, or cannot be. */
  async whenComputed(regionId: number): Promise<void> {
    await this.#newest.get(regionId)?.computed;
  }

  /** The data of the region's range are being replaced or deleted: no earlier hash says anything about what will be there. */
  dropData(region: KeyRange & { readonly id: number }): void {
    for (const comparison of this.#open) if (overlap(comparison.region, region)) this.#end(comparison);
    this.#disputes.end(region);
    this.#inconsistent.delete(region.id);
    this.#schedule.forget(region.id);
  }

  /** The region's peer is gone from this store. */
  forget(regionId: number): void {
    this.#end(this.#newest.get(regionId));
    this.#newest.delete(regionId);
    this.#inconsistent.delete(regionId);
    this.#schedule.forget(regionId);
  }

  /** Gives up what is under way, and lets go of the database. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const comparison of this.#open) this.#end(comparison);
    await this.#hasher.close();
  }

  async #hash(comparison: Comparison, isBackground: boolean, isLarge: boolean): Promise<void> {
    const { config, runtime } = this.#options;
    const beganAtMs = runtime.clock.monotonicMs();
    const hash = await this.#hasher.hash(comparison.region, isBackground, isLarge);
    comparison.isComputing = false;
    if (hash === undefined || !this.#open.has(comparison)) {
      this.#open.delete(comparison);
      return;
    }
    comparison.hashes.set(comparison.peer.id, hash);
    // Another store may share its rate among several hashes, and take that many times as long.
    const slowestMs = (runtime.clock.monotonicMs() - beganAtMs) * config.maxConsistencyChecks;
    comparison.ticksToWait = electionsToWait * config.electionTicks + Math.floor(slowestMs / config.tickIntervalMs);
    this.#asking.add(comparison);
    this.#offer(comparison);
    this.#judge(comparison);
  }

  #offer(comparison: Comparison): void {
    for (const member of comparison.silentMembers) this.#tell(comparison, member, HashMessageType.Offer);
  }

  #tell({ index, ownHash, peer, region }: Comparison, to: metapb.Peer, type: raft_serverpb.HashMessageType): void {
    if (ownHash !== undefined) this.#options.send(hashMessage(region, peer, to, { type, index, hash: ownHash }));
  }

  #judge(comparison: Comparison): void {
    const { index, ownHash, region, verdict: before } = comparison;
    if (ownHash === undefined || !this.#open.has(comparison)) return;
    this.#noteDisputes(comparison);
    const verdict = comparison.judge();
    if (verdict === undefined) return;
    comparison.verdict = verdict;
    this.#asking.delete(comparison);
    if (before === undefined)
      this.#options.onSettled(region.id, index, 'expected' in verdict ? verdict.expected : ownHash);
    if (verdict.type !== before?.type) this.#follow(comparison, verdict);
    // Without a majority only followers are reported, so that `stopOnInconsistency` does not stop both sides.
    if (verdict.type === 'undecided') this.#report(comparison, comparison.leaderHash);
  }

  #noteDisputes(comparison: Comparison): void {
    const { hashes, leaderHash, region } = comparison;
    const note = (storeId: number, hash: Uint8Array | undefined): void => {
      if (comparison.differsFrom(hash)) this.#disputes.add(region, storeId);
      else if (hash !== undefined) this.#disputes.end(region, storeId);
    };
    for (const { id, storeId } of region.peers) note(storeId, hashes.get(id));
    // The entry adds nothing if its hash is known as a member's, and only a member's dispute ends with the member's removal.
    const isKnown = [...hashes.values()].some((hash) => leaderHash !== undefined && isSameHash(hash, leaderHash));
    if (isKnown) this.#disputes.end(region, unknownStore);
    else note(unknownStore, leaderHash);
  }

  #follow(comparison: Comparison, verdict: Verdict): void {
    const { logger, metrics } = this.#options;
    const { region } = comparison;
    if (verdict.type === 'confirmed') {
      this.#open.delete(comparison);
      this.#disputes.end(region);
      this.#inconsistent.delete(region.id);
      this.#schedule.confirmed(region.id);
    } else if (verdict.type === 'outvoted') {
      this.#open.delete(comparison);
      this.#inconsistent.add(region.id);
      logger.error("a replica's data are not those of the majority of its region", comparison.logFields());
      this.#condemn(comparison);
      this.#report(comparison, verdict.expected);
    } else if (verdict.type === 'undecided') {
      this.#inconsistent.add(region.id);
      metrics.undecidedComparisons += 1;
      logger.error(
        "a region's replicas differ, and no majority says which is right; this replica sends no snapshot until a majority confirms it or the other replica is removed",
        comparison.logFields(),
      );
    }
  }

  /** Condemns the range that was hashed, also if the region was split or merged since: the data are still the same. */
  #condemn({ index, region }: Comparison): void {
    const { kvEngine, logger } = this.#options;
    const reason = `the data of region ${region.id} differ from those of a majority of its replicas at log index ${index}`;
    kvEngine.integrity?.condemn(dataRanges(region.startKey, region.endKey), reason).catch((error: unknown) => {
      logger.error('an outvoted replica could not be recorded as damaged', { regionId: region.id, error });
    });
  }

  #report(comparison: Comparison, expected: Uint8Array | undefined): void {
    const { index, ownHash: found, peer, region } = comparison;
    if (comparison.isReported || expected === undefined || found === undefined || isSameHash(expected, found)) return;
    comparison.isReported = true;
    this.#options.metrics.inconsistencies += 1;
    this.#options.onInconsistency({ regionId: region.id, peerId: peer.id, index, expected, found });
  }

  /** Nothing follows from the comparison any more. A hash that it has is still told to whoever asks. */
  #end(comparison: Comparison | undefined): void {
    if (comparison === undefined) return;
    if (comparison.isComputing) this.#hasher.cancel(comparison.region.id);
    this.#open.delete(comparison);
    this.#asking.delete(comparison);
  }
}
