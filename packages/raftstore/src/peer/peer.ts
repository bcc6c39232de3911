import { metapb, type raft_serverpb } from '@flotilla/protocol';
import { appendThread, applyThread, leaseMsOf, type Message, type RawNode, ReadLease, type Role } from '@flotilla/raft';
import { epochOf, findPeer, isInitialized } from '@flotilla/region';
import { type Logger, unreachable } from '@flotilla/runtime';
import type { ApplyResult } from '../apply/message.ts';
import { considerSleep } from '../hibernation/hibernation.ts';
import { Idleness } from '../hibernation/idleness.ts';
import { wake, wakeFor } from '../hibernation/waking.ts';
import type { MachineLeadership } from '../machine/region-machine.ts';
import { tickMerge } from '../merge/merge-driver.ts';
import { MergeProgress } from '../merge/merge-progress.ts';
import { hasSameStarts } from '../merge/possible-starts.ts';
import type { RegionStart } from '../merge/region-start.ts';
import type { PeerMessage } from '../raft-worker/message.ts';
import { failed, regionNotFound } from '../region-error.ts';
import type { RegionTaskResult } from '../region-worker/message.ts';
import type { SnapshotKey } from '../snapshot/snapshot-key.ts';
import { splitAtBoundaries } from '../split/boundary-split.ts';
import { BoundaryWatch } from '../split/boundary-watch.ts';
import { SizeEstimate } from '../split/size-estimate.ts';
import { considerSplit, followSplitCheck } from '../split/split-check.ts';
import { followSplit } from '../split/split-follow-up.ts';
import { prepareSplit } from '../split/split-preparation.ts';
import { RaftStoreError } from '../store-error.ts';
import { handleApplied } from './apply-follow-up.ts';
import { handleCommand, proposeGathered } from './command-proposer.ts';
import { CommitWatch } from './commit-watch.ts';
import { announceHash, beginComparison } from './consistency-check.ts';
import { carriesRange, handleNoMember, handleRaftMessage } from './incoming-message.ts';
import { JoinedWrites } from './joined-writes.ts';
import { LeaderContact } from './leader-contact.ts';
import { isBehind } from './leader-transfer.ts';
import { LeaderWatch } from './leader-watch.ts';
import { memberNotesOf } from './machine-fitness.ts';
import { askSoonAfterStart, askWhetherMember } from './membership-ask.ts';
import { sendRaftMessage } from './outgoing-message.ts';
import { OutstandingApply } from './outstanding-apply.ts';
import type { PeerContext } from './peer-context.ts';
import { PeerDestruction } from './peer-destruction.ts';
import type { PeerStorage } from './peer-storage.ts';
import { doPeriodicDuties } from './periodic-duties.ts';
import { ProposalQueue } from './proposal-queue.ts';
import { beginReadRound, failReads } from './read-admission.ts';
import { runRead } from './read-command.ts';
import { ReadQueue } from './read-queue.ts';
import { RegionFlow } from './region-flow.ts';
import type { AppliedReplica } from './replica.ts';
import { RoleWatch } from './role-watch.ts';
import { followOrder } from './scheduler-order.ts';
import type { SnapshotInstall } from './snapshot-install.ts';
import { advanceInstall, beginInstall, discardInstall, failInstall, resumeInstall } from './snapshot-installer.ts';
import { askForSnapshot } from './snapshot-request.ts';
import type { SnapshotSource } from './snapshot-source.ts';
import { Timetable } from './timetable.ts';
import { isUnfitToLead } from './unfit-store.ts';

/** The initial state of a peer. */
export interface PeerOptions {
  readonly context: PeerContext;
  readonly meta: metapb.Peer;
  /** Without peers while the region's range and members are not known. */
  readonly region: metapb.Region;
  readonly storage: PeerStorage;
  readonly node: RawNode;
  readonly appliedIndex: number;
  readonly snapshotSource: SnapshotSource;
}

/**
 * One replica of one region: the raft node, its storage, and the commands that wait for it. Every method runs in the raft
 * worker's loop and returns at once; what takes time is sent to others and comes back as a message.
 */
