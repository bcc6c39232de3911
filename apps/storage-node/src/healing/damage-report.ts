import { dataRanges, type Engine, rangesOverlap } from '@flotilla/engine';
import { flotillapb, metapb } from '@flotilla/protocol';
import type { RaftStore } from '@flotilla/raftstore';
import type { RememberedMembers } from '@flotilla/server';
import type { RenewalFollowUp } from './renewal-follow-up.ts';

/** Where the facts of a report come from. */
export interface DamageSources {
  readonly kv: Engine;
  readonly followUp: RenewalFollowUp;
  readonly members: RememberedMembers;
}

const maxNamedFiles = 5;

/** What `/status`, `flotilla status` and the console tell of damage on this node. */
export function damageReportOf(store: RaftStore, { followUp, kv, members }: DamageSources): flotillapb.DamageReport {
  const damage = kv.integrity?.damage ?? [];
  const regions = damage.length === 0 ? [] : store.status().flatMap(({ region }) => region ?? []);
  const damaged = regions.filter(({ endKey, peers, startKey }) => {
    const own = peers.length === 0 ? [] : dataRanges(startKey, endKey);
    return own.some((part) => damage.some(({ range }) => range === undefined || rangesOverlap(range, part)));
  });
  const isOtherVoter = ({ role, storeId }: metapb.Peer) =>
    storeId !== store.storeId && role !== metapb.PeerRole.Learner;
  const { renewal } = followUp;
  const { renewal: memberRenewal } = members.record;
  return flotillapb.DamageReport.create({
    damagedRanges: damage.length,
    damagedFiles: [...new Set(damage.map(({ file }) => file))].slice(0, maxNamedFiles),
    damagedRegionIds: damaged.map(({ id }) => id),
    soleRegionIds: damaged.filter(({ peers }) => !peers.some(isOtherVoter)).map(({ id }) => id),
    replicasRebuilt: store.metrics().replicasRebuilt ?? 0,
    storeRenewal: renewal && {
      count: renewal.count,
      atMs: renewal.atMs,
      reason: renewal.reason,
      formerStoreId: renewal.formerStoreIds.at(-1) ?? 0,
      isFinished: renewal.step === 'finished',
    },
    memberRenewal: memberRenewal && { ...memberRenewal, formerStoreId: 0, isFinished: true },
  });
}
