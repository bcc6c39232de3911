import type { ActorHandler } from '@flotilla/actor';
import {
  applyStateKey,
  type Engine,
  machineCacheKey,
  putRegionState,
  readRegionState,
  type WriteBatch,
} from '@flotilla/engine';
import { type metapb, raft_serverpb } from '@flotilla/protocol';
import { epochOf, findPeerOnStore, withLaterEpoch } from '@flotilla/region';
import { assert, type Clock, nextTurn, type Timers, unreachable } from '@flotilla/runtime';
import type { CommandResult } from '../command-result.ts';
import type { ConsistencyChecker } from '../consistency/consistency-checker.ts';
import type { MachineReplica } from '../machine/machine-replica.ts';
import type { RegionMachines } from '../machine/region-machines.ts';
import type { MergedSource } from '../merge/merge-plan.ts';
import type { StoreMetrics } from '../metrics.ts';
import type { Proposal } from '../peer/proposal-queue.ts';
import { failed, outcomeUnknown } from '../region-error.ts';
import { answerIfOpen } from '../reply.ts';
import type { SlowWriteWatch } from '../slow-write-watch.ts';
import { writeParts } from '../split/new-region-states.ts';
import { RaftStoreError } from '../store-error.ts';
import type { ApplyChange, ApplyMessage, ApplyResult } from './message.ts';
import { type AppliedEntry, type ConsistencyStep, finishEntry, RegionApplier } from './region-applier.ts';
import { TrailingWrites } from './trailing-writes.ts';

/** The dependencies of the apply worker. */
export interface ApplyWorkerOptions {
  readonly storeId: number;
  readonly kvEngine: Engine;
  readonly clock: Clock;
  readonly timers: Pick<Timers, 'after' | 'defer'>;
  readonly metrics: StoreMetrics;
  readonly slowWrites: SlowWriteWatch;
  /** Bytes after which a batch is closed. */
  readonly maxBatchBytes: number;
  /** Bytes that may be on their way to the database before the apply worker waits for them. */
  readonly maxTrailingBytes: number;
  /** Bytes written after which the next batch is synced, so that little has to be applied again at the next start. */
  readonly syncEveryBytes: number;
  readonly consistency: Pick<ConsistencyChecker, 'compute' | 'verify' | 'dropData'>;
  readonly machines: Pick<RegionMachines, 'kinds' | 'attach' | 'detach'>;
  /** The id of this store's peer of a region, in any state. */
  readonly peerIdOf: (regionId: number) => number | undefined;
  /** Receives the apply results as soon as readers of the engine can see the writes. */
  readonly onResults: (results: readonly ApplyResult[]) => void;
  /** Sends the worker a message that the region's machine has loaded, or has failed to load. */
  readonly onMachineSettled: (regionId: number) => void;
  /** Called when the database has refused a write that nobody waited for. */
  readonly onWriteFailure: (error: unknown) => void;
}

type Apply = Extract<ApplyMessage, { type: 'apply' }>;
type Register = Extract<ApplyMessage, { type: 'register' }>;
type BeginSnapshot = Extract<ApplyMessage, { type: 'beginSnapshot' }>;
type Destroy = Extract<ApplyMessage, { type: 'destroy' }>;

/**
 * Applies committed entries: one write batch of data and applied indexes together, and the answers as soon as the
 * engine has it.
 *
 * The batch itself is written after the answers: readers see it already, and the raft log has it. The worker does wait
 * for a batch that changes more than data, because later steps rely on it. A compaction is the exception: it comes
 * every few seconds under load, and its sync would hold up all answers. The log-GC worker waits for that batch instead.
 *
 * Most batches are not synced: the raft log is, and a store that opens applies it again from `durableIndex` on. A power
 * cut may take any un-synced batch and leave a later one, so the applied index alone does not tell what survived; a
 * synced batch does, and moves `durableIndex`. A batch with a change of more than data is always synced: a compaction,
 * so that the log never loses what has to be applied again; a membership change, so that what is applied again are puts
 * and deletes under one epoch, which end in the same state; a tombstone. So is a batch to which a machine has added
 * something: a call applied again would count twice.
 *
 * While a region's machine is loading, which may take long, that region's messages wait; other regions go on.
 */
