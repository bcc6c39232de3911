import { restoreMarkKey } from '@flotilla/client';
import { flotillapb, raft_cmdpb } from '@flotilla/protocol';
import type { RaftStore } from '@flotilla/raftstore';
import { isKeyInRegion } from '@flotilla/region';

/** Whether the store leads the region with the mark of an unfinished restore, and finds the mark there. The look wakes no region. */
export function leadsRestoreMark(store: Pick<RaftStore, 'leaderView' | 'status'>): boolean {
  return store.status().some(({ peer, region, role, term }) => {
    if (role !== flotillapb.RaftRole.Leader || region === undefined || !isKeyInRegion(restoreMarkKey, region))
      return false;
    const { id: regionId, regionEpoch } = region;
    const seen = store.leaderView(raft_cmdpb.RaftRequestHeader.create({ regionId, regionEpoch, peer, term }));
    try {
      return seen.type === 'leading' && seen.view.get('default', restoreMarkKey) !== undefined;
    } catch {
      // The status must be told all the more by a store with damaged data, and it names the damage.
      return false;
    }
  });
}
