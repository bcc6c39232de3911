import { Buffer } from 'node:buffer';
import {
  checkRegion,
  createScheduler,
  type OperatorPlan,
  type RegionCheckerName,
  regionCheckers,
  runChecker,
  type SchedulerType,
  spreadHot,
  unread,
} from '@flotilla/scheduler';
import { SchedulerError } from '@flotilla/scheduler-client';
import type { StatedCluster } from './stated-cluster.ts';

/** The region, store or range on which a decider runs. */
export interface DeciderScope {
  readonly region?: number;
  readonly store?: number;
  readonly range?: readonly [string, string];
}

/** A scheduler may choose at random: `none` means that none of so many calls brought anything. */
const mostCalls = 30;

/** Asks a decider of the real scheduler. */
export function decide(name: string, scope: DeciderScope, cluster: StatedCluster): OperatorPlan | 'none' | 'refused' {
  const isForRegion = name === 'scatter' || name === 'region-checkers' || name in regionCheckers;
  for (let call = 0; call < (isForRegion ? 1 : mostCalls); call += 1) {
    const plan = isForRegion ? decideRegion(name, scope, cluster) : decideCluster(name, scope, cluster);
    if (plan === 'refused') return plan;
    if (plan !== undefined && !cluster.core.placement.operators.has(plan.regionId)) return plan;
  }
  return 'none';
}

function decideRegion(name: string, { region: id = 0 }: DeciderScope, cluster: StatedCluster) {
  const view = cluster.view();
  const region = view.regions.getById(id);
  if (region === undefined) return undefined;
  if (name === 'region-checkers') return checkRegion(region, view);
  if (name !== 'scatter') return runChecker(name as RegionCheckerName, region, view);
  try {
    return cluster.core.placement.scatterer.scatter(region, view);
  } catch (error) {
    if (error instanceof SchedulerError) return 'refused' as const;
    throw error;
  }
}

function decideCluster(name: string, { store, range }: DeciderScope, cluster: StatedCluster): OperatorPlan | undefined {
  if (name === 'hot-read' || name === 'hot-write') {
    return spreadHot(name === 'hot-read' ? 'read' : 'write', cluster.view(), unread);
  }
  const [startKey, endKey] = (range ?? []).map((key) => Buffer.from(key).toString('hex'));
  const definition = {
    type: name as SchedulerType,
    ...(store === undefined ? {} : { storeId: store }),
    ...(startKey === undefined ? {} : { startKey }),
    ...(endKey === undefined ? {} : { endKey }),
  };
  return createScheduler(definition).run(cluster.view(), unread);
}
