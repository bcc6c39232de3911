import { type errorpb, flotillapb, raft_cmdpb } from '@flotilla/protocol';
import { epochOf } from '@flotilla/region';
import { poll, retryPolicies } from '@flotilla/runtime';
import { adminCommand } from '../admin-command.ts';
import { refusalAsLeader } from '../peer/command-proposer.ts';
import { regionNotFound, serverIsBusy } from '../region-error.ts';
import type { PurgeParts } from './purge-parts.ts';

/** For how long one request waits for the followers. The client then asks again. */
const followerWaitMs = 500;

const { create } = flotillapb.PurgeRegionResponse;

/** Has a leader compact the whole of its present log. All members have to hold the entries first, so that none needs a snapshot. */
export async function purgeLog(
  { runtime, signal, wiring }: PurgeParts,
  header: raft_cmdpb.RaftRequestHeader,
): Promise<flotillapb.PurgeRegionResponse> {
  const { regionId } = header;
  const peer = wiring.raftWorker.peers.get(regionId);
  if (peer === undefined || peer.isDestroying || signal.aborted) return refused(regionNotFound(regionId));
  const refusal = refusalAsLeader(peer, raft_cmdpb.RaftCmdRequest.create({ header }));
  if (refusal !== undefined) return refused(refusal);
  const { node, region, term } = peer;
  const index = node.lastIndex;
  const lagging = () => node.status().progress.find(({ match }) => match < index);
  const isHeld = (): boolean => peer.appliedIndex >= index && lagging() === undefined;
  if (!(await poll(runtime, { policy: retryPolicies.inProcess, signal, timeoutMs: followerWaitMs }, isHeld))) {
    const { storeId } = peer.findPeer(lagging()?.id ?? 0) ?? peer.meta;
    return create({ laggingStoreId: storeId });
  }
  if (peer.isDestroying || peer.term !== term) return refused(serverIsBusy('the leader has changed'));
  // A leader's last entry is of its own term. The command also shows that no later leader has taken writes.
  const admin = { cmdType: raft_cmdpb.AdminCmdType.CompactLog, compactLog: { compactIndex: index, compactTerm: term } };
  const target = { ...header, term };
  const error = (await wiring.execute(adminCommand(target, admin))).response.header?.error;
  if (error !== undefined) return refused(error);
  const { endKey, startKey } = region;
  return create({ purged: { regionId, version: epochOf(region).version, startKey, endKey, index } });
}

function refused(regionError: errorpb.Error): flotillapb.PurgeRegionResponse {
  return create({ regionError });
}
