// When a change of the roster is refused. The conditions are those of etcd's strict reconfiguration check, so that a runbook meets the same
// answers. They count a member that has not started as a voter, although it has no vote in any region yet.
import { metapb, schedulerpb } from '@flotilla/protocol';

/** Why a change is not made. */
export type Refusal = Pick<schedulerpb.RosterResponse, 'refusal' | 'reason'>;

/** The roster before a change. */
type Listing = Pick<schedulerpb.RosterResponse, 'members' | 'isEtcdCluster'>;
type Member = schedulerpb.RosterMember;

const { LearnerNotReady, PeerUrlTaken, TooFewStarted, TooManyLearners, Unhealthy } = schedulerpb.RosterRefusal;

/** The members that vote, or will once they have the data. One that is leaving is none. */
export function votersOf(members: readonly Member[]): Member[] {
  return members.filter(({ isLearner, store }) => !isLearner && store?.state !== metapb.StoreState.Offline);
}

/** The `host:port` of a peer URL. */
export function addressOf(peerUrl: string): string {
  return peerUrl.replace(/^https?:\/\//, '');
}

/** Refuses peer URLs that another member has, under whatever scheme. */
export function refusalOfUrls({ members }: Listing, request: schedulerpb.RosterRequest): Refusal | undefined {
  const wanted = request.peerUrls.map(addressOf);
  const owner = members.find(({ id, peerUrls, store }) => {
    const addresses = store === undefined ? peerUrls.map(addressOf) : [store.address];
    return id !== request.memberId && addresses.some((address) => wanted.includes(address));
  });
  return owner && { refusal: PeerUrlTaken, reason: `member ${owner.id} has the address` };
}

/** Refuses an addition while a voter is missing. The second member of a cluster is the exception. */
export function refusalOfAddition(listing: Listing, request: schedulerpb.RosterRequest): Refusal | undefined {
  const taken = refusalOfUrls(listing, request);
  if (taken !== undefined) return taken;
  const learner = request.isLearner ? listing.members.find(({ isLearner }) => isLearner) : undefined;
  if (learner !== undefined) return { refusal: TooManyLearners, reason: `member ${learner.id} is a learner` };
  if (!listing.isEtcdCluster) return undefined;
  const voters = votersOf(listing.members);
  const unstarted = voters.filter(({ store }) => store === undefined);
  if (!request.isLearner && voters.length > 1 && !leavesMajority(voters.length + 1, unstarted.length + 1)) {
    return { refusal: TooFewStarted, reason: `${named(unstarted)} must start first` };
  }
  const missing = voters.filter(({ id, store }) => store === undefined || request.silentIds.includes(id));
  if (missing.length === 0) return undefined;
  return { refusal: Unhealthy, reason: `${named(missing)} must be started or removed first` };
}

/** Refuses to promote a learner that lacks data, or does not answer. */
export function refusalOfPromotion(learner: Member, { silentIds }: schedulerpb.RosterRequest): Refusal | undefined {
  if (learner.hasData && !silentIds.includes(learner.id)) return undefined;
  return { refusal: LearnerNotReady, reason: `member ${learner.id} lacks data, or does not answer` };
}

/** Refuses to remove a started voter of an etcd cluster if the other voters would have no majority. */
export function refusalOfRemoval({ members }: Listing, request: schedulerpb.RosterRequest): Refusal | undefined {
  const voters = votersOf(members);
  const staying = voters.filter(({ id }) => id !== request.memberId);
  if (staying.length === voters.length) return undefined;
  const unstarted = staying.filter(({ store }) => store === undefined);
  if (!leavesMajority(staying.length, unstarted.length)) {
    return { refusal: TooFewStarted, reason: `${staying.length - unstarted.length} started voters would remain` };
  }
  const missing = staying.filter(({ id, votes }) => !votes || request.silentIds.includes(id));
  if (leavesMajority(staying.length, missing.length)) return undefined;
  return { refusal: Unhealthy, reason: `the others would have no majority without ${named(missing)}` };
}

function leavesMajority(voters: number, missing: number): boolean {
  return 2 * (voters - missing) > voters;
}

function named(members: readonly Member[]): string {
  return members.map(({ id }) => `member ${id}`).join(' and ');
}
