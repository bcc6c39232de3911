import { putApplyState, putRegionState, type WriteBatch } from '@flotilla/engine';
import { type errorpb, type metapb, raft_cmdpb, raft_serverpb } from '@flotilla/protocol';
import { type ConfChange, decodeConfChange, type Entry } from '@flotilla/raft';
import { epochOf, findPeer, isKeyInRegion, isSameEpoch } from '@flotilla/region';
import { assert, nextTurn, type Timers, withOwnBytes } from '@flotilla/runtime';
import type { CommandResult } from '../command-result.ts';
import { callResponse } from '../machine/call-answer.ts';
import { machineNotSplitOff } from '../machine/machine-check.ts';
import type { MachineKinds } from '../machine/machine-kinds.ts';
import type { AppliedCall, MachineReplica } from '../machine/machine-replica.ts';
import { changeMembers, leaveJoint, type MemberChangeOutcome, memberChangesOf } from '../membership/member-change.ts';
import { isMergeCommand, mergeUnderWay, planMergeStep } from '../merge/merge-plan.ts';
import { epochNotMatch, failed, invalidRequest, keyNotInRegion, staleCommand } from '../region-error.ts';
import { planSplit, splitRequestsOf } from '../split/split-plan.ts';
import { RaftStoreError } from '../store-error.ts';
import { applyWrites, type Operation, operationOf } from './command.ts';
import type { ApplyChange } from './message.ts';

const { AdminCmdType } = raft_cmdpb;

type Call = Extract<Operation, { type: 'call' }>;

/** A step of a consistency check that each replica takes at this entry. */
export type ConsistencyStep =
  | { readonly type: 'computeHash'; readonly isBackground: boolean; readonly isLarge: boolean }
  | { readonly type: 'verifyHash'; readonly index: number; readonly hash: Uint8Array };

/** The outcome of applying one entry. */
export interface AppliedEntry {
  readonly result: CommandResult;
  readonly change?: ApplyChange | undefined;
  readonly check?: ConsistencyStep | undefined;
  /** Whether a machine has written: what is not idempotent must not be applied again. */
  readonly isCallWritten?: boolean | undefined;
  /** Whether the machine has to be made anew from what it has written. */
  readonly isMachineReplaced?: boolean | undefined;
}

/** An entry of which only the first step is done. Nothing else may be applied, and the batch may not be written, before the last one. */
export interface UnfinishedEntry {
  readonly steps: Generator<void, AppliedEntry, void>;
}

