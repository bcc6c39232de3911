// Which nodes run the members of the scheduler, and which members vote.
//
// The scheduler has to survive as many losses as a region does, so it has a member for each replica, spread over the locations as replicas
// are. The leader does not pick nodes: each node without a member keeps offering to run one, and `isWelcome` decides. So the leader never
// waits long for a node that makes no offer.
//
// Every change is the same walk. A newcomer joins as a learner, gets the state, and votes; only then does the member that it replaces go.
// `nextStep` names one step at a time from the present facts alone, so a new leader goes on where the last one stopped.

import { metapb } from '@flotilla/protocol';
import { lossesSurvivedBy } from '@flotilla/scheduler-client';
import type { PlacementSettings } from '../settings/placement-settings.ts';
import type { PlacementStats } from '../view/cluster-view.ts';
import { isolationScore } from '../view/score.ts';

/** The members that every cluster should have at least, however few replicas it keeps. */
export const wantedMembers = 3;

/** The members that a cluster with so many replicas of each region should have. */
export function wantedMemberCount(maxReplicas: number): number {
  return Math.max(wantedMembers, maxReplicas);
}

/** The name of every member that runs in a storage node. The scheduler moves only such members by itself. */
export const nodeMemberName = 'node';

/** How often a node without a member offers to run one. */
export const volunteerEveryMs = 2_000;

/** One member as the leader sees it. */
export interface PlannedMember {
  readonly id: number;
  readonly isLeader: boolean;
  readonly isVoter: boolean;
  readonly isAlive: boolean;
  readonly isCaughtUp: boolean;
  readonly silentMs: number;
  /** Whether the member runs in a storage node. A person has placed any other, and only a person removes it. */
  readonly isInNode: boolean;
  /** The store at the member's address, if one is known. */
  readonly store: PlacementStats | undefined;
  /** Whether that store is leaving, and waits only for the member. */
  readonly isStoreEmptied: boolean;
}

/** The facts by which members are planned. */
export interface MemberFacts {
  readonly members: readonly PlannedMember[];
  readonly settings: PlacementSettings;
}

/** One change of the members. */
export type MemberStep =
  | { readonly type: 'promote'; readonly ids: readonly number[] }
  | { readonly type: 'remove'; readonly id: number; readonly reason: string };

/** A member is replaced after this silence, or after `maxStoreDownSec` if that is shorter. Its state is small, so it need not wait as replicas do. */
const replacedAfterMs = 60_000;
/** A member that starts, or restarts at its address, answers within this time. */
const startsWithinMs = 15_000;

const { Offline, Tombstone, Up } = metapb.StoreState;

/** Whether the scheduler has fewer members than it should, not counting those that are on their way out. */
export function hasVacancy(facts: MemberFacts): boolean {
  return stayingOf(facts).length < wantedMemberCount(facts.settings.maxReplicas);
}

/** Whether the node of `store` should get a member: for a vacancy, or because it lies further from the other members than one of them does. */
export function isWelcome(store: PlacementStats | undefined, facts: MemberFacts): boolean {
  if (hasVacancy(facts)) return true;
  const { members, settings } = facts;
  if (store?.state !== Up || store.rosterRole === 'learner' || !settings.locationReplacement) return false;
  if (members.length !== wantedMemberCount(settings.maxReplicas)) return false;
  if (!members.every((member) => member.isAlive && member.isInNode && member.store !== undefined)) return false;
  return members.some((member) => {
    const others = members.filter((other) => other !== member);
    return isolationOf(store, others, facts) > isolationOf(member.store, others, facts);
  });
}

