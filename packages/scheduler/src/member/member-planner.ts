import { type flotillapb, metapb } from '@flotilla/protocol';
import type { Clock } from '@flotilla/runtime';
import { memberAddress } from '@flotilla/scheduler-client';
import type { SchedulerCore } from '../scheduler-core.ts';
import type { ClusterView, PlacementStats } from '../view/cluster-view.ts';
import { isPreferred } from '../view/leader-preference.ts';
import { may } from '../view/store-eligibility.ts';
import {
  hasVacancy,
  isWelcome,
  type MemberFacts,
  type MemberStep,
  nextStep,
  nodeMemberName,
  volunteerEveryMs,
} from './member-plan.ts';

/** A member may vote once it has all but so many entries. */
const mostMissing = 100;
/** How long a vacancy waits for a node that could fill it. Such a node may never offer to. */
const volunteersWithinMs = 5 * volunteerEveryMs;

/**
 * How long `leaderPreference` has to rank another member higher before that one gets the lead. A new leader measures the stores anew, so
 * `fastest` waits until a store that was only slowed by its leaders has shown that.
 */
const preferredForMs = { labels: 10_000, fastest: 120_000 };

const { Tombstone, Up } = metapb.StoreState;

/** Plans the members during one term, from what the leader knows of members and stores. A member and the store of its node share an address. */
export class MemberPlanner {
  readonly #core: SchedulerCore;
  readonly #describeMembers: () => readonly flotillapb.MemberInfo[];
  readonly #clock: Clock;
  /** When the members were last complete, or last changed. */
  #vacantSinceMs: number;
  /** Since when a member that could lead has been preferred to this one. */
  #outrankedSinceMs: number | undefined;

  constructor(core: SchedulerCore, describeMembers: () => readonly flotillapb.MemberInfo[], clock: Clock) {
    this.#core = core;
    this.#describeMembers = describeMembers;
    this.#clock = clock;
    this.#vacantSinceMs = clock.monotonicMs();
  }

  /** Whether the node at an address should run a member. A new node at the address of a removed store is welcome once its own store is known. */
  welcomes(address: string): boolean {
    const view = this.#core.placement.view();
    const stores = this.#storesByAddress(view);
    const store = stores.get(address);
    return (store === undefined || store.state === Up) && isWelcome(store, this.#facts(stores, view));
  }

  /** The change to make now, if any. To be called several times a second. */
  nextStep(): MemberStep | undefined {
    const view = this.#core.placement.view();
    const stores = this.#storesByAddress(view);
    const facts = this.#facts(stores, view);
    const nowMs = this.#clock.monotonicMs();
    const isVacant = hasVacancy(facts);
    if (!isVacant) this.#vacantSinceMs = nowMs;
    // A new leader has heard from no store yet, so silence counts from the start of its term.
    const couldVolunteer = (store: PlacementStats): boolean =>
      store.state === Up &&
      (!store.isDisconnected || store.silentSec * 1000 < volunteersWithinMs) &&
      !facts.members.some((member) => member.store === store);
    const isWaiting = isVacant && nowMs - this.#vacantSinceMs < volunteersWithinMs;
    const step = nextStep(facts, isWaiting && [...stores.values()].some(couldVolunteer));
    if (step !== undefined) this.#vacantSinceMs = nowMs;
    return step;
  }

  /** The member that should lead instead of this one by `leaderPreference`, if any. It is named once, and again after the same wait. */
  preferredLeader(): number | undefined {
    const heirId = this.#core.control.settings.leaderPreference.length === 0 ? undefined : this.#bestRanked();
    const nowMs = this.#clock.monotonicMs();
    this.#outrankedSinceMs = heirId === undefined ? undefined : (this.#outrankedSinceMs ?? nowMs);
    const waitMs = preferredForMs[this.#core.control.settings.leaderPreference === 'fastest' ? 'fastest' : 'labels'];
    if (this.#outrankedSinceMs === undefined || nowMs - this.#outrankedSinceMs < waitMs) return undefined;
    this.#outrankedSinceMs = undefined;
    return heirId;
  }

  #bestRanked(): number | undefined {
    const view = this.#core.placement.view();
    const { members } = this.#facts(this.#storesByAddress(view), view);
    let best = members.find(({ isLeader }) => isLeader);
    for (const member of members) {
      const { isAlive, isCaughtUp, isVoter, store } = member;
      if (!(isVoter && isAlive && isCaughtUp) || store === undefined || best?.store === undefined) continue;
      if (may('takeLeader', store, view) && isPreferred(store, best.store, view)) best = member;
    }
    return best?.isLeader === false ? best.id : undefined;
  }

  #facts(stores: ReadonlyMap<string, PlacementStats>, { settings }: ClusterView): MemberFacts {
    const emptied = this.#core.emptiedStores().map(({ id }) => id);
    const members = this.#describeMembers().map(({ isAlive, isLeader, isVoter, member, missingChanges, silentMs }) => {
      const store = stores.get((member && memberAddress(member)) ?? 'none');
      return {
        id: member?.memberId ?? 0,
        isLeader,
        isVoter,
        isAlive,
        isCaughtUp: missingChanges < mostMissing,
        silentMs,
        isInNode: member?.name === nodeMemberName,
        store,
        isStoreEmptied: store !== undefined && emptied.includes(store.id),
      };
    });
    return { members, settings };
  }

  /** Removed stores keep their address, and count only where no other store has it. */
  #storesByAddress({ stores: stats }: ClusterView): Map<string, PlacementStats> {
    const byAddress = new Map<string, PlacementStats>();
    if (!this.#core.isBootstrapped) return byAddress;
    for (const { store } of this.#core.getAllStores()) {
      if (store.address === '' || (store.state === Tombstone && byAddress.has(store.address))) continue;
      byAddress.set(store.address, stats.get(store.id) as PlacementStats);
    }
    return byAddress;
  }
}
