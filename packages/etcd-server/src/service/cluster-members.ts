import { type etcdserverpb, metapb } from '@flotilla/protocol';

/** Finds the stores of the cluster, each of which serves etcd's clients. */
export interface StoreDirectory {
  getAllStores(signal?: AbortSignal): Promise<readonly metapb.Store[]>;
}

/** The stores of a cluster as members that etcd's clients know; one that is being removed is none. */
export async function listStores(
  stores: StoreDirectory,
  scheme: 'http' | 'https',
  signal?: AbortSignal,
): Promise<etcdserverpb.Member[]> {
  const found = await stores.getAllStores(signal);
  return found
    .filter(({ state }) => state === metapb.StoreState.Up)
    .map(({ id, address, etcdMember }) => {
      // A store has no address once another store has taken it over, as after a lost disk.
      const peerURLs = address === '' ? [] : [`${scheme}://${address}`];
      const clientURLs = etcdMember?.clientUrls.length ? etcdMember.clientUrls : peerURLs;
      return { ID: BigInt(id), name: etcdMember?.name || `store-${id}`, peerURLs, clientURLs, isLearner: false };
    });
}
