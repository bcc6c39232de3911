import { metapb } from '@flotilla/protocol';
import { epochOf, isJoint } from '@flotilla/region';
import {
  judgeStep,
  type OperatorRecord,
  type OperatorStep,
  promotedBy,
  type RegionOperator,
  type RegionReport,
  requestOf,
  type StepProgress,
  type StepRequest,
} from '@flotilla/scheduler-client';
import type { OperatorKind } from '../view/cluster-view.ts';
import type { Changes } from './influence-ledger.ts';
import { hasPeer, type Priority } from './operator-plan.ts';

/** An operator with the attributes by which the controller admits and limits it. */
export interface ScheduledOperator extends RegionOperator {
  readonly source: string;
  /** The reason for the operator. */
  readonly purpose: string;
  readonly kinds: readonly OperatorKind[];
  readonly priority: Priority;
  /** The region's epoch that it was planned for; undefined when it goes on whatever else happens to the region. */
  readonly epoch: metapb.RegionEpoch | undefined;
}

/** The controller's state of a running operator. */
export interface RunningOperator {
  readonly operator: ScheduledOperator;
  /** Monotonic milliseconds. */
  readonly startedAtMs: number;
  finishedSteps: number;
  /** When the region's leader was last asked for the present step. */
  askedAtMs: number;
  /** When the leader first refused a step for a reason that may pass, and which step that was. */
  refusedSince?: { readonly step: number; readonly atMs: number };
  /** The influence of the unfinished steps. */
  changes: Changes;
  /** The other half of a merge. */
  companion: RunningOperator | undefined;
}

/** The store conditions that decide whether a step is possible. */
export interface StepContext {
  isStoreDown(storeId: number): boolean;
  /** Whether leadership may go to the store. */
  mayLead(storeId: number): boolean;
}

const { Voter } = metapb.PeerRole;

/** Passes the steps that a report shows done; returns whether all are. */
export function passFinished(running: RunningOperator, report: RegionReport): boolean {
  const { steps } = running.operator;
  for (let step = steps[running.finishedSteps]; step !== undefined; step = steps[running.finishedSteps]) {
    if (judgeStep(step, report) !== 'finished') return false;
    running.finishedSteps += 1;
  }
  return true;
}

/** Why the present step can never be done, if it cannot. */
export function hopelessness(step: OperatorStep, report: RegionReport, context: StepContext): string | undefined {
  const progress: StepProgress = judgeStep(step, report);
  if (typeof progress === 'object') return progress.impossible;
  if (!('peer' in step)) return undefined;
  const { id, storeId } = step.peer;
  if (step.type === 'removePeer' && report.leader.id === id) return `the peer on store ${storeId} leads the region`;
  if (step.type === 'transferLeader' && context.isStoreDown(storeId)) return `store ${storeId} is down`;
  const isAddition = step.type === 'addPeer' || step.type === 'addLearner';
  const isThere = report.region.peers.some((peer) => peer.id === id);
  return isAddition && !isThere && context.isStoreDown(storeId) ? `store ${storeId} is down` : undefined;
}

/** Whether the region's membership was changed from outside the operator since it was planned. */
export function isOvertaken({ steps, epoch }: ScheduledOperator, { region }: RegionReport): boolean {
  if (epoch === undefined) return false;
  let own = 0;
  for (const step of steps) {
    // A joint change counts in a way of its own.
    if (step.type === 'changePeers') return false;
    if (showsChange(step, region)) own += 1;
  }
  return epochOf(region).confVer - epoch.confVer > own;
}

/** The request for the leader. If the step leaves the successor open, a peer that may lead is chosen. */
export function requestFor(step: OperatorStep, report: RegionReport, context: StepContext): StepRequest {
  if (step.type === 'changePeers' && !isJoint(report.region)) {
    // A voter that lags counts for a quorum that it cannot help to reach.
    if (promotedBy(step.changes).some((peer) => hasPeer(report.pendingPeers, peer))) return {};
  }
  if (step.type !== 'evictLeader') return requestOf(step, report);
  const willing = report.region.peers.filter(({ storeId }) => context.mayLead(storeId));
  const request = requestOf(step, { ...report, region: { ...report.region, peers: willing } });
  // Where every other store objects, the region still has to get rid of its leader.
  return request.transferLeader === undefined ? requestOf(step, report) : request;
}

/** The operator's progress, for display. */
export function recordOf({ operator, finishedSteps, startedAtMs }: RunningOperator): Omit<OperatorRecord, 'status'> {
  return { operator, finishedSteps, createdAtMs: startedAtMs, endedAtMs: undefined, reason: '' };
}

function showsChange(step: OperatorStep, region: metapb.Region): boolean {
  if (!('peer' in step)) return false;
  const member = region.peers.find(({ id }) => id === step.peer.id);
  if (step.type === 'addPeer' || step.type === 'addLearner') return member !== undefined;
  if (step.type === 'promoteLearner') return member?.role === Voter;
  return step.type === 'removePeer' && member === undefined;
}
