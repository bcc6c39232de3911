// Transactions begin to use the column family `history` once every store of the cluster can read it. From that moment the scheduler admits
// no store that cannot, so that whoever has seen the moment may rely on it for good.
import { metapb } from '@flotilla/protocol';

/** Whether a cluster with these stores may have records in the family. A store that is down counts until it is removed. */
export function usesHistoryFamily(stores: readonly metapb.Store[]): boolean {
  const present = stores.filter(({ state }) => state !== metapb.StoreState.Tombstone);
  return present.length > 0 && present.every(({ hasHistoryFamily }) => hasHistoryFamily === true);
}
