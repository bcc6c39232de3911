import { metapb, type schedulerpb } from '@flotilla/protocol';
import { type ClusterView, type OperatorPlan, type PlacementStats, withPeerIds } from '@flotilla/scheduler';
import { type OperatorStep, promotedBy } from '@flotilla/scheduler-client';
import { CaseFailure, type StatedRegion } from './case-file.ts';
import { leaderOf, peerIdOf } from './stated-region.ts';

/** A region on its way through the steps of an operator, by stores. */
export interface RegionCourse {
  readonly voters: readonly number[];
  readonly learners: readonly number[];
  readonly incoming: readonly number[];
  readonly demoting: readonly number[];
  readonly leader: number | undefined;
  /** The region that it has gone into. */
  readonly mergedInto: number | undefined;
  readonly peerIds: Readonly<Record<string, number>>;
}

/** Where a stated region begins. */
export function courseOf(region: StatedRegion): RegionCourse {
  const { peers = [], learners = [], incoming = [], demoting = [] } = region;
  const peerIds = Object.fromEntries([...peers, ...learners].map((storeId) => [storeId, peerIdOf(region, storeId)]));
  return { voters: peers, learners, incoming, demoting, leader: leaderOf(region), mergedInto: undefined, peerIds };
}

/**
 * Carries a plan out step by step.
 *
 * @throws {CaseFailure} as soon as a step does what no operator may do.
 */
export function carryOut(plan: OperatorPlan, region: StatedRegion, view: ClusterView): RegionCourse {
  const before = courseOf(region);
  // Above the ids of all peers that the region has, those of earlier operators too.
  let id = Math.max(1_000_000, ...Object.values(before.peerIds));
  const steps = withPeerIds(plan.steps, () => {
    id += 1;
    return id;
  });
  const course = steps.reduce((now, step) => {
    const next = take(step, now, region, view, plan.source);
    mustBeSound(next);
    return next;
  }, before);
  const least = Math.min(before.voters.length, course.voters.length);
  steps.reduce((now, step) => {
    const next = take(step, now, region, view, plan.source);
    if (next.voters.length < least) throw new CaseFailure(`at least ${least} voters at any time`, next);
    return next;
  }, before);
  return course;
}

function take(
  step: OperatorStep,
  now: RegionCourse,
  region: StatedRegion,
  view: ClusterView,
  source: string,
): RegionCourse {
  switch (step.type) {
    case 'addPeer':
      return added(now, step.peer, 'voters');
    case 'addLearner':
      return added(now, step.peer, 'learners');
    case 'promoteLearner': {
      const { storeId } = step.peer;
      if (!now.learners.includes(storeId)) throw new CaseFailure('a learner to promote', { ...now, storeId });
      return { ...now, learners: without(now.learners, storeId), voters: [...now.voters, storeId] };
    }
    case 'removePeer': {
      const { storeId } = step.peer;
      if (now.leader === storeId)
        throw new CaseFailure('nobody is removed while leading', { ...now, removed: storeId });
      return { ...now, voters: without(now.voters, storeId), learners: without(now.learners, storeId) };
    }
    case 'transferLeader':
      mustBeAbleToLead(step.peer, now, region, view, source);
      return { ...now, leader: step.peer.storeId };
    case 'changePeers':
      return leaveJoint(enterJoint(now, step.changes));
    case 'mergeRegion':
      return { ...now, mergedInto: step.target.id };
    default:
      throw new CaseFailure('a step that a decider may bring', step);
  }
}

function added(now: RegionCourse, { storeId, id }: metapb.Peer, role: 'voters' | 'learners'): RegionCourse {
  return { ...now, [role]: [...now[role], storeId], peerIds: { ...now.peerIds, [storeId]: id } };
}

function enterJoint(now: RegionCourse, changes: readonly schedulerpb.ChangePeer[]): RegionCourse {
  if (changes.length === 0) return now;
  const incoming = promotedBy(changes).map(({ storeId }) => storeId);
  if (incoming.some((storeId) => !now.learners.includes(storeId))) throw new CaseFailure('a learner to promote', now);
  const demoting = changes.map(({ peer }) => peer?.storeId ?? 0).filter((storeId) => !incoming.includes(storeId));
  const learners = now.learners.filter((storeId) => !incoming.includes(storeId));
  return { ...now, voters: [...now.voters, ...incoming], learners, incoming, demoting };
}

function leaveJoint(now: RegionCourse): RegionCourse {
  if (now.leader !== undefined && now.demoting.includes(now.leader)) {
    throw new CaseFailure('nobody is demoted while leading', now);
  }
  const voters = now.voters.filter((storeId) => !now.demoting.includes(storeId));
  return { ...now, voters, learners: [...now.learners, ...now.demoting], incoming: [], demoting: [] };
}

function mustBeSound({ voters, learners }: RegionCourse): void {
  const members = [...voters, ...learners];
  if (new Set(members).size !== members.length) throw new CaseFailure('one peer on each store', members);
}

function mustBeAbleToLead(
  { storeId }: metapb.Peer,
  now: RegionCourse,
  { pending = [], down = {} }: StatedRegion,
  view: ClusterView,
  source: string,
): void {
  const store = view.stores.get(storeId);
  const isFit = now.voters.includes(storeId) && !pending.includes(storeId) && down[storeId] === undefined;
  const isOwn = source === `grant-leader ${storeId}`;
  if (isFit && store !== undefined && mayLead(store, view, isOwn)) return;
  throw new CaseFailure('leadership passes to a voter that has caught up, on a store that may lead', {
    ...now,
    heir: storeId,
  });
}

/** The rule of the format in words of its own, so that a mistake in the scheduler's does not hide itself. */
function mayLead(store: PlacementStats, view: ClusterView, isOwn: boolean): boolean {
  const rejects = view.settings.rejectLeader.some(({ key, value }) => {
    return store.labels.get(key.toLowerCase()) === value.toLowerCase();
  });
  const isPaused = !isOwn && view.isPaused(store.id);
  return store.state === metapb.StoreState.Up && store.silentSec <= 20 && !store.isBusy && !rejects && !isPaused;
}

function without(stores: readonly number[], storeId: number): number[] {
  return stores.filter((each) => each !== storeId);
}
