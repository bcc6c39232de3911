import { schedulerpb } from '@flotilla/protocol';
import { describeStep, type OperatorRecord } from '@flotilla/scheduler-client';
import { canReplace } from '../balance/balance-region.ts';
import { spreadLoad } from '../balance/spread-load.ts';
import { keptNotes, unread } from '../checker/notes.ts';
import { checkRegion, type RegionCheckerName, regionCheckers } from '../checker/region-checkers.ts';
import type { OperatorPlan } from '../operator/operator-plan.ts';
import type { ScheduledOperator } from '../operator/running-operator.ts';
import type { ClusterView, PlacementStats } from '../view/cluster-view.ts';
import { keepsPreference } from '../view/leader-preference.ts';
import type { RegionView } from '../view/region-view.ts';
import { expectedScore, isWorthIt } from '../view/score.ts';
import { barTo } from '../view/store-eligibility.ts';
import { explainLoad } from './load-explanation.ts';

/** The verdict of one checker or scheduler. */
export interface Consideration {
  readonly by: string;
  /** The action that would be taken now, if any. */
  readonly decision: string | undefined;
  readonly notes: readonly string[];
}

/** A plan in a sentence. */
export function describePlan({ regionId, steps, source, reason }: OperatorPlan): string {
  return `region ${regionId}: ${steps.map(describeStep).join(', then ')} (${source}: ${reason})`;
}

/** Describes a region's operator: its outcome and its reason. */
export function describeRecord(record: OperatorRecord, nowMs: number): string {
  const { operator, status, endedAtMs, reason } = record;
  const { source, purpose } = operator as ScheduledOperator;
  const { SUCCESS, RUNNING } = schedulerpb.OperatorStatus;
  const what = operator.steps.map(describeStep).join(', then ');
  const seconds = Math.round((nowMs - (endedAtMs ?? record.createdAtMs)) / 1000);
  const outcome =
    status === SUCCESS ? 'done' : status === RUNNING ? 'under way since' : `ended without being done (${reason})`;
  return `operator ${operator.id}, ${outcome} ${seconds} s ago: ${what} (${source}: ${purpose})`;
}

/** Explains how the checkers and the balance schedulers judge a region now. */
export function considerRegion(region: RegionView, view: ClusterView): Consideration[] {
  const notes = new Map<RegionCheckerName, readonly string[]>();
  const plan = checkRegion(region, view, (name) => {
    const kept = keptNotes();
    notes.set(name, kept.lines);
    return kept.add;
  });
  const names = Object.keys(regionCheckers) as RegionCheckerName[];
  const checkers = names.flatMap((by): Consideration[] => {
    const lines = notes.get(by);
    if (lines === undefined || (by === 'preference-checker' && view.settings.leaderPreference.length === 0)) return [];
    return [{ by, decision: plan?.source === by ? describePlan(plan) : undefined, notes: lines }];
  });
  return [...checkers, considerLeader(region, view), considerMoves(region, view), considerLoad(region, view)];
}

function considerLoad(region: RegionView, view: ClusterView): Consideration {
  const plan = view.load === undefined ? undefined : spreadLoad(view, view.load, unread);
  const decision = plan?.regionId === region.region.id ? describePlan(plan) : undefined;
  return { by: 'hot-region', decision, notes: explainLoad(region, view) };
}

function considerLeader(region: RegionView, view: ClusterView): Consideration {
  const source = view.stores.get(region.leader?.storeId ?? 0);
  const by = 'balance-leader';
  if (source === undefined)
    return { by, decision: undefined, notes: ['no leader has reported since the scheduler started'] };
  const notes = region.region.peers.flatMap(({ storeId }) => {
    const store = view.stores.get(storeId);
    if (store === undefined || store === source) return [];
    const bar = barTo('takeLeader', store, view);
    if (bar !== undefined) return [`store ${storeId} gets no leaders, as it ${bar.reason}`];
    if (!keepsPreference(source, store, view))
      return [`store ${storeId} does not take the lead from store ${source.id} (setting leaderPreference)`];
    const scores = `score ${score('leader', store, view)}, against ${score('leader', source, view)} of store ${source.id}`;
    const isWorth = isWorthIt('leader', region, source, store, view);
    return [
      `store ${storeId} ${isWorth ? 'could take the lead' : 'is not emptier by more than the tolerance (setting tolerantSizeRatio)'}: ${scores}`,
    ];
  });
  return { by, decision: undefined, notes };
}

function considerMoves(region: RegionView, view: ClusterView): Consideration {
  const notes: string[] = [];
  for (const store of view.stores.values()) {
    if (region.region.peers.some(({ storeId }) => storeId === store.id)) continue;
    const bar = barTo('takePeer', store, view);
    if (bar !== undefined) {
      notes.push(`store ${store.id} gets no replicas, as it ${bar.reason}`);
      continue;
    }
    const sources = region.region.peers.flatMap(({ storeId }) => view.stores.get(storeId) ?? []);
    const fitting = sources.filter((source) => canReplace(source, store, region, view));
    const worthy = fitting.filter((source) => isWorthIt('region', region, source, store, view));
    if (fitting.length === 0) notes.push(`store ${store.id} would be a worse location for each of its replicas`);
    else if (worthy.length === 0)
      notes.push(
        `store ${store.id} is not emptier by more than the tolerance (setting tolerantSizeRatio): ${scoresOf(store, fitting, view)}`,
      );
    else
      notes.push(
        `store ${store.id} could take the replica of store ${worthy[0]?.id}: ${scoresOf(store, worthy, view)}`,
      );
  }
  if (notes.length === 0) notes.push('every store has a replica already');
  return { by: 'balance-region', decision: undefined, notes };
}

function scoresOf(store: PlacementStats, sources: readonly PlacementStats[], view: ClusterView): string {
  const others = sources.map((source) => `${score('region', source, view)} of store ${source.id}`).join(', ');
  return `score ${score('region', store, view)}, against ${others}`;
}

function score(load: 'leader' | 'region', store: PlacementStats, view: ClusterView): string {
  return expectedScore(load, store, view).toFixed(load === 'leader' ? 1 : 0);
}