/** The change to make now, if any. `expectsVolunteer` says that a node is likely to fill a vacancy within seconds. */
export function nextStep(facts: MemberFacts, expectsVolunteer: boolean): MemberStep | undefined {
  const { members, settings } = facts;
  const going = goingOf(facts);
  const removalOf = (member: PlannedMember): MemberStep => ({
    type: 'remove',
    id: member.id,
    reason: reasonToLeave(member, facts) ?? 'there are members enough without it',
  });
  const goingLearner = going.find(({ isVoter }) => !isVoter);
  if (goingLearner !== undefined) return removalOf(goingLearner);

  const voters = members.filter(({ isVoter }) => isVoter);
  const learners = members.filter((member) => !member.isVoter && !awaitsPromotion(member));
  const wantedLosses = lossesSurvivedBy(wantedMemberCount(settings.maxReplicas));
  const wantedVoters = 2 * wantedLosses + 1;
  // An even number of voters survives no more than one fewer does, so it is only a step on the way to a removal.
  const freesVoter = going.some((member) => voters.length >= wantedVoters || mustGo(member));
  const ready = learners.filter(({ isAlive, isCaughtUp }) => isAlive && isCaughtUp).map(({ id }) => id);
  const count = voters.length % 2 === 0 || (freesVoter && ready.length === 1) ? 1 : 2;
  if (ready.length >= count) return { type: 'promote', ids: ready.slice(0, count) };

  const isSuccessorNear = expectsVolunteer || learners.some(({ silentMs }) => silentMs < startsWithinMs);
  const removable = going.find((member) => {
    const lossesAfter = lossesOf(voters.filter((voter) => voter !== member));
    const costsNothing = lossesAfter >= Math.min(wantedLosses, lossesOf(voters));
    if (mustGo(member)) return lossesAfter >= 0 && (costsNothing || !isSuccessorNear);
    // A dead voter without a successor stays, since it may come back.
    return costsNothing && voters.length > wantedVoters;
  });
  return removable && removalOf(removable);
}

/** How many more of these voters can be lost; negative if they have no majority. */
function lossesOf(voters: readonly PlannedMember[]): number {
  return voters.filter(({ isAlive }) => isAlive).length - (Math.floor(voters.length / 2) + 1);
}

/** Whether a member goes even without a successor. The stored state of an earlier release may have a member that has outlasted its store. */
function mustGo({ isStoreEmptied, silentMs, store }: PlannedMember): boolean {
  return isStoreEmptied || (store?.state === Tombstone && silentMs >= startsWithinMs);
}

function reasonToLeave(member: PlannedMember, { settings }: MemberFacts): string | undefined {
  if (member.store?.state === Offline || mustGo(member)) return 'the store of its node is removed';
  const isDead = !member.isAlive && member.silentMs >= Math.min(replacedAfterMs, settings.maxStoreDownSec * 1000);
  return isDead && member.isInNode && settings.removeDownReplica ? 'it does not answer' : undefined;
}

/** Whether the member's node is a learner of etcd. Its loss must cost nothing, so the member neither votes nor takes another's place yet. */
function awaitsPromotion({ isVoter, store }: PlannedMember): boolean {
  return !isVoter && store?.rosterRole === 'learner';
}

function stayingOf(facts: MemberFacts): PlannedMember[] {
  return facts.members.filter((member) => reasonToLeave(member, facts) === undefined && !awaitsPromotion(member));
}

/** The members that have a reason to leave, and the worst of those that are too many. The leader comes last, as it has to hand over first. */
function goingOf(facts: MemberFacts): PlannedMember[] {
  const { members, settings } = facts;
  let kept = stayingOf(facts);
  const mayTrim = settings.removeExtraReplica && members.every(({ isInNode }) => isInNode);
  while (mayTrim && kept.length > wantedMemberCount(settings.maxReplicas)) kept = withoutWorst(kept, facts);
  return members
    .filter((member) => (awaitsPromotion(member) ? reasonToLeave(member, facts) !== undefined : !kept.includes(member)))
    .sort((left, right) => Number(left.isLeader) - Number(right.isLeader));
}

/** The worst member is a silent one, then the one nearest to the others, then a learner, then a follower, then the youngest. */
function withoutWorst(members: readonly PlannedMember[], facts: MemberFacts): PlannedMember[] {
  const isSilent = ({ isAlive, isVoter, silentMs }: PlannedMember): boolean =>
    !isAlive && (isVoter || silentMs >= startsWithinMs);
  const isolation = ({ store }: PlannedMember): number => isolationOf(store, members, facts);
  return members
    .toSorted(
      (left, right) =>
        Number(isSilent(right)) - Number(isSilent(left)) ||
        isolation(left) - isolation(right) ||
        Number(left.isVoter) - Number(right.isVoter) ||
        Number(left.isLeader) - Number(right.isLeader) ||
        right.id - left.id,
    )
    .slice(1);
}

function isolationOf(store: PlacementStats | undefined, others: readonly PlannedMember[], facts: MemberFacts): number {
  const stores = others.flatMap((other) => other.store ?? []);
  return store === undefined ? 0 : isolationScore(store, stores, facts);
}
