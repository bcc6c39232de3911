import { flotillapb } from '@flotilla/protocol';
import type { RaftStore } from '@flotilla/raftstore';
import { isKeyInRegion, transactionalKeyPrefix } from '@flotilla/region';
import { repeatVersionCollection, type VersionCollectionOptions } from '@flotilla/transaction';

const firstKey = Buffer.from(transactionalKeyPrefix);

/** Collects old versions while this node leads the first region of the transactional keys. Returns a function that stops the collection. */
export function startVersionCollection(
  store: Pick<RaftStore, 'status'>,
  options: Omit<VersionCollectionOptions, 'isResponsible'>,
): () => Promise<void> {
  return repeatVersionCollection({ ...options, isResponsible: () => isLeading(store) });
}

function isLeading(store: Pick<RaftStore, 'status'>): boolean {
  return store.status().some(({ region, role }) => {
    return role === flotillapb.RaftRole.Leader && region !== undefined && isKeyInRegion(firstKey, region);
  });
}