export class Peer implements AppliedReplica {
  readonly context: PeerContext;
  readonly node: RawNode;
  readonly storage: PeerStorage;
  readonly proposals = new ProposalQueue();
  readonly writes = new JoinedWrites();
  readonly reads: ReadQueue;
  /** `undefined` where reads are always confirmed by a round. */
  readonly lease: ReadLease | undefined;
  readonly logger: Logger;
  readonly outstanding: OutstandingApply;
  readonly timetable: Timetable;
  readonly leaderWatch: LeaderWatch;
  readonly leaderContact: LeaderContact;
  readonly commitWatch: CommitWatch;
  readonly sizeEstimate: SizeEstimate;
  readonly destruction: PeerDestruction = new PeerDestruction(this);
  readonly boundaries = new BoundaryWatch();
  readonly idleness: Idleness;
  readonly mergeProgress: MergeProgress;
  readonly flow: RegionFlow;
  readonly snapshotSource: SnapshotSource;
  /** Other members that the scheduler has told of, before the region lists them here. */
  readonly introduced = new Map<number, metapb.Peer>();
  readonly damagedMembers = new Set<number>();
  readonly membersBehind = new Set<number>();
  /** The latest conf_ver in messages received while the region was unknown here. This peer is a member as of that conf_ver. */
  introducedConfVer = 0;
  introducedStart: RegionStart | undefined;
  appliedIndex: number;
  /** The term of the entry applied last since the start; 0 before the first. */
  appliedTerm = 0;
  install: SnapshotInstall | undefined;
  merge: raft_serverpb.MergeState | undefined;
  #region: metapb.Region;
  #meta: metapb.Peer;
  readonly #roles = new RoleWatch(this);

  constructor(options: PeerOptions) {
    this.context = options.context;
    this.#meta = options.meta;
    this.#region = options.region;
    this.storage = options.storage;
    this.appliedIndex = options.appliedIndex;
    this.snapshotSource = options.snapshotSource;
    this.node = options.node;
    this.logger = options.context.logger.child({ regionId: options.region.id, peerId: options.meta.id });
    this.outstanding = new OutstandingApply(options.context, options.region.id);
    this.flow = new RegionFlow(options.context.runtime.clock.monotonicMs(), options.context.config.loadScale);
    const { config, runtime } = options.context;
    this.timetable = new Timetable(config, options.region.id);
    this.leaderWatch = new LeaderWatch(config);
    this.leaderContact = new LeaderContact(options.node, config);
    this.commitWatch = new CommitWatch(config);
    this.sizeEstimate = new SizeEstimate(config);
    this.idleness = new Idleness(config);
    this.mergeProgress = new MergeProgress(config);
    this.reads = new ReadQueue(
      runtime.random.fork(`reads ${options.region.id} ${options.meta.id}`).integer(0, 2 ** 32),
    );
    this.lease = config.leaseReads ? new ReadLease(leaseMsOf(config)) : undefined;
  }

  get regionId(): number {
    return this.#region.id;
  }

  /** The region as applied here; without peers while its range and members are not known. */
  get region(): metapb.Region {
    return this.#region;
  }

  set region(region: metapb.Region) {
    this.#region = region;
    this.#meta = findPeer(region, this.#meta.id) ?? this.#meta;
  }

  /** This peer, in the role that the region gives it. */
  get meta(): metapb.Peer {
    return this.#meta;
  }

  get isInitialized(): boolean {
    return isInitialized(this.region);
  }