/** Takes the remaining steps, one in each turn of the event loop. */
export async function finishEntry(
  { steps }: UnfinishedEntry,
  batch: WriteBatch,
  timers: Pick<Timers, 'defer'>,
): Promise<AppliedEntry> {
  for (;;) {
    batch.prepare?.();
    await nextTurn(timers);
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/**
 * Applies the entries of one region: the same entries in the same order give the same state on every replica, so nothing
 * here depends on the store, the clock or chance.
 */
export class RegionApplier {
  readonly regionId: number;
  readonly peerId: number;
  /** The region's state machine, if the region's range is that of a machine. */
  machine: MachineReplica | undefined;
  readonly #kinds: MachineKinds;
  #region: metapb.Region;
  #state: raft_serverpb.RaftApplyState;
  #merge: raft_serverpb.MergeState | undefined;
  /** The other regions of the last split. A request with an older epoch finds its key in one of them. */
  #siblings: readonly metapb.Region[] = [];

  constructor(
    peerId: number,
    region: metapb.Region,
    state: raft_serverpb.RaftApplyState,
    kinds: MachineKinds,
    merge?: raft_serverpb.MergeState,
  ) {
    this.#kinds = kinds;
    this.#merge = merge;
    this.regionId = region.id;
    this.peerId = peerId;
    this.#region = region;
    this.#state = state;
  }

  get region(): metapb.Region {
    return this.#region;
  }

  /** The state of the region's merge into its neighbour. */
  get merge(): raft_serverpb.MergeState | undefined {
    return this.#merge;
  }

  get state(): raft_serverpb.RaftApplyState {
    return this.#state;
  }

  /** Whether an applied entry removed this store's peer. Later entries of the log are not for that peer. */
  get isRemoved(): boolean {
    return findPeer(this.#region, this.peerId) === undefined;
  }

  /**
   * Adds one entry's effect to the batch. `request` is the entry's command where it is known without decoding.
   *
   * @throws {WireError} when the entry holds no command: replicas would differ if it were skipped.
   */
  apply(
    entry: Entry,
    batch: WriteBatch,
    request: raft_cmdpb.RaftCmdRequest | undefined,
  ): AppliedEntry | UnfinishedEntry {
    assert(entry.index === this.#state.appliedIndex + 1, 'entries are applied in log order', {
      regionId: this.regionId,
      index: entry.index,
      appliedIndex: this.#state.appliedIndex,
    });
    const { durableIndex, durableTerm, truncatedState } = this.#state;
    this.#state = { appliedIndex: entry.index, truncatedState, appliedTerm: entry.term, durableIndex, durableTerm };
    if (entry.type !== 'normal') return this.#applyConfChange(entry, entry.type, batch, request);
    if (entry.data.length === 0) return { result: failed(staleCommand(), entry.term) };
    return this.#applyCommand(entry, request ?? raft_cmdpb.RaftCmdRequest.decode(entry.data), batch);
  }

  /** Adds the applied index to the batch that holds the entries' effects; a synced batch makes all of them durable. */
  saveState(batch: WriteBatch, isSynced: boolean): void {
    if (isSynced) {
      const { appliedIndex, appliedTerm } = this.#state;
      this.#state = { ...this.#state, durableIndex: appliedIndex, durableTerm: appliedTerm };
    }
    putApplyState(batch, this.regionId, this.#state);
  }

  #applyCommand(entry: Entry, request: raft_cmdpb.RaftCmdRequest, batch: WriteBatch): AppliedEntry | UnfinishedEntry {
    // Regions keep the keys of a split or a merge for good.
    if (request.adminRequest !== undefined)
      return this.#applyAdmin(entry, request, withOwnBytes(request.adminRequest), batch);
    if (epochOfRequest(request).version !== epochOf(this.#region).version) {
      return this.#refuse(entry, this.#epochNotMatch());
    }
    if (this.#merge !== undefined) return this.#refuse(entry, mergeUnderWay());
    if (request.requests[0]?.cmdType === raft_cmdpb.CmdType.Call)
      return this.#applyCalls(entry, request.requests, batch);
    const outcome = applyWrites(request, this.#region, batch);
    if (!Array.isArray(outcome)) return this.#refuse(entry, outcome);
    return { result: succeeded(entry.term, { responses: outcome }) };
  }

  /** Applies calls of one machine, one behind the other: each has an answer of its own, and none depends on another's success. */
  #applyCalls(
    entry: Entry,
    requests: readonly raft_cmdpb.Request[],
    batch: WriteBatch,
  ): AppliedEntry | UnfinishedEntry {
    const calls: Call[] = [];
    for (const [position, request] of requests.entries()) {
      const operation = operationOf(request);
      if (operation?.type !== 'call') {
        return this.#refuse(entry, invalidRequest(`requests[${position}]`, 'calls are logged with calls alone'));
      }
      if (!isKeyInRegion(operation.key, this.#region)) {
        return this.#refuse(entry, keyNotInRegion(operation.key, this.#region));
      }
      calls.push(operation);
    }
    const steps = this.#callMachine(entry, calls, batch);
    const first = steps.next();
    return first.done === true ? first.value : { steps };
  }

  /** @throws {RaftStoreError} with code `internalError` for calls of a machine that other stores run and this one does not. */
  *#callMachine(entry: Entry, calls: readonly Call[], batch: WriteBatch): UnfinishedEntry['steps'] {
    const kind = this.#kinds.ofKey((calls[0] as Call).key);
    if (kind === undefined) {
      throw new RaftStoreError(
        'internalError',
        `region ${this.regionId}: this store lacks the machine of a logged call`,
      );
    }
    if (this.#kinds.ofRegion(this.#region) === undefined) return this.#refuse(entry, machineNotSplitOff(kind.name));
    const { machine } = this;
    assert(machine !== undefined, 'a region with the range of a machine has it', { regionId: this.regionId });
    const applied: AppliedCall[] = [];
    for (const { payload } of calls) applied.push(yield* machine.apply(payload, entry.index, batch));
    return {
      result: succeeded(entry.term, { responses: applied.map(({ answer }) => callResponse(answer)) }),
      isCallWritten: applied.some(({ hasWritten }) => hasWritten),
      isMachineReplaced: applied.some(({ isReplaced }) => isReplaced),
    };
  }

  #applyAdmin(
    entry: Entry,
    request: raft_cmdpb.RaftCmdRequest,
    admin: raft_cmdpb.AdminRequest,
    batch: WriteBatch,
  ): AppliedEntry {
    if (admin.cmdType === AdminCmdType.CompactLog && admin.compactLog !== undefined) {
      return this.#compactLog(entry, admin.compactLog);
    }
    if (admin.cmdType === AdminCmdType.ComputeHash) return computeHash(entry, admin);
    if (admin.cmdType === AdminCmdType.VerifyHash && admin.verifyHash !== undefined) {
      return verifyHash(entry, admin.verifyHash);
    }
    if (isMergeCommand(admin)) return this.#mergeStep(entry, epochOfRequest(request), admin, batch);
    if (this.#merge !== undefined) return this.#refuse(entry, mergeUnderWay());
    const parts = splitRequestsOf(admin);
    if (parts !== undefined) return this.#split(entry, epochOfRequest(request), admin.cmdType, parts, batch);
    return this.#refuse(entry, invalidRequest('adminRequest', 'not an admin command that is logged'));
  }

  /** Epochs do not matter here: the log's start means the same after any split or membership change. */
  #compactLog(entry: Entry, request: raft_cmdpb.CompactLogRequest): AppliedEntry {
    const { compactIndex: index, compactTerm: term } = request;
    const result = succeeded(entry.term, {
      adminResponse: raft_cmdpb.AdminResponse.create({
        cmdType: AdminCmdType.CompactLog,
        compactLog: raft_cmdpb.CompactLogResponse.create(),
      }),
    });
    if (index <= (this.#state.truncatedState?.index ?? 0) || index >= entry.index) return { result };
    const truncated = { index, term };
    this.#state = { ...this.#state, truncatedState: truncated };
    return { result, change: { type: 'compactLog', truncated } };
  }

  /** Applies a step of a merge. On a commit, the apply worker updates the source region's records. */
  #mergeStep(entry: Entry, epoch: metapb.RegionEpoch, admin: raft_cmdpb.AdminRequest, batch: WriteBatch): AppliedEntry {
    const change = planMergeStep(this.#region, this.#merge, { epoch, admin, index: entry.index });
    if (change.type === 'refused') return this.#refuse(entry, change.error);
    const { merge, region } = change;
    this.#region = region;
    this.#merge = merge;
    const { Merging, Normal } = raft_serverpb.PeerState;
    putRegionState(batch, this.regionId, { state: merge === undefined ? Normal : Merging, region, merge });
    const adminResponse = raft_cmdpb.AdminResponse.create({ cmdType: admin.cmdType, merge: { region } });
    return { result: succeeded(entry.term, { adminResponse }), change };
  }

  /** Shrinks the region to the keys before the first split key. The apply worker writes the new regions. */
  #split(
    entry: Entry,
    epoch: metapb.RegionEpoch,
    cmdType: raft_cmdpb.AdminCmdType,
    requests: readonly raft_cmdpb.SplitRequest[],
    batch: WriteBatch,
  ): AppliedEntry {
    if (!isSameEpoch(epoch, epochOf(this.#region))) return this.#refuse(entry, this.#epochNotMatch());
    const plan = planSplit(this.#region, epoch, requests);
    if (plan.type === 'refused') return this.#refuse(entry, plan.error);
    const { regions } = plan;
    const [left, ...siblings] = regions;
    assert(left !== undefined, 'a split leaves the region a part', { regionId: this.regionId });
    this.#region = left;
    this.#siblings = siblings;
    putRegionState(batch, this.regionId, { state: raft_serverpb.PeerState.Normal, region: left });
    const split = raft_cmdpb.SplitResponse.create({ regions });
    const result = succeeded(entry.term, { adminResponse: raft_cmdpb.AdminResponse.create({ cmdType, split }) });
    return { result, change: { type: 'split', regions, leftOut: [] } };
  }

  #applyConfChange(
    entry: Entry,
    type: Exclude<Entry['type'], 'normal'>,
    batch: WriteBatch,
    known: raft_cmdpb.RaftCmdRequest | undefined,
  ): AppliedEntry {
    const confChange = decodeConfChange(type, entry.data);
    assert(confChange !== undefined, 'a committed change of membership can be decoded', { index: entry.index });
    // Without a request it is the leader's own: it leaves the joint configuration.
    if (confChange.context.length === 0) {
      return this.#followMemberChange(entry, confChange, leaveJoint(this.#region), batch, undefined);
    }
    const request = known ?? raft_cmdpb.RaftCmdRequest.decode(confChange.context);
    const { adminRequest } = request;
    if (this.#merge !== undefined) return this.#refuseChange(entry, mergeUnderWay());
    if (epochOfRequest(request).confVer !== epochOf(this.#region).confVer) {
      return this.#refuseChange(entry, epochNotMatch([this.#region]));
    }
    const asked = memberChangesOf(adminRequest ?? raft_cmdpb.AdminRequest.create());
    const outcome = asked.type === 'refused' ? asked : changeMembers(this.#region, asked.changes);
    return this.#followMemberChange(entry, confChange, outcome, batch, adminRequest?.cmdType);
  }

  #followMemberChange(
    entry: Entry,
    confChange: ConfChange,
    outcome: MemberChangeOutcome,
    batch: WriteBatch,
    cmdType: raft_cmdpb.AdminCmdType = AdminCmdType.ChangePeerV2,
  ): AppliedEntry {
    if (outcome.type === 'refused') return this.#refuseChange(entry, outcome.error);
    const { region } = outcome;
    this.#region = region;
    // A start must not find a region whose members this store is not among.
    const { Normal, Tombstone } = raft_serverpb.PeerState;
    putRegionState(batch, this.regionId, { state: this.isRemoved ? Tombstone : Normal, region });
    const changePeer = raft_cmdpb.ChangePeerResponse.create({ region });
    const adminResponse = raft_cmdpb.AdminResponse.create({ cmdType, changePeer });
    return { result: succeeded(entry.term, { adminResponse }), change: { type: 'confChange', confChange, region } };
  }

  #refuseChange(entry: Entry, error: errorpb.Error): AppliedEntry {
    return { result: failed(error, entry.term), change: { type: 'confChangeRefused' } };
  }

  #epochNotMatch(): errorpb.Error {
    return epochNotMatch([this.#region, ...this.#siblings]);
  }

  #refuse(entry: Entry, error: errorpb.Error): AppliedEntry {
    return { result: failed(error, entry.term) };
  }
}

/** The epoch that the command's sender knew. */
export function epochOfRequest(request: raft_cmdpb.RaftCmdRequest): metapb.RegionEpoch {
  return epochOf(request.header ?? {});
}

function computeHash({ index, term }: Entry, admin: raft_cmdpb.AdminRequest): AppliedEntry {
  const { isBackground = false, isLarge = false } = admin.computeHash ?? {};
  const { ComputeHash: cmdType } = AdminCmdType;
  const adminResponse = raft_cmdpb.AdminResponse.create({ cmdType, computeHash: { index } });
  return { result: succeeded(term, { adminResponse }), check: { type: 'computeHash', isBackground, isLarge } };
}

function verifyHash({ term }: Entry, { index, hash }: raft_cmdpb.VerifyHashRequest): AppliedEntry {
  const { VerifyHash: cmdType } = AdminCmdType;
  const adminResponse = raft_cmdpb.AdminResponse.create({ cmdType, verifyHash: {} });
  return { result: succeeded(term, { adminResponse }), check: { type: 'verifyHash', index, hash } };
}

function succeeded(
  term: number,
  fields: Pick<Partial<raft_cmdpb.RaftCmdResponse>, 'responses' | 'adminResponse'>,
): CommandResult {
  const header = raft_cmdpb.RaftResponseHeader.create({ currentTerm: term });
  return { response: { header, responses: fields.responses ?? [], adminResponse: fields.adminResponse } };
}
