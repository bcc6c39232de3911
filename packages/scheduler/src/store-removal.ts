import { metapb } from '@flotilla/protocol';
import type { StoreView } from './store-registry.ts';

/** The members of a replicated scheduler, as far as the removal of stores depends on them. A member and the store of its node share an address. */
export interface MemberPlaces {
  /** Whether a member runs at the address. Its store stays in the cluster until the member has left. */
  runsAt(address: string): boolean;
  /** Why the scheduler cannot do without the members at these addresses; `undefined` if it can. */
  obstacleToLeaving(addresses: readonly string[]): string | undefined;
  /** How many members vote. */
  voterCount?(): number;
}

/** The facts by which a removal is judged. */
export interface RemovalFacts {
  readonly stores: readonly StoreView[];
  readonly regions: readonly metapb.Region[];
  readonly members: MemberPlaces | undefined;
  /** Whether a store was added as a learner, whose replicas the scheduler does not promote by itself. */
  readonly isLearnerStore: (store: metapb.Store) => boolean;
  /** A store that has not reported to this scheduler for so long counts as lost. */
  readonly lostAfterMs: number;
}

const { Offline, Up } = metapb.StoreState;

/** Why a store cannot be removed now, judged against each raft group that it has a part in; `undefined` if it can. */
export function obstacleToRemoval(store: metapb.Store, facts: RemovalFacts): string | undefined {
  const { isLearnerStore, lostAfterMs, members, regions, stores } = facts;
  const answering = stores
    .filter(({ silentMs, startedMs }) => (silentMs ?? startedMs) <= lostAfterMs)
    .map((view) => view.store);
  const answers = ({ storeId }: metapb.Peer): boolean => answering.some(({ id }) => id === storeId);
  for (const { id, peers } of regions) {
    if (!peers.some(({ storeId }) => storeId === store.id)) continue;
    const voters = peers.filter(({ role }) => role !== metapb.PeerRole.Learner);
    const lost = `store ${voters
      .filter((peer) => !answers(peer))
      .map(({ storeId }) => storeId)
      .join(' and store ')}`;
    if (!isMajority(voters, answers)) {
      return `region ${id} has no majority without ${lost}; start what is down, or see \`flotilla recover --help\``;
    }
    // A store to which the region is just moving counts too: its replica is a learner, which is promoted once it has caught up.
    const hasSuccessor = answering.some(
      (other) => other.state === Up && !isLearnerStore(other) && !voters.some(({ storeId }) => storeId === other.id),
    );
    const staying = voters.filter(({ storeId }) => storeId !== store.id);
    if (!hasSuccessor && !isMajority(staying, answers)) {
      return staying.length === 0
        ? `no other store that answers could take region ${id}`
        : `region ${id} would have no majority without ${lost}; start or remove what is down first`;
    }
  }
  if (members?.runsAt(store.address) !== true) return undefined;
  const leaving = stores.filter((view) => view.store.state === Offline).map((view) => view.store.address);
  return members.obstacleToLeaving([store.address, ...leaving]);
}

function isMajority(voters: readonly metapb.Peer[], answers: (peer: metapb.Peer) => boolean): boolean {
  return 2 * voters.filter(answers).length > voters.length;
}
