import type { OperatorStep } from '@flotilla/scheduler-client';
import type { Influence } from '../view/cluster-view.ts';
import { sizeInMiB } from '../view/region-size.ts';
import type { RegionView } from '../view/region-view.ts';

type Sum = { -readonly [Key in keyof Influence]: number };

/** The influence of some steps, by store. */
export type Changes = ReadonlyMap<number, Influence>;

const none: Influence = { leaderCount: 0, leaderSizeMiB: 0, regionCount: 0, regionSizeMiB: 0, arriving: 0 };

/** The total influence of all running operators, by store. */
export class InfluenceLedger {
  readonly #sums = new Map<number, Sum>();

  on(storeId: number): Influence {
    return this.#sums.get(storeId) ?? none;
  }

  /** Adds changes, or takes them back with `sign` -1. */
  add(changes: Changes, sign: 1 | -1): void {
    for (const [storeId, change] of changes) addTo(this.#sums, storeId, change, sign);
  }
}

/** Which stores hold a region once steps are done, and which of them leads it. */
export function placesAfter(steps: readonly OperatorStep[], { region, leader }: RegionView) {
  let leading = leader?.storeId;
  const holding = new Set(region.peers.map(({ storeId }) => storeId));
  for (const step of steps) {
    if (step.type === 'transferLeader') leading = step.peer.storeId;
    if (step.type === 'addLearner' || step.type === 'addPeer') holding.add(step.peer.storeId);
    if (step.type === 'removePeer') holding.delete(step.peer.storeId);
  }
  return { holding, leading };
}

/** The influence of the unfinished steps. */
export function changesOf(steps: readonly OperatorStep[], region: RegionView): Changes {
  const changes = new Map<number, Sum>();
  const size = sizeInMiB(region);
  const replica = { ...none, regionCount: 1, regionSizeMiB: size };
  const leader = { ...none, leaderCount: 1, leaderSizeMiB: size };
  for (const [position, step] of steps.entries()) {
    const { holding, leading } = placesAfter(steps.slice(0, position), region);
    switch (step.type) {
      case 'addPeer':
      case 'addLearner':
        addTo(changes, step.peer.storeId, { ...replica, arriving: 1 }, 1);
        break;
      case 'removePeer':
        addTo(changes, step.peer.storeId, replica, -1);
        break;
      case 'evictLeader':
        if (region.leader?.id === step.peer.id) addTo(changes, step.peer.storeId, leader, -1);
        break;
      case 'transferLeader':
        if (leading !== undefined) addTo(changes, leading, leader, -1);
        addTo(changes, step.peer.storeId, leader, 1);
        break;
      case 'mergeRegion':
        if (step.isPassive) break;
        // There is one region less, while its data stays.
        for (const storeId of holding) addTo(changes, storeId, { ...none, regionCount: 1 }, -1);
        if (leading !== undefined) addTo(changes, leading, { ...none, leaderCount: 1 }, -1);
        break;
      default:
    }
  }
  return changes;
}

function addTo(sums: Map<number, Sum>, storeId: number, change: Influence, sign: 1 | -1): void {
  const sum = sums.get(storeId) ?? { ...none };
  for (const key of Object.keys(none) as (keyof Influence)[]) sum[key] += sign * change[key];
  sums.set(storeId, sum);
}
