import { heirOf, type OperatorPlan, planTransfer } from '../operator/operator-plan.ts';
import { formatSetting } from '../settings/placement-settings.ts';
import type { ClusterView } from '../view/cluster-view.ts';
import { isPreferred } from '../view/leader-preference.ts';
import type { RegionView } from '../view/region-view.ts';
import { barTo } from '../view/store-eligibility.ts';
import type { Notes } from './notes.ts';

/** Hands the lead of a region to the replica whose store `leaderPreference` ranks best. It moves no replica. */
export function checkPreference(region: RegionView, view: ClusterView, notes: Notes): OperatorPlan | undefined {
  const { leaderPreference } = view.settings;
  const source = view.stores.get(region.leader?.storeId ?? 0);
  if (leaderPreference.length === 0 || source === undefined) return undefined;
  const bar = barTo('giveLeader', source, view);
  const heir = heirOf(region, region.region.peers, view);
  const target = view.stores.get(heir?.storeId ?? 0);
  if (bar !== undefined) notes(() => `store ${source.id} gives no leader for the preference, as it ${bar.reason}`);
  else if (heir === undefined || target === undefined || !isPreferred(target, source, view)) {
    notes(() => `leaderPreference ranks no replica that could lead now above store ${source.id}`);
  } else {
    const reason = `leaderPreference=${formatSetting(leaderPreference)} ranks store ${target.id} above store ${source.id}`;
    return planTransfer(region, heir, { source: 'preference-checker', reason });
  }
  return undefined;
}
