import type { flotillapb, metapb } from '@flotilla/protocol';
import { type AskedStore, catchingUp, raftGroupsOf, type ToleranceFacts } from '../tolerance/raft-groups.ts';
import type { Tolerance } from '../tolerance/tolerance.ts';
import { backupConditionOf } from './backup-findings.ts';
import type { ClusterCondition, StoreCondition } from './cluster-condition.ts';
import { tallyRegions } from './region-tally.ts';

/** What is known of a cluster beside the answers that `gatherToleranceFacts` gives. */
export interface FurtherFacts {
  readonly tolerance: Tolerance;
  /** The scheduler's list, if it is at hand. The stores' answers lack the regions whose stores are all silent, which then count as one. */
  readonly regions?: readonly { readonly region: metapb.Region }[] | undefined;
  /** Unix time in milliseconds. */
  readonly nowMs: number;
}

/** The condition of a cluster whose stores have all been asked for their status. */
export function conditionOf(facts: ToleranceFacts, { nowMs, regions, tolerance }: FurtherFacts): ClusterCondition {
  const { listed = [], maxReplicas: wantedReplicas = 0 } = facts;
  const infos = new Map(listed.map((info) => [info.store?.id, info]));
  const lost = new Set(facts.stores.filter(({ status }) => status === undefined).map(({ store }) => store.id));
  const told = raftGroupsOf(facts);
  const tally = tallyRegions(regions ?? told.regions, lost, wantedReplicas);
  const hasGap = regions === undefined && !told.isComplete && lost.size > 0;
  const replicas = told.groups.flatMap(({ regionId, voters }) => (regionId === undefined ? [] : voters));
  return {
    stores: facts.stores.map((asked) => storeConditionOf(asked, infos.get(asked.store.id))),
    tally: {
      ...tally,
      withoutMajority: tally.withoutMajority + (hasGap ? 1 : 0),
      laggingReplicas: replicas.filter(({ doubt }) => doubt === catchingUp).length,
    },
    tolerance,
    wantedReplicas,
    backups: backupConditionOf(facts.stores),
    nowMs,
  };
}

/** The condition of a store by its own answer, and by the scheduler's `info`. */
export function storeConditionOf({ status, store }: AskedStore, info?: flotillapb.StoreInfo): StoreCondition {
  const inconsistencies = status?.metrics?.counters.find(({ name }) => name === 'inconsistencies')?.value ?? 0;
  return { store, info, answer: status && { ...status, inconsistencies } };
}
