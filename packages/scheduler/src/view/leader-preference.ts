// The setting `leaderPreference` ranks the stores. Leaders move up the ranks, and balance moves none down.
import type { ClusterView, PlacementStats } from './cluster-view.ts';
import { hasLabel } from './store-eligibility.ts';

type Settings = Pick<ClusterView, 'settings'>;

/** Whether the preference is for `one` store rather than the `other`. */
export function isPreferred(one: PlacementStats, other: PlacementStats, view: Settings): boolean {
  const [rank, otherRank] = [rankOf(one, view), rankOf(other, view)];
  return rank !== undefined && otherRank !== undefined && rank < otherRank;
}

/** Whether a leader that need not move may go from one store to another. */
export function keepsPreference(from: PlacementStats, to: PlacementStats, view: Settings): boolean {
  const [before, after] = [rankOf(from, view), rankOf(to, view)];
  return before !== undefined && after !== undefined && after <= before;
}

/** Whether two stores have one rank, within which leaders are balanced. */
export function sharesRank(one: PlacementStats, other: PlacementStats, view: Settings): boolean {
  return keepsPreference(one, other, view) && keepsPreference(other, one, view);
}

/** 0 is the best; `undefined` while the store has not been measured. */
function rankOf(store: PlacementStats, { settings: { leaderPreference } }: Settings): number | undefined {
  if (leaderPreference === 'fastest') return store.isFastest === undefined ? undefined : Number(!store.isFastest);
  const rank = leaderPreference.findIndex((label) => hasLabel(store, label));
  return rank === -1 ? leaderPreference.length : rank;
}
