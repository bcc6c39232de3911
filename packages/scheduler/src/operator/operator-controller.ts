import { type metapb, schedulerpb } from '@flotilla/protocol';
import { epochOf, isSameEpoch } from '@flotilla/region';
import type { Runtime } from '@flotilla/runtime';
import {
  describeStep,
  OperatorHistory,
  type OperatorRecord,
  type OperatorStep,
  promotedBy,
  type RegionReport,
  type StepRequest,
} from '@flotilla/scheduler-client';
import type { PlacementSettings } from '../settings/placement-settings.ts';
import type { Influence, OperatorKind, OperatorsUnderWay } from '../view/cluster-view.ts';
import type { RegionView } from '../view/region-view.ts';
import { changesOf, InfluenceLedger } from './influence-ledger.ts';
import { hasPeer, type OperatorPlan, type Priority, withPeerIds } from './operator-plan.ts';
import { RefusalPauses } from './refusal-pauses.ts';
import {
  hopelessness,
  isOvertaken,
  passFinished,
  type RunningOperator,
  recordOf,
  requestFor,
  type ScheduledOperator,
  type StepContext,
} from './running-operator.ts';
import { StoreLimits } from './store-limits.ts';

/** The dependencies of the operator controller. */
export interface OperatorControllerOptions extends StepContext {
  readonly runtime: Runtime;
  readonly settings: () => PlacementSettings;
  readonly regionById: (regionId: number) => RegionView | undefined;
  /** An id that was never given out; undefined while more are being reserved. */
  readonly tryAllocateId: () => number | undefined;
  /** Hears of each operator that has ended. */
  readonly onEnd?: (operator: ScheduledOperator) => void;
}

/** The outcome of submitting a plan: the operator, or the reason for its refusal. */
export type SubmitOutcome =
  | { readonly type: 'running'; readonly operator: ScheduledOperator }
  | { readonly type: 'refused'; readonly reason: string };

/** A request that goes to a region's leader beside its reports. */
export interface PushedRequest {
  readonly report: RegionReport;
  readonly request: StepRequest;
}

const { SUCCESS, TIMEOUT, CANCEL, REPLACE, RUNNING } = schedulerpb.OperatorStatus;
const ranks: Readonly<Record<Priority, number>> = { low: 0, normal: 1, high: 2 };

/** A change of leader or a promotion takes a moment, and is asked for again sooner. */
const repeatAfterMs = { quick: 2000, slow: 5000 } as const;

/** An overdue operator whose region does not report is given up after so long: it might be done. */
const mostOverdueMs = 600_000;

/** Operators that one region may have, the one under way included. */
const mostOfRegion = 64;

/**
 * The changes of regions that are under way, one for each region. Leaders are asked for the present step in the answer to each
 * report, and between reports again and again, because any answer may be lost; a report that shows it done leads to the next.
 */
export class OperatorController implements OperatorsUnderWay {
  readonly #options: OperatorControllerOptions;
  readonly #running = new Map<number, RunningOperator>();
  /** The operators queued behind each region's running one, in order. */
  readonly #waiting = new Map<number, ScheduledOperator[]>();
  readonly #counts = new Map<OperatorKind, number>();
  readonly #influence = new InfluenceLedger();
  readonly #limits: StoreLimits;
  readonly #pauses: RefusalPauses;
  readonly #ended = new OperatorHistory();
  /** Overdue operators that were given up before their regions reported, by region. */
  readonly #unjudged = new Map<number, RunningOperator>();

  constructor(options: OperatorControllerOptions) {
    this.#options = options;
    this.#limits = new StoreLimits(options.runtime.clock, () => options.settings().storeLimitPerMin);
    this.#pauses = new RefusalPauses(options.runtime.clock, () => this.#quickStepMs());
  }

  has(regionId: number): boolean {
    return this.#running.has(regionId);
  }

  count(kind: OperatorKind): number {
    return this.#counts.get(kind) ?? 0;
  }

