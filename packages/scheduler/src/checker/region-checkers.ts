import type { OperatorPlan } from '../operator/operator-plan.ts';
import type { ClusterView } from '../view/cluster-view.ts';
import type { RegionView } from '../view/region-view.ts';
import { checkJoint, checkLearners, checkNamespace } from './member-checkers.ts';
import { checkMerge } from './merge-checker.ts';
import { type Notes, unread } from './notes.ts';
import { checkPreference } from './preference-checker.ts';
import { checkReplicas } from './replica-checker.ts';

/** Decides whether one region needs a change. */
export type RegionChecker = (region: RegionView, view: ClusterView, notes: Notes) => OperatorPlan | undefined;

/** The checkers by name, in the order in which they are asked. */
export const regionCheckers = {
  'joint-checker': checkJoint,
  'learner-checker': checkLearners,
  'namespace-checker': checkNamespace,
  'replica-checker': checkReplicas,
  'preference-checker': checkPreference,
  'merge-checker': checkMerge,
} as const satisfies Readonly<Record<string, RegionChecker>>;

/** The name of a checker. */
export type RegionCheckerName = keyof typeof regionCheckers;

/** Why a checker is not asked at all while so many operators are under way. */
const overLimit: Readonly<Partial<Record<RegionCheckerName, (view: ClusterView) => boolean>>> = {
  'namespace-checker': ({ settings, operators }) =>
    operators.count('leader') >= settings.leaderScheduleLimit ||
    operators.count('region') >= settings.regionScheduleLimit ||
    operators.count('replica') >= settings.replicaScheduleLimit,
  'replica-checker': ({ settings, operators }) => operators.count('replica') >= settings.replicaScheduleLimit,
  'preference-checker': ({ settings, operators }) =>
    settings.leaderPreference.length > 0 && operators.count('leader') >= settings.leaderScheduleLimit,
  'merge-checker': ({ settings, operators }) => operators.count('merge') >= settings.mergeScheduleLimit,
};

/** Asks one checker, unless the region has an operator under way. */
export function runChecker(
  name: RegionCheckerName,
  region: RegionView,
  view: ClusterView,
  notes: Notes = unread,
): OperatorPlan | undefined {
  if (!view.operators.has(region.region.id)) return regionCheckers[name](region, view, notes);
  notes(() => 'it has an operator under way');
  return undefined;
}

/** Asks the checkers one after the other until one brings something. */
export function checkRegion(
  region: RegionView,
  view: ClusterView,
  notesOf: (name: RegionCheckerName) => Notes = () => unread,
): OperatorPlan | undefined {
  if (view.operators.has(region.region.id)) return undefined;
  for (const name of Object.keys(regionCheckers) as RegionCheckerName[]) {
    const notes = notesOf(name);
    if (overLimit[name]?.(view) === true) {
      notes(() => 'as many operators of its kind are under way as the limits allow');
      continue;
    }
    const plan = regionCheckers[name](region, view, notes);
    if (plan !== undefined) return plan;
  }
  return undefined;
}
