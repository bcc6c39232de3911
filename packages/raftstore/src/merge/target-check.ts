import { raft_cmdpb } from '@flotilla/protocol';
import type { Replica } from '../peer/replica.ts';
import { mayTakeSource } from './merge-plan.ts';

/**
 * Whether a peer that the scheduler calls left over has to stay, because this store's replica of its merge target may yet take its data in.
 *
 * The peer may also have missed the rollback of that merge, and would then wait for ever. So this function begins a linearizable read at the
 * target. If the target still has the epoch of the preparation although the peer's region has moved on, the merge was given up, and the next call says no.
 */
export function isAwaitedByTarget({ context, merge, mergeProgress }: Replica): boolean {
  if (merge?.target === undefined || mergeProgress.givenUpIndex === merge.prepareIndex) return false;
  const { id: regionId, regionEpoch, startKey } = merge.target;
  if (!mayTakeSource(context.regions.getById(regionId)?.region, merge)) return false;
  const header = raft_cmdpb.RaftRequestHeader.create({ regionId, regionEpoch, replicaRead: true });
  const read = raft_cmdpb.Request.create({ cmdType: raft_cmdpb.CmdType.Get, get: { cf: '', key: startKey } });
  context.command(regionId, raft_cmdpb.RaftCmdRequest.create({ header, requests: [read] }), ({ response }) => {
    if (response.header?.error === undefined) mergeProgress.givenUpIndex = merge.prepareIndex;
  });
  return true;
}