  get isDamaged(): boolean {
    return this.context.damage.affects(this.#region);
  }

  get isDestroying(): boolean {
    return this.destruction.isDestroying;
  }

  get isLeader(): boolean {
    return this.node.isLeader;
  }

  /** The region's leader, when this peer knows one and where it is. */
  get leader(): metapb.Peer | undefined {
    return this.node.leader === 0 ? undefined : this.findPeer(this.node.leader);
  }

  get leaderlessMs(): number | undefined {
    return this.#roles.leaderlessMs;
  }

  get reportedLeader(): metapb.Peer | undefined {
    return this.leaderContact.isUnheard ? undefined : this.leader;
  }

  get term(): number {
    return this.node.term;
  }

  /** Held once an entry of the leader's own term is applied, and so everything that others had committed before. */
  get leadership(): MachineLeadership | undefined {
    if (!this.isLeader || this.appliedTerm !== this.term) return undefined;
    return { term: this.term, memberNotes: () => memberNotesOf(this) };
  }

  /** A member of the region, as it is applied here or as the scheduler told. */
  findPeer(peerId: number): metapb.Peer | undefined {
    return findPeer(this.region, peerId) ?? this.introduced.get(peerId);
  }

  introduce(members: readonly metapb.Peer[]): void {
    for (const member of members) {
      if (member.id !== this.meta.id && findPeer(this.region, member.id) === undefined) {
        this.introduced.set(member.id, member);
      }
    }
  }

  noteIntroduction(message: raft_serverpb.RaftMessage): void {
    if (this.isInitialized) return;
    const { confVer, version } = epochOf(message);
    this.introducedConfVer = Math.max(this.introducedConfVer, confVer);
    if (carriesRange(message) && version > (this.introducedStart?.version ?? 0)) {
      this.introducedStart = { key: Uint8Array.from(message.startKey), version };
    }
  }

  handle(message: PeerMessage): void {
    if (this.idleness.isAsleep && !this.isDestroying) wakeFor(this, message);
    switch (message.type) {
      case 'raftCommand':
        this.#noteWait(message.receivedAtMs);
        if (this.isDestroying) message.reply(failed(regionNotFound(this.regionId)));
        else handleCommand(this, message.request, message.reply);
        return;
      case 'raftMessage':
        this.flow.cost.noteMessage((message.message.message?.entries.length ?? 0) > 0);
        if (!this.isDestroying) handleRaftMessage(this, message.message, message.members);
        return;
      case 'start':
        this.#start();
        return;
      case 'logPersisted':
        this.#logPersisted(message.peerId, message.message);
        return;
      case 'applied':
        this.#applied(message.result);
        return;
      case 'logReset':
        if (message.peerId === this.meta.id) advanceInstall(this, 'resetLog');
        return;
      case 'regionTaskDone':
        this.#regionTaskDone(message.result);
        return;
      case 'splitRegion':
        prepareSplit(this, message.regionEpoch, message.splitKeys, message.reply);
        return;
      case 'order':
        if (!this.isDestroying) followOrder(this, message.order);
        return;
      case 'splitCheckDone':
        if (!this.isDestroying) followSplitCheck(this, message.result);
        return;
      case 'snapshotStatus':
        // Its files are of no use to anybody: the next one who needs a snapshot has one generated.
        if (message.outcome === 'damaged') this.snapshotSource.forget();
        if (message.outcome === 'delivered') this.snapshotSource.catchingUp.push(message.toPeerId);
        this.node.reportSnapshot(message.toPeerId, message.outcome === 'delivered' ? 'finished' : 'failed');
        return;
      case 'unreachable':
        this.node.reportUnreachable(message.toPeerId);
        return;
      case 'gcSnapshot':
        this.#collectSnapshots(message.keys);
        return;
      case 'commitAwaited':
        this.node.announceCommit();
        return;
      case 'comparisonDue':
        if (!this.isDestroying) beginComparison(this);
        return;
      case 'comparisonSettled':
        if (!this.isDestroying) announceHash(this, message.index, message.hash);
        return;
      case 'noMember':
        if (hasSameStarts(this, message.starts)) handleNoMember(this, message.peerId, message.epoch);
        return;
      case 'rangeContested':
        if (!this.isDestroying) askWhetherMember(this);
        return;
      case 'logDestroyed':
        if (message.peerId === this.meta.id) this.context.peerGone(this.regionId);
        return;
      default:
        unreachable(message, 'peer message');
    }
  }

  /** A base tick has passed. After a late one, a leader sends its heartbeats at once. */
  tick(isLate: boolean): void {
    if (this.isDestroying) return;
    this.node.setReluctant(isUnfitToLead(this.context) || this.context.stopping.isStopping || isBehind(this));
    // A region that is neither old nor new must not be led from here.
    if (!this.isResuming) {
      if (isLate) this.node.ping();
      this.node.tick();
    }
    this.#roles.tick();
    doPeriodicDuties(this);
    considerSplit(this);
    considerSleep(this);
    tickMerge(this);
  }

  /** Turns what the core has decided since the last time into effects. Called once per loop for each touched peer. */
  handleReady(): void {
    if (this.isDestroying) return;
    proposeGathered(this);
    if (this.install === undefined) this.context.reservedRegions.delete(this.regionId);
    const { leaseNowMs } = this.context;
    if (!this.reads.isEmpty) beginReadRound(this, leaseNowMs);
    if (!this.node.hasReady()) return;
    const ready = this.node.ready();
    // The time before the messages leave.
    if (ready.messages.length > 0) this.lease?.noteSent(this.node, leaseNowMs());
    for (const message of ready.messages) this.#emit(message);
    for (const { context, index } of ready.readStates) this.reads.confirm(context, index);
    if (ready.softState !== undefined) this.#followRole(ready.softState.role);
    this.runReads();
  }

  /** Answers the reads whose index is applied. */
  runReads(): void {
    // While a snapshot is being taken in, the data are neither old nor new.
    if (this.reads.isEmpty || this.install !== undefined) return;
    const { metrics, runtime } = this.context;
    for (const read of this.reads.takeReady(this.appliedIndex)) {
      metrics.readDone(runtime.clock.monotonicMs() - read.receivedAtMs);
      read.reply(runRead(read, this));
    }
  }

  /** Hands the core a response that was waiting for storage, or sends it to the peer it is for. */
  deliver(message: Message): void {
    if (message.to === this.meta.id) this.node.step(message);
    else this.send(message);
  }

  /** Sends to another peer of the region; a message to one that nobody knows is dropped. */
  send(message: Message): void {
    sendRaftMessage(this, message);
  }

  destroy(reason: string, finalEpoch?: metapb.RegionEpoch): void {
    this.destruction.destroy(reason, finalEpoch);
  }

  #collectSnapshots(keys: readonly SnapshotKey[]): void {
    const useless = this.context.snapshots.useless(
      keys,
      this.storage.truncated.index,
      this.snapshotSource.isGenerating,
    );
    if (useless.some((key) => key.direction === 'gen' && key.index === this.snapshotSource.index)) {
      this.snapshotSource.forget();
    }
    this.context.snapshots.collect(useless);
  }