export class ApplyWorker implements ActorHandler<ApplyMessage> {
  readonly #options: ApplyWorkerOptions;
  readonly #appliers = new Map<number, RegionApplier>();
  #batch: WriteBatch;
  #mustSync = false;
  /** Whether the batch must be written before its results are reported. */
  #mustWait = false;
  #bytesSinceSync = 0;
  readonly #writes: TrailingWrites;
  /** Appliers whose state the batch has to carry. */
  readonly #touched = new Set<RegionApplier>();
  /** Machines that have not been told yet that their writes are readable. */
  readonly #unwritten = new Set<MachineReplica>();
  #inHand: readonly ApplyMessage[] = [];
  /** Messages in their order, of regions whose machine is being loaded. */
  readonly #waiting = new Map<number, ApplyMessage[]>();
  /** Regions whose state the batch has, so that the database does not show it yet. */
  readonly #regionsInBatch = new Set<number>();
  #results: ApplyResult[] = [];
  #answers: (readonly [Proposal, CommandResult])[] = [];
  /** The commit time of each message in the batch. */
  #committedAtMs: number[] = [];

  constructor(options: ApplyWorkerOptions) {
    this.#options = options;
    this.#batch = options.kvEngine.batch();
    this.#writes = new TrailingWrites({ ...options, onFailure: options.onWriteFailure });
  }

  async handleBatch(messages: readonly ApplyMessage[]): Promise<void> {
    assert(this.#inHand.length === 0, 'no batch begins beside another');
    this.#inHand = messages;
    for (const message of messages) await this.#handle(message);
    await this.#flush();
    this.#inHand = [];
  }

  /** Resolves when every batch so far is written, and synced if it asked for that. */
  written(): Promise<void> {
    return this.#writes.written();
  }

  /** Makes everything applied durable, so that nothing has to be applied again. For a store that closes. */
  async checkpoint(): Promise<void> {
    for (const applier of this.#appliers.values()) {
      if (applier.state.durableIndex < applier.state.appliedIndex) this.#touched.add(applier);
    }
    if (this.#touched.size > 0) this.#mustSync = true;
    this.#mustWait = true;
    await this.#flush();
    await this.#writes.written();
  }

  /** Answers the commands that will not be applied: of the batch that a failure cut off, and those that waited for a machine. */
  abandon(reason: string): void {
    for (const message of [...this.#inHand, ...[...this.#waiting.values()].flat()]) {
      if (message.type !== 'apply') continue;
      for (const proposal of message.proposals ?? []) {
        if (proposal !== undefined) answerIfOpen(proposal.reply, failed(outcomeUnknown(reason)));
      }
    }
  }

  async #handle(message: ApplyMessage): Promise<void> {
    const waiting = this.#waiting.get(message.regionId);
    if (waiting !== undefined && message.type !== 'machineSettled') {
      waiting.push(message);
      return;
    }
    switch (message.type) {
      case 'machineSettled':
        this.#waiting.delete(message.regionId);
        for (const held of waiting ?? []) await this.#handle(held);
        return;
      case 'register':
        this.#register(message);
        return;
      case 'apply':
        // A machine's call may take many turns, for which no split or snapshot of another region may stay half done.
        if (this.#mustWait && this.#appliers.get(message.regionId)?.machine !== undefined) await this.#flush();
        return this.#apply(message);
      case 'beginSnapshot':
        this.#beginSnapshot(message);
        return;
      case 'finishSnapshot':
        this.#finishSnapshot(message.regionId);
        return;
      case 'destroy':
        this.#destroy(message);
        return;
      default:
        unreachable(message, 'apply message');
    }
  }

  #register({ regionId, peerId, region, applyState, hasData, merge }: Register): void {
    const { machines } = this.#options;
    this.#forget(regionId);
    const applier = new RegionApplier(peerId, region, applyState, machines.kinds, merge);
    this.#appliers.set(regionId, applier);
    if (hasData) applier.machine = machines.attach(region);
  }

  async #apply(message: Apply): Promise<void> {
    const { regionId, entries, proposals, responses } = message;
    const applier = this.#appliers.get(regionId);
    if (applier?.machine?.isLoading === true) {
      this.#waitFor(applier.machine, message);
      return;
    }
    // Rejects with why it cannot be loaded.
    if (applier?.machine?.isReady === false) await applier.machine.whenLoaded();
    if (applier === undefined) {
      // The peer was destroyed while its entries waited here; they may have been committed elsewhere.
      for (const proposal of proposals ?? []) {
        if (proposal !== undefined) this.#answers.push([proposal, failed(outcomeUnknown('the peer was destroyed'))]);
      }
      return;
    }
    let changes: ApplyChange[] = [];
    let entryBytes = 0;
    let bytesBefore = this.#batch.byteLength;
    let keysBefore = this.#batch.count;
    for (const [position, entry] of entries.entries()) {
      const proposal = proposals?.[position];
      entryBytes += entry.data.length;
      if (applier.isRemoved) {
        if (proposal !== undefined) this.#answers.push([proposal, failed(outcomeUnknown('the peer was removed'))]);
        continue;
      }
      const begun = applier.apply(entry, this.#batch, proposal?.request);
      const applied = 'steps' in begun ? await finishEntry(begun, this.#batch, this.#options.timers) : begun;
      if (applied.change !== undefined) {
        changes = [...changes, this.#followChange(applied.change)];
        this.#mustSync ||= applied.change.type !== 'confChangeRefused';
        this.#mustWait ||= this.#mustSync && applied.change.type !== 'compactLog';
      }
      this.#noteCall(applier, applied);
      const needsMachine = applied.isMachineReplaced === true || this.#lacksMachine(applier);
      if (applied.check !== undefined || needsMachine) {
        bytesBefore -= this.#batch.byteLength;
        keysBefore -= this.#batch.count;
        await (applied.check === undefined ? this.#gainMachine(applier) : this.#check(applier, applied.check));
        bytesBefore += this.#batch.byteLength;
        keysBefore += this.#batch.count;
      }
      if (proposal !== undefined) this.#answers.push([proposal, applied.result]);
    }
    const writtenBytes = this.#batch.byteLength - bytesBefore;
    const writtenKeys = this.#batch.count - keysBefore;
    this.#touched.add(applier);
    this.#committedAtMs.push(message.committedAtMs);
    const { appliedIndex: index, appliedTerm: term } = applier.state;
    this.#results.push({
      type: 'applied',
      regionId,
      index,
      term,
      entryBytes,
      writtenBytes,
      writtenKeys,
      changes,
      responses,
    });
    if (this.#batch.byteLength >= this.#options.maxBatchBytes) await this.#flush();
  }

  #waitFor(machine: MachineReplica, message: Apply): void {
    const { regionId } = message;
    this.#waiting.set(regionId, [message]);
    const settled = (): void => this.#options.onMachineSettled(regionId);
    machine.whenLoaded().then(settled, settled);
  }

  #noteCall({ machine }: RegionApplier, { isCallWritten }: AppliedEntry): void {
    if (isCallWritten === undefined || machine === undefined) return;
    this.#unwritten.add(machine);
    this.#mustSync ||= isCallWritten;
  }

  #lacksMachine(applier: RegionApplier): boolean {
    return applier.machine === undefined && this.#options.machines.kinds.ofRegion(applier.region) !== undefined;
  }

  /**
   * Attaches a machine to the region: after a split has left it exactly a machine's range, or after the machine has
   * replaced its records.
   */
  async #gainMachine(applier: RegionApplier): Promise<void> {
    this.#touched.add(applier);
    await this.#flush();
    applier.machine = this.#options.machines.attach(applier.region);
    await applier.machine?.whenLoaded();
  }

