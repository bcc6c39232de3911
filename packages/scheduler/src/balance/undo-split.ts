import { mayGrow, planBusyMerge, sizeObjection } from '../checker/merge-checker.ts';
import type { Notes } from '../checker/notes.ts';
import type { OperatorPlan } from '../operator/operator-plan.ts';
import type { ClusterView, LoadView } from '../view/cluster-view.ts';
import type { RegionView } from '../view/region-view.ts';

/**
 * Merges two regions again whose split by load does not pay, because too many commits cross it. That happens when the load has changed
 * since the split, as from an import to an application's transactions. Where regions may grow, every boundary has to pay in this way.
 */
export function undoSplit(view: ClusterView, load: LoadView, notes: Notes): OperatorPlan | undefined {
  const { mergeScheduleLimit, oneWayMerge } = view.settings;
  if (view.operators.count('merge') >= mergeScheduleLimit) return undefined;
  const judged = new Set<number>();
  for (const regionId of load.regionIds()) {
    if (judged.has(regionId)) continue;
    const parts = partsAround(view.regions.getById(regionId), view);
    for (const { region } of parts) judged.add(region.id);
    const at = parts.length < 2 ? undefined : load.unpaidBoundaryOf?.(parts.map(({ region }) => region));
    if (at === undefined) continue;
    const [left, right] = parts.slice(at - 1) as [RegionView, RegionView];
    const [source, target] =
      oneWayMerge || left.approximateSize < right.approximateSize ? [left, right] : [right, left];
    const reason = `its split from region ${target.region.id} does not pay, as too many commits cross it`;
    const plan = planBusyMerge(source, target, reason, view, notes);
    if (plan !== undefined) return plan;
  }
  return undefined;
}

/** Whether nothing but its load keeps a region apart from its neighbours. */
function isApartForLoad(one: RegionView, view: ClusterView): boolean {
  const { id } = one.region;
  if (view.isSplitForLoad?.(id) === true) return true;
  if (one.neverMerges === true || !mayGrow(one, view)) return false;
  return !view.isSplitRecent(id) && sizeObjection(one, view) === undefined;
}

/** The longest row of regions around `region` that are all apart for their load, in the order of keys. */
function partsAround(region: RegionView | undefined, view: ClusterView): RegionView[] {
  const isPart = (one: RegionView | undefined): one is RegionView => one !== undefined && isApartForLoad(one, view);
  if (!isPart(region)) return [];
  const parts: RegionView[] = [];
  for (let one: RegionView | undefined = region; isPart(one); one = view.regions.neighbours(one)[0]) parts.unshift(one);
  for (let one = view.regions.neighbours(region)[1]; isPart(one); one = view.regions.neighbours(one)[1])
    parts.push(one);
  return parts;
}