  unfinishedSteps(regionId: number): readonly OperatorStep[] {
    const running = this.#running.get(regionId);
    return running?.operator.steps.slice(running.finishedSteps) ?? [];
  }

  influenceOn(storeId: number): Influence {
    return this.#influence.on(storeId);
  }

  isLimitSpent(storeId: number): boolean {
    return this.#limits.isSpent(storeId);
  }

  /**
   * Begins what was planned, in the place of an operator of lower priority; a merge with both its halves, or not at all. `takeId`
   * gives ids that were allocated for it.
   */
  submit(plan: OperatorPlan, takeId: () => number | undefined = this.#options.tryAllocateId): SubmitOutcome {
    const halves = plan.companion === undefined ? [plan] : [plan, plan.companion];
    for (const half of halves) {
      const reason = this.#refusal(half);
      if (reason !== undefined) return { type: 'refused', reason };
    }
    const operators = halves.map((half) => this.#identify(half, takeId));
    const [first, second] = operators;
    if (first === undefined || operators.includes(undefined))
      return { type: 'refused', reason: 'ids are being reserved' };
    const entry = this.#start(first);
    if (second !== undefined) {
      entry.companion = this.#start(second);
      entry.companion.companion = entry;
    }
    return { type: 'running', operator: first };
  }

  /** Queues steps behind a region's running operator, without checking them. Returns `full` if the queue is full. */
  append(region: RegionView, id: number, steps: readonly OperatorStep[]): 'accepted' | 'full' {
    const regionId = region.region.id;
    const operator: ScheduledOperator = {
      ...{ id, regionId, steps, kind: 'admin', kinds: ['admin', 'region'], priority: 'high', epoch: undefined },
      source: 'order',
      purpose: 'it was ordered',
      timeoutMs: this.#options.settings().peerOperatorTimeoutSec * 1000,
    };
    const waiting = this.#waiting.get(regionId) ?? [];
    if (waiting.length + Number(this.has(regionId)) >= mostOfRegion) return 'full';
    if (this.has(regionId)) this.#waiting.set(regionId, [...waiting, operator]);
    else this.#start(operator);
    return 'accepted';
  }

  /** Goes on with an operator that an earlier scheduler began; the region's next report shows how far it has come. */
  resume(operator: ScheduledOperator): void {
    if (this.#options.regionById(operator.regionId) === undefined) this.#options.onEnd?.(operator);
    else this.#start(operator);
  }

  /** Judges a region's operator by its leader's report, which may name an order that it has refused, and says what to ask the leader for. */
  advance(report: RegionReport, refused?: schedulerpb.RefusedOrder): StepRequest {
    const regionId = report.region.id;
    this.#judgeLate(report);
    for (let running = this.#running.get(regionId); running !== undefined; running = this.#running.get(regionId)) {
      const ending = this.#judge(running, report) ?? this.#judgeRefusal(running, refused);
      if (ending === undefined) return this.#ask(running, report);
      this.#end(running, ...ending);
    }
    return {};
  }

  /** Ends the operators of regions that are no more, as the regions were merged or split away. */
  forgetRegion(regionId: number): void {
    this.#unjudged.delete(regionId);
    this.cancelAll(regionId, 'the region no longer exists');
  }

  /** The requests that are due again, between the reports. */
  dueRequests(): PushedRequest[] {
    const nowMs = this.#nowMs();
    const due: PushedRequest[] = [];
    for (const running of [...this.#running.values()]) {
      const overdueMs = nowMs - running.startedAtMs - running.operator.timeoutMs;
      if (overdueMs > mostOverdueMs) {
        this.#unjudged.set(running.operator.regionId, running);
        this.#end(running, TIMEOUT, timeoutReason(running));
      }
      const step = running.operator.steps[running.finishedSteps];
      if (overdueMs > 0 || step === undefined) continue;
      const isQuick = ['transferLeader', 'evictLeader', 'promoteLearner', 'changePeers'].includes(step.type);
      if (nowMs - running.askedAtMs < (isQuick ? repeatAfterMs.quick : repeatAfterMs.slow)) continue;
      const pushed = this.currentRequest(running.operator.regionId);
      if (pushed !== undefined) due.push(pushed);
    }
    return due;
  }

  /** The request to send to a region's last reported leader. `undefined` if there is no request or no known leader. */
  currentRequest(regionId: number): PushedRequest | undefined {
    const running = this.#running.get(regionId);
    const view = this.#options.regionById(regionId);
    if (running === undefined || view?.leader === undefined) return undefined;
    const report = { ...view, leader: view.leader };
    const request = this.#ask(running, report);
    return Object.keys(request).length === 0 ? undefined : { report, request };
  }

  /** Ends everything of a region; returns how many operators that were. */
  cancelAll(regionId: number, reason = 'cancelled'): number {
    const waiting = this.#waiting.get(regionId) ?? [];
    this.#waiting.delete(regionId);
    for (const operator of waiting) this.#record(this.#entryOf(operator), CANCEL, reason);
    const running = this.#running.get(regionId);
    if (running !== undefined) this.#end(running, CANCEL, reason);
    return waiting.length + Number(running !== undefined);
  }

  /** Ends the running operators that have yet to give a store a voter. If the store is lost, they would wait until their time is up. */
  cancelArrivals(storeId: number, reason: string): void {
    const arrives = (step: OperatorStep): boolean => {
      if (step.type === 'changePeers') return promotedBy(step.changes).some((peer) => peer.storeId === storeId);
      const isArrival = step.type === 'addPeer' || step.type === 'addLearner' || step.type === 'promoteLearner';
      return isArrival && step.peer.storeId === storeId;
    };
    for (const [regionId, running] of [...this.#running]) {
      if (this.unfinishedSteps(regionId).some(arrives)) this.#end(running, CANCEL, reason);
    }
  }

  /** Ends one operator, unless it has ended. */
  cancel(operatorId: number, reason = 'cancelled', status: schedulerpb.OperatorStatus = CANCEL): void {
    for (const running of this.#running.values()) {
      if (running.operator.id !== operatorId) continue;
      this.#end(running, status, reason);
      return;
    }
    for (const [regionId, waiting] of this.#waiting) {
      const operator = waiting.find(({ id }) => id === operatorId);
      if (operator === undefined) continue;
      this.#waiting.set(
        regionId,
        waiting.filter((other) => other !== operator),
      );
      this.#record(this.#entryOf(operator), status, reason);
      return;
    }
  }

  /** Ends a region's operator if its time is up, without waiting for a report that might show it done. */
  expire(regionId: number): void {
    const running = this.#running.get(regionId);
    if (running !== undefined && this.#isOverdue(running)) this.#end(running, TIMEOUT, timeoutReason(running));
  }

  /** The store of `nextAddedPeer`. */
  nextAddition(region: RegionView): number | undefined {
    return this.nextAddedPeer(region)?.storeId;
  }

  /** The peer that a region's operator is to add next, while the region does not have it. */
  nextAddedPeer({ region }: RegionView): metapb.Peer | undefined {
    const running = this.#running.get(region.id);
    const step = running?.operator.steps[running.finishedSteps];
    if (step?.type !== 'addLearner' && step?.type !== 'addPeer') return undefined;
    return hasPeer(region.peers, step.peer) ? undefined : step.peer;
  }

  /** The running operator of a region. */
  runningOn(regionId: number): ScheduledOperator | undefined {
    return this.#running.get(regionId)?.operator;
  }

  /** The region's operator that is under way, else the one that ended last. */
  latest(regionId: number): OperatorRecord | undefined {
    const running = this.#running.get(regionId);
    return running === undefined ? this.#ended.latest(regionId) : { ...recordOf(running), status: RUNNING };
  }

  byId(operatorId: number): OperatorRecord | undefined {
    return this.unended().find(({ operator }) => operator.id === operatorId) ?? this.#ended.byId(operatorId);
  }

  /** Every operator that has not ended. */
  unended(): OperatorRecord[] {
    const waiting = [...this.#waiting.values()].flat().map((operator) => this.#entryOf(operator));
    return [...this.#running.values(), ...waiting].map((entry) => ({ ...recordOf(entry), status: RUNNING }));
  }

  /** The operators that ended last, the latest first. */
  recentlyEnded(): OperatorRecord[] {
    return this.#ended.recent();
  }

  #refusal({ regionId, epoch, priority, source, steps }: OperatorPlan): string | undefined {
    const region = this.#options.regionById(regionId);
    if (region === undefined) return `region ${regionId} is unknown`;
    if (!isSameEpoch(epochOf(region.region), epoch)) return `region ${regionId} has changed meanwhile`;
    if (this.#pauses.has(regionId, source)) return `the leader of region ${regionId} has just refused such an operator`;
    const running = this.#running.get(regionId)?.operator;
    if (running !== undefined && ranks[running.priority] >= ranks[priority]) {
      return `region ${regionId} has operator ${running.id} under way`;
    }
    const spent = addedStores(steps).find((storeId) => this.#limits.isSpent(storeId));
    return spent === undefined ? undefined : `store ${spent} gets no more replicas for now`;
  }

  #identify(plan: OperatorPlan, tryTakeId: () => number | undefined): ScheduledOperator | undefined {
    let isShort = false;
    const takeId = (): number => {
      const id = tryTakeId();
      isShort ||= id === undefined;
      return id ?? 0;
    };
    const id = takeId();
    const steps = withPeerIds(plan.steps, takeId);
    if (isShort) return undefined;
    const { regionId, source, reason, kinds, priority, epoch } = plan;
    const { peerOperatorTimeoutSec, leaderOperatorTimeoutSec } = this.#options.settings();
    const timeoutMs = (kinds.includes('region') ? peerOperatorTimeoutSec : leaderOperatorTimeoutSec) * 1000;
    const kind = kinds[0] ?? 'region';
    return { id, regionId, kind, kinds, steps, timeoutMs, source, purpose: reason, priority, epoch };
  }

  #start(operator: ScheduledOperator): RunningOperator {
    const replaced = this.#running.get(operator.regionId);
    if (replaced !== undefined) this.#end(replaced, REPLACE, `operator ${operator.id} takes its place`, false);
    const running = this.#entryOf(operator);
    this.#running.set(operator.regionId, running);
    for (const kind of operator.kinds) this.#counts.set(kind, this.count(kind) + 1);
    for (const storeId of addedStores(operator.steps)) this.#limits.take(storeId);
    const region = this.#options.regionById(operator.regionId);
    if (region !== undefined) this.#recount(running, region);
    const { regionId, source, id: operatorId, purpose: reason } = operator;
    // Split keys are users' keys, which stay out of the log.
    const what = operator.steps
      .map((step) => (step.type === 'splitRegion' ? 'split' : describeStep(step)))
      .join(', then ');
    this.#options.runtime.logger.info('an operator begins', { regionId, operatorId, source, what, reason });
    return running;
  }

  /** Marks an operator that expired without a report as successful if the region's next report shows it done. */
  #judgeLate(report: RegionReport): void {
    const running = this.#unjudged.get(report.region.id);
    if (running === undefined) return;
    this.#unjudged.delete(report.region.id);
    if (passFinished(running, report)) this.#record(running, SUCCESS, '');
  }

  /** How the operator ends, if it does. */
  #judge(running: RunningOperator, report: RegionReport): [schedulerpb.OperatorStatus, string] | undefined {
    const finishedSteps = running.finishedSteps;
    if (passFinished(running, report)) return [SUCCESS, ''];
    if (running.finishedSteps !== finishedSteps) this.#recount(running, report);
    if (this.#isOverdue(running)) return [TIMEOUT, timeoutReason(running)];
    const step = running.operator.steps[running.finishedSteps] as OperatorStep;
    const hopeless = hopelessness(step, report, this.#options);
    if (hopeless !== undefined) return [CANCEL, hopeless];
    return isOvertaken(running.operator, report)
      ? [CANCEL, 'somebody else changed the members of the region']
      : undefined;
  }

  /** Ends an operator whose present step the leader refuses for good, or goes on refusing: it keeps all others from the region. */
  #judgeRefusal(
    running: RunningOperator,
    refused: schedulerpb.RefusedOrder | undefined,
  ): [schedulerpb.OperatorStatus, string] | undefined {
    const { finishedSteps: step, operator } = running;
    if (refused?.operatorId !== operator.id || refused.operatorStep !== step) return undefined;
    if (running.refusedSince?.step !== step) running.refusedSince = { step, atMs: this.#nowMs() };
    if (!refused.isFinal && this.#nowMs() - running.refusedSince.atMs < 2 * this.#quickStepMs()) return undefined;
    if (operator.kind !== 'admin') this.#pauses.begin(operator.regionId, operator.source);
    return [CANCEL, `the leader of region ${operator.regionId} refused: ${refused.reason}`];
  }

  /** The time for a step that moves no data. */
  #quickStepMs(): number {
    return this.#options.settings().leaderOperatorTimeoutSec * 1000;
  }

  #ask(running: RunningOperator, report: RegionReport): StepRequest {
    const step = running.operator.steps[running.finishedSteps];
    running.askedAtMs = this.#nowMs();
    const request = step === undefined ? {} : requestFor(step, report, this.#options);
    if (Object.keys(request).length === 0) return request;
    return { ...request, operatorId: running.operator.id, operatorStep: running.finishedSteps };
  }

  /** Ends an operator, and with it the other half of a merge; the region's next queued operator starts. */
  #end(running: RunningOperator, status: schedulerpb.OperatorStatus, reason: string, startsNext = true): void {
    const { regionId } = running.operator;
    if (this.#running.get(regionId) !== running) return;
    this.#running.delete(regionId);
    for (const kind of running.operator.kinds) this.#counts.set(kind, this.count(kind) - 1);
    this.#influence.add(running.changes, -1);
    this.#record(running, status, reason);
    // The other half has nothing in its place: it was given up.
    if (running.companion !== undefined) this.#end(running.companion, status === REPLACE ? CANCEL : status, reason);
    const [next, ...rest] = this.#waiting.get(regionId) ?? [];
    if (next === undefined || !startsNext) return;
    if (rest.length === 0) this.#waiting.delete(regionId);
    else this.#waiting.set(regionId, rest);
    this.#start(next);
  }

  #record(running: RunningOperator, status: schedulerpb.OperatorStatus, reason: string): void {
    this.#ended.add({ ...recordOf(running), status, reason, endedAtMs: this.#nowMs() });
    this.#options.onEnd?.(running.operator);
    const { regionId, id: operatorId, source } = running.operator;
    const how = status === SUCCESS ? 'is done' : 'has ended without being done';
    this.#options.runtime.logger.info(`an operator ${how}`, { regionId, operatorId, source, reason });
  }

  #recount(running: RunningOperator, region: RegionView): void {
    this.#influence.add(running.changes, -1);
    running.changes = changesOf(running.operator.steps.slice(running.finishedSteps), region);
    this.#influence.add(running.changes, 1);
  }

  #entryOf(operator: ScheduledOperator): RunningOperator {
    const nowMs = this.#nowMs();
    const changes = new Map();
    return { operator, startedAtMs: nowMs, finishedSteps: 0, askedAtMs: nowMs, changes, companion: undefined };
  }

  #isOverdue({ startedAtMs, operator }: RunningOperator): boolean {
    return this.#nowMs() - startedAtMs > operator.timeoutMs;
  }

  #nowMs(): number {
    return this.#options.runtime.clock.monotonicMs();
  }
}

function addedStores(steps: readonly OperatorStep[]): number[] {
  return steps.flatMap((step) => (step.type === 'addPeer' || step.type === 'addLearner' ? [step.peer.storeId] : []));
}

function timeoutReason({ operator }: RunningOperator): string {
  return `not done within ${operator.timeoutMs} ms`;
}