  /**
   * Brings the database to exactly this entry before it is hashed. Synced, so that a start never applies up to here over
   * data from after it and finds another hash.
   */
  async #check(applier: RegionApplier, step: ConsistencyStep): Promise<void> {
    const { consistency } = this.#options;
    if (step.type === 'verifyHash') {
      consistency.verify(applier.regionId, step.index, step.hash);
      return;
    }
    this.#touched.add(applier);
    this.#mustSync = true;
    await this.#flush();
    consistency.compute(applier.region, applier.peerId, applier.state.appliedIndex, step.isBackground, step.isLarge);
  }

  /**
   * Adds a change's effects on other regions to the batch: the tombstone of a merged region, or the new regions of a
   * split, except those of which this store has, or had, another peer.
   */
  #followChange(change: ApplyChange): ApplyChange {
    if (change.type === 'merge' && change.source !== undefined) this.#buryMerged(change.source, change.region);
    if (change.type !== 'split') return change;
    const { kvEngine, peerIdOf } = this.#options;
    return writeParts(change, this.#batch, (region) => {
      const existing = peerIdOf(region.id);
      const own = findPeerOnStore(region, this.#options.storeId)?.id;
      if (existing !== undefined && existing !== own) return true;
      return this.#regionsInBatch.has(region.id) || readRegionState(kvEngine, region.id) !== undefined;
    });
  }

  /**
   * Leaves a tombstone of a region that has become part of `merged`, in the batch that gives that one the range.
   *
   * @throws {RaftStoreError} with code `corrupted` where the region has not come as far as every replica had when the merge was
   * sealed: some of its writes would be missing.
   */
  #buryMerged(source: MergedSource, merged: metapb.Region): void {
    const { id } = source.region;
    if (this.#appliers.get(id)?.merge?.prepareIndex !== source.prepareIndex) {
      throw new RaftStoreError(
        'corrupted',
        `region ${id} is to become part of region ${merged.id}, and is not prepared`,
      );
    }
    this.#bury(source.region, merged);
  }

  #bury(source: metapb.Region, merged: metapb.Region): void {
    this.#forget(source.id);
    const region = withLaterEpoch(source, { confVer: 0, version: epochOf(merged).version });
    putRegionState(this.#batch, source.id, { state: raft_serverpb.PeerState.Tombstone, region });
    this.#regionsInBatch.add(source.id);
    this.#batch.delete(applyStateKey(source.id));
  }

  #beginSnapshot(message: BeginSnapshot): void {
    const { regionId, peerId, region, index, term } = message;
    const state = raft_serverpb.RaftApplyState.create({
      appliedIndex: index,
      appliedTerm: term,
      truncatedState: { index, term },
    });
    for (const source of message.merged) this.#bury(source, region);
    this.#options.consistency.dropData(region);
    this.#forget(regionId);
    this.#dropCache(region);
    const applier = new RegionApplier(peerId, region, state, this.#options.machines.kinds);
    this.#appliers.set(regionId, applier);
    this.#touched.add(applier);
    putRegionState(this.#batch, regionId, { state: raft_serverpb.PeerState.Applying, region });
    this.#regionsInBatch.add(regionId);
    this.#mustWait = true;
    this.#mustSync = true;
    this.#results.push({ type: 'snapshotBegun', regionId });
  }

  #finishSnapshot(regionId: number): void {
    const applier = this.#appliers.get(regionId);
    if (applier === undefined) return;
    applier.machine = this.#options.machines.attach(applier.region);
    putRegionState(this.#batch, regionId, { state: raft_serverpb.PeerState.Normal, region: applier.region });
    this.#mustWait = true;
    this.#mustSync = true;
    this.#results.push({ type: 'snapshotFinished', regionId });
  }

  #destroy(message: Destroy): void {
    const { regionId, peerId, finalEpoch } = message;
    const applier = this.#appliers.get(regionId);
    assert(applier === undefined || applier.peerId === peerId, 'only the peer itself is destroyed', {
      regionId,
      peerId,
    });
    this.#forget(regionId);
    const region = withLaterEpoch(applier?.region ?? message.region, finalEpoch);
    this.#dropCache(region);
    putRegionState(this.#batch, regionId, { state: raft_serverpb.PeerState.Tombstone, region });
    this.#regionsInBatch.add(regionId);
    this.#batch.delete(applyStateKey(regionId));
    this.#mustWait = true;
    this.#mustSync = true;
    this.#results.push({ type: 'tombstoned', regionId, peerId });
  }

  #dropCache(region: metapb.Region): void {
    if (this.#options.machines.kinds.ofRegion(region) !== undefined) this.#batch.delete(machineCacheKey(region.id));
  }

  #forget(regionId: number): void {
    const applier = this.#appliers.get(regionId);
    if (applier === undefined) return;
    this.#appliers.delete(regionId);
    this.#touched.delete(applier);
    if (applier.machine !== undefined) this.#unwritten.delete(applier.machine);
    this.#options.machines.detach(regionId);
  }

  /** Hands the batch to the engine, then answers its commands, so that a read after an answer sees the write. */
  async #flush(): Promise<void> {
    const sync = this.#mustSync || this.#bytesSinceSync >= this.#options.syncEveryBytes;
    for (const applier of this.#touched) applier.saveState(this.#batch, sync);
    this.#touched.clear();
    this.#regionsInBatch.clear();
    const mustWait = this.#mustWait;
    this.#mustSync = false;
    this.#mustWait = false;
    if (this.#batch.count > 0) await this.#write(sync, mustWait);
    for (const machine of this.#unwritten) machine.written();
    this.#unwritten.clear();
    const results = this.#results;
    const answers = this.#answers;
    this.#results = [];
    this.#answers = [];
    if (results.length > 0) this.#options.onResults(results);
    this.#recordTimes(answers);
    for (const [{ reply }, result] of answers) reply(result);
    await this.#writes.room();
  }

  #recordTimes(answers: readonly (readonly [Proposal, CommandResult])[]): void {
    const { clock, metrics } = this.#options;
    const nowMs = clock.monotonicMs();
    for (const committedAtMs of this.#committedAtMs) metrics.apply.record(nowMs - committedAtMs);
    this.#committedAtMs.length = 0;
    for (const [{ proposedAtMs, request }] of answers) {
      metrics.proposalApplied(nowMs - proposedAtMs, Math.max(1, request.requests.length));
    }
  }

  /** Resolves when the batch is written, or else after a turn of the loop, in which a write that is refused at once has failed. */
  #write(sync: boolean, mustWait: boolean): Promise<void> {
    const { kvEngine, timers } = this.#options;
    const batch = this.#batch;
    this.#batch = kvEngine.batch();
    this.#bytesSinceSync = sync ? 0 : this.#bytesSinceSync + batch.byteLength;
    const written = this.#writes.write(batch, { sync, isAwaited: mustWait });
    return mustWait ? written : Promise.race([written, nextTurn(timers)]);
  }
}
