import { metapb } from '@flotilla/protocol';
import { isJoint } from '@flotilla/region';
import { SchedulerError } from '@flotilla/scheduler-client';
import { couldLead, type Move, type OperatorPlan, planMoves } from '../operator/operator-plan.ts';
import type { ClusterView, PlacementStats } from '../view/cluster-view.ts';
import type { RegionView } from '../view/region-view.ts';
import { isolationScore } from '../view/score.ts';
import { may } from '../view/store-eligibility.ts';

/**
 * Spreads regions over the stores, one call for each: a replica goes to the store that got the fewest from this scatterer so far.
 * So the regions of an import, which begin on the same stores, end up evenly whatever else the stores hold.
 */
export class RegionScatterer {
  readonly #peers = new Map<number, number>();
  readonly #leaders = new Map<number, number>();

  /**
   * The change that scatters a region; undefined when it can stay as it is.
   *
   * @throws {SchedulerError} with code `impossible` for a region that is not whole, has no known leader, or is hot.
   */
  scatter(region: RegionView, view: ClusterView): OperatorPlan | undefined {
    const { id, peers } = region.region;
    const voters = peers.filter(({ role }) => role === metapb.PeerRole.Voter);
    const { maxReplicas } = view.settings;
    if (voters.length !== maxReplicas || isJoint(region.region)) {
      throw new SchedulerError(
        'impossible',
        `region ${id} has ${voters.length} voters; it is scattered when it has ${maxReplicas}`,
      );
    }
    if (region.leader === undefined) throw new SchedulerError('impossible', `region ${id} has no known leader`);
    if (view.heat.isHot(id)) throw new SchedulerError('impossible', `region ${id} is hot`);
    const moves = this.#choosePlaces(region, view);
    const places = voters.map(({ storeId }) => moves.find(({ from }) => from === storeId)?.to ?? storeId);
    const leader = this.#chooseLeader(region, places, moves, view);
    const motive = { source: 'scatter', reason: 'it was asked for', kind: 'admin', priority: 'high' } as const;
    const isStill = moves.length === 0 && leader === region.leader.storeId;
    const plan = isStill ? undefined : planMoves(region, moves, motive, view, leader);
    const stays = plan === undefined;
    for (const storeId of stays ? voters.map((peer) => peer.storeId) : places) raise(this.#peers, storeId);
    raise(this.#leaders, stays ? region.leader.storeId : (leader ?? region.leader.storeId));
    return plan;
  }

  #choosePlaces(region: RegionView, view: ClusterView): Move[] {
    const moves: Move[] = [];
    const taken = region.region.peers.map(({ storeId }) => storeId);
    const countOf = (storeId: number): number => this.#peers.get(storeId) ?? 0;
    for (const [position, { storeId: from, role }] of region.region.peers.entries()) {
      const source = view.stores.get(from);
      if (source === undefined || role !== metapb.PeerRole.Voter) continue;
      const others = taken.flatMap((storeId) => (storeId === from ? [] : (view.stores.get(storeId) ?? [])));
      const isolation = isolationScore(source, others, view);
      let best = source;
      for (const store of view.stores.values()) {
        if (countOf(store.id) >= countOf(best.id) || taken.includes(store.id)) continue;
        if (store.namespace !== view.namespaceOf(region.region) || !may('takePeer', store, view)) continue;
        if (isolationScore(store, others, view) >= isolation) best = store;
      }
      if (best === source) continue;
      moves.push({ from, to: best.id });
      taken[position] = best.id;
    }
    return moves;
  }

  #chooseLeader(region: RegionView, places: readonly number[], moves: readonly Move[], view: ClusterView) {
    const countOf = (storeId: number): number => this.#leaders.get(storeId) ?? 0;
    const fits = (storeId: number): boolean => {
      if (storeId === region.leader?.storeId) return true;
      const peer = region.region.peers.find((each) => each.storeId === storeId);
      if (peer !== undefined) return couldLead(region, peer, view);
      return (
        moves.some(({ to }) => to === storeId) && may('takeLeader', view.stores.get(storeId) as PlacementStats, view)
      );
    };
    // Of equal stores the one that leads already comes first, so that no change is made for nothing.
    const isLeading = (storeId: number): number => Number(storeId === region.leader?.storeId);
    const [first, ...others] = places.filter(fits).sort((left, right) => isLeading(right) - isLeading(left));
    return others.reduce((best, each) => (best === undefined || countOf(each) < countOf(best) ? each : best), first);
  }
}

function raise(counts: Map<number, number>, storeId: number): void {
  counts.set(storeId, (counts.get(storeId) ?? 0) + 1);
}
