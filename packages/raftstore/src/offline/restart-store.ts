// Two ways in which a store that is not running, and whose regions have no other replicas, begins again from the data that it has.
import { type Engine, putApplyState, putStoreIdent, RaftLogStore, storeRecordRange } from '@flotilla/engine';
import { raft_serverpb } from '@flotilla/protocol';
import { type BootstrapOptions, bootstrapStore } from '../bootstrap.ts';
import type { StoredReplica } from './stored-replicas.ts';

/** Begins each replica's log in an empty raft database, behind the last entry that the replica has applied. */
export async function restartLogs(
  kvEngine: Engine,
  raftEngine: Engine,
  replicas: readonly StoredReplica[],
): Promise<void> {
  const logStore = new RaftLogStore(raftEngine);
  const states = kvEngine.batch();
  const logs = raftEngine.batch();
  for (const { applyState, region } of replicas) {
    const { appliedIndex: index, appliedTerm: term } = applyState;
    const truncatedState = { index, term };
    putApplyState(states, region.id, { ...applyState, durableIndex: index, durableTerm: term, truncatedState });
    logStore.putState(logs, region.id, {
      hardState: { term, vote: 0, commit: index },
      lastIndex: index,
      lastTerm: term,
    });
  }
  await raftEngine.write(logs, { sync: true });
  await kvEngine.write(states, { sync: true });
}

/**
 * Makes the store the first one of a new cluster, whose first region holds all of the store's data. The raft database and the scheduler
 * must be new. Resolves with the store's new identity.
 */
export async function beginClusterWithData(
  options: Omit<BootstrapOptions, 'logStore' | 'firstData'> & { readonly raftEngine: Engine },
): Promise<raft_serverpb.StoreIdent> {
  const { client, kvEngine, raftEngine, signal } = options;
  await kvEngine.deleteRange(storeRecordRange);
  const storeId = await client.allocId(signal);
  const batch = kvEngine.batch();
  // A bootstrap refuses data that have no identity.
  putStoreIdent(batch, raft_serverpb.StoreIdent.create({ clusterId: client.clusterId, storeId }));
  await kvEngine.write(batch, { sync: true });
  const { ident } = await bootstrapStore({ ...options, logStore: new RaftLogStore(raftEngine) });
  return ident;
}