  #regionTaskDone(result: RegionTaskResult): void {
    switch (result.type) {
      case 'generated':
        this.snapshotSource.generated(result);
        return;
      case 'applied':
        // A task of an earlier peer of this region may end here.
        if (result.index === this.install?.index) advanceInstall(this, 'replaceData');
        return;
      case 'damaged':
        discardInstall(this, result);
        return;
      case 'destroyed':
        return;
      case 'failed':
        // Nobody would ever get a snapshot from here.
        if (result.code === 'corruptedRecord') throw new RaftStoreError('corrupted', result.message);
        if (result.task === 'generate') this.snapshotSource.failed();
        else if (result.task === 'apply') failInstall(this, result);
        return;
      default:
        unreachable(result, 'region task result');
    }
  }

  /** Whether the peer is resuming a snapshot installation that a restart interrupted. The raft core does not know of it. */
  get isResuming(): boolean {
    return this.install !== undefined && this.install.message === undefined;
  }

  /** The only peer of a region campaigns at once; in larger regions the first peer to time out does. */
  #start(): void {
    askSoonAfterStart(this);
    if (this.install?.needsNewFiles === true) askForSnapshot(this);
    else if (this.install !== undefined) resumeInstall(this);
    else if (this.isSoleVoter) this.node.campaign();
  }

  get isSoleVoter(): boolean {
    const voters = this.region.peers.filter(({ role }) => role !== metapb.PeerRole.Learner);
    return voters.length === 1 && voters[0]?.id === this.meta.id;
  }

  #emit(message: Message): void {
    if (message.to === appendThread) this.append(message);
    else if (message.to === applyThread) this.outstanding.push(message.entries, this.proposals, message.responses);
    else this.send(message);
  }

  /** Queues a log write; while a snapshot is on its way in, it waits for that. */
  append(message: Message): void {
    if (this.install !== undefined && (!this.install.needsNewFiles || message.snapshot === undefined)) {
      this.install.held.push(message);
      return;
    }
    if (message.snapshot !== undefined) {
      beginInstall(this, message);
      return;
    }
    const { term, vote, commit } = message;
    const before = this.storage.hardState;
    const changesVote = term !== 0 && (term !== before.term || vote !== before.vote);
    const mustWrite = changesVote || message.entries.length > 0;
    if (!mustWrite) {
      // A commit index may be lost: it goes to disk with the next entries, and what is applied says how far it was at least.
      if (term !== 0) this.storage.followCommit(commit);
      if (message.responses.length === 0) return;
    }
    if (mustWrite && this.isLeader) this.flow.cost.noteLeaderAppend();
    const effect = { type: 'logPersisted', peerId: this.meta.id, message } as const;
    this.context.logWriter.add({ regionId: this.regionId, message: effect }, mustWrite, (batch) => {
      if (mustWrite) this.storage.append(batch, message.entries, { term, vote, commit });
    });
  }

  #logPersisted(peerId: number, message: Message): void {
    if (peerId !== this.meta.id || this.isDestroying) return;
    const last = message.entries.at(-1);
    if (last !== undefined) this.storage.persisted(last.index, last.term);
    for (const response of message.responses) this.deliver(response);
  }

  #applied(result: ApplyResult): void {
    switch (result.type) {
      case 'applied':
        this.outstanding.settle();
        if (!this.isDestroying) handleApplied(this, result);
        else for (const change of result.changes) if (change.type === 'split') followSplit(this, change);
        return;
      case 'snapshotBegun':
        advanceInstall(this, 'begin');
        return;
      case 'snapshotFinished':
        advanceInstall(this, 'finish');
        return;
      case 'tombstoned':
        if (result.peerId === this.meta.id) this.destruction.destroyLog();
        return;
      default:
        unreachable(result, 'apply result');
    }
  }

  #followRole(role: Role): void {
    const change = this.#roles.follow(role);
    if (change === undefined) return;
    const { isLeader } = this;
    if (this.idleness.isAsleep) wake(this);
    if (!isLeader && !this.reads.isEmpty) failReads(this);
    this.#roles.report();
    if (change !== 'elected') return;
    this.flow.restart(this.context.runtime.clock.monotonicMs());
    this.timetable.heartbeatSoon();
    splitAtBoundaries(this);
  }

  /** A command has been taken from the mailbox. */
  #noteWait(receivedAtMs: number | undefined): void {
    if (receivedAtMs === undefined) return;
    const { metrics, runtime } = this.context;
    metrics.propose.record(runtime.clock.monotonicMs() - receivedAtMs);
  }
}
