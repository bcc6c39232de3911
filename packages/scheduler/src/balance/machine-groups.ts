// A program gives a machine several groups to share its work among the nodes, so the groups of one machine are balanced without a tolerance.
import { allGroupsRange, groupOfRange } from '@flotilla/region';
import { couldLead, leastLedBy, type OperatorPlan, planTransfer } from '../operator/operator-plan.ts';
import type { ClusterView, PlacementStats } from '../view/cluster-view.ts';
import { sharesRank } from '../view/leader-preference.ts';
import type { RegionView } from '../view/region-view.ts';
import { leaderShare } from '../view/score.ts';
import { may } from '../view/store-eligibility.ts';

/** The machines that have more than one group, as a view shows them. */
export class MachineGroups {
  readonly #view: ClusterView;
  /** The groups of each region's machine. */
  readonly #siblings = new Map<number, readonly RegionView[]>();
  readonly #machines: readonly (readonly RegionView[])[];

  constructor(view: ClusterView) {
    const regions = view.regions.scan(allGroupsRange.startKey, allGroupsRange.endKey, Number.POSITIVE_INFINITY);
    const byName = Map.groupBy(regions, ({ region }) => groupOfRange(region)?.name);
    byName.delete(undefined);
    this.#view = view;
    this.#machines = [...byName.values()].filter((groups) => groups.length > 1);
    for (const groups of this.#machines) for (const { region } of groups) this.#siblings.set(region.id, groups);
  }

  /** The transfers that would spread the leaders of a machine more evenly. A machine with a change under way has none. */
  *transfers(): Generator<{ readonly group: RegionView; readonly plan: OperatorPlan }> {
    const view = this.#view;
    for (const groups of this.#machines) {
      if (groups.some(({ leader, region }) => leader === undefined || view.operators.has(region.id))) continue;
      for (const group of groups) {
        const from = view.stores.get(group.leader?.storeId ?? 0);
        if (from === undefined || !may('giveLeader', from, view)) continue;
        const heirs = group.region.peers.filter((peer) => {
          const to = view.stores.get(peer.storeId) as PlacementStats;
          return couldLead(group, peer, view) && sharesRank(from, to, view) && gainOf(groups, from, to) > 0;
        });
        const heir = leastLedBy(heirs, view);
        if (heir === undefined) continue;
        const reason = `store ${from.id} leads ${ledBy(groups, from)} of the ${groups.length} groups of a machine`;
        yield { group, plan: planTransfer(group, heir, { source: 'balance-leader', reason, kind: 'balance' }) };
      }
    }
  }

  /** Whether one of `transfers` would take a transfer back. */
  isUndone({ region }: RegionView, from: PlacementStats, to: PlacementStats): boolean {
    const groups = this.#siblings.get(region.id);
    return groups !== undefined && gainOf(groups, from, to) < 0;
  }
}

/** Above 0 if a transfer makes the shares more even. The transfer back then has exactly the opposite gain. */
function gainOf(groups: readonly RegionView[], from: PlacementStats, to: PlacementStats): number {
  return leaderShare(from, ledBy(groups, from) - 0.5) - leaderShare(to, ledBy(groups, to) + 0.5);
}

function ledBy(groups: readonly RegionView[], { id }: PlacementStats): number {
  return groups.filter(({ leader }) => leader?.storeId === id).length;
}
