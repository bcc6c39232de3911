// The roster is the member list of etcd's protocol: the stores, and the members that were added but have not started. A member's id is the id
// of its store.
//
// A cluster whose stores all run as `flotilla-etcd` is an etcd cluster. There every member holds every region, so `maxReplicas` follows the
// number of voting members, and the checkers do the rest. Any other cluster keeps its number of replicas, whoever comes and goes.
import { metapb, schedulerpb } from '@flotilla/protocol';
import {
  isLagging,
  isSchedulerError,
  lossesSurvivedBy,
  mostReplicas,
  SchedulerError,
} from '@flotilla/scheduler-client';
import { decodeJson, encodeJson, layoutKeys } from '../data-layout.ts';
import type { DurableWriter } from '../durable-writer.ts';
import type { StateReader } from '../state-storage.ts';
import type { StoreRegistry } from '../store-registry.ts';
import type { PlacementStats } from '../view/cluster-view.ts';
import type { RegionTable } from '../view/region-table.ts';
import {
  addressOf,
  type Refusal,
  refusalOfAddition,
  refusalOfPromotion,
  refusalOfRemoval,
  refusalOfUrls,
  votersOf,
} from './roster-refusals.ts';

/** The dependencies of the roster. Its functions are called within a change of the scheduler. */
export interface RosterOptions {
  readonly writer: DurableWriter;
  readonly stores: StoreRegistry;
  readonly regions: RegionTable;
  readonly maxReplicas: () => number;
  readonly setMaxReplicas: (maxReplicas: number) => Promise<void>;
  /** How many members of the scheduler vote, where it has members. */
  readonly schedulerVoters: () => number | undefined;
  /** Marks a store as leaving. @throws {SchedulerError} with code `impossible`. */
  readonly retire: (storeId: number) => Promise<void>;
}

/** A member that was added by a call. The record is kept until the member has started, and of a learner until it is promoted. */
type Addition = Pick<schedulerpb.RosterMember, 'id' | 'peerUrls' | 'isLearner'>;

const { Offline, Tombstone, Up } = metapb.StoreState;
const { AddToRoster, MarkInRoster, PromoteInRoster, RemoveFromRoster, UpdateInRoster } = schedulerpb.RosterChange;

/** Lists and changes the members. Calls that change something must not overlap with other changes of the scheduler. */
export class Roster {
  readonly #options: RosterOptions;
  #additions: readonly Addition[] = [];

  constructor(options: RosterOptions) {
    this.#options = options;
  }

  async load(reader: StateReader): Promise<void> {
    this.#additions = (decodeJson(await reader.get(layoutKeys.roster), 'the roster') ?? []) as Addition[];
  }

  /** The id of the member that is to start at an address. */
  expectedAt(address: string): number | undefined {
    return this.#unstarted().find(({ peerUrls }) => peerUrls.map(addressOf).includes(address))?.id;
  }

  roleOf(store: metapb.Store): PlacementStats['rosterRole'] {
    if (!holdsAllData(store)) return undefined;
    if (this.#isLearner(store)) return 'learner';
    return this.#isEtcdCluster() ? 'voter' : undefined;
  }

  /** The members. In an etcd cluster a leaving store is a member for as long as it may have a vote. */
  describe(): Pick<schedulerpb.RosterResponse, 'members' | 'isEtcdCluster' | 'schedulerLacksVoters'> {
    const isEtcdCluster = this.#isEtcdCluster();
    const started = this.#stores()
      .filter(({ state }) => state === Up || (isEtcdCluster && state === Offline))
      .map((store) => {
        const isLearner = this.#isLearner(store);
        return { id: store.id, store, isLearner, ...((isEtcdCluster || isLearner) && this.#holdingsOf(store.id)) };
      });
    const members = [...started, ...this.#unstarted()].map((member) => schedulerpb.RosterMember.create(member));
    members.sort((left, right) => left.id - right.id);
    const voters = members.filter(({ store, votes }) => votes && store?.state === Up && store.address !== '').length;
    const schedulerLacksVoters = lossesSurvivedBy(this.#options.schedulerVoters() ?? voters) < lossesSurvivedBy(voters);
    return { isEtcdCluster, members, schedulerLacksVoters };
  }

  /**
   * Makes a change, or returns why not. A change that has been made already, or that concerns no member, does nothing.
   *
   * @throws {SchedulerError} with code `invalidArgument`, or `impossible` for one voter too many.
   */
  async change(request: schedulerpb.RosterRequest): Promise<Refusal | undefined> {
    const member = this.describe().members.find(({ id }) => id === request.memberId);
    switch (request.change) {
      case AddToRoster:
        return member === undefined ? this.#add(request) : undefined;
      case UpdateInRoster:
        return member && this.#update(member, request);
      case PromoteInRoster:
        return member?.isLearner === true ? this.#promote(member, request) : undefined;
      case RemoveFromRoster:
        return member && this.#remove(member, request);
      case MarkInRoster:
        await this.#options.stores.markAsHoldingAll(request.memberId);
        await this.takeInStores();
        return undefined;
      default:
        throw new SchedulerError('invalidArgument', `change: ${request.change} is no change of the roster`);
    }
  }

  /** Follows a store that has come into service. This never lowers `maxReplicas`, because a founding cluster has not seen all its members yet. */
  async takeInStores(): Promise<void> {
    const unstarted = this.#unstarted();
    const learners = this.#stores().filter((store) => store.state !== Tombstone && this.#isLearner(store));
    const open = this.#additions.filter(
      (each) => unstarted.includes(each) || learners.some(({ id }) => id === each.id),
    );
    if (open.length < this.#additions.length) await this.#save(open);
    await this.followVoters(this.#options.maxReplicas());
  }

  /** Gives an etcd cluster as many replicas as it has voting members, or `least`. */
  async followVoters(least = 1): Promise<void> {
    if (!this.#isEtcdCluster()) return;
    const wanted = Math.max(least, Math.min(mostReplicas, votersOf(this.describe().members).length));
    if (wanted !== this.#options.maxReplicas()) await this.#options.setMaxReplicas(wanted);
  }

  /** How many stores must stay in service when one leaves: in an etcd cluster one voter beside the learners, else one for each replica. */
  storesNeededBeside(storeId: number): number {
    if (!this.#isEtcdCluster()) return this.#options.maxReplicas();
    return (
      1 + this.#stores().filter((each) => each.id !== storeId && each.state === Up && this.#isLearner(each)).length
    );
  }

  /**
   * The members of an etcd cluster whose address another store has taken over, as after a lost disk, and which have been silent for
   * `maxStoreDownSec`. Their replicas can be replaced nowhere, so they would count against every majority until somebody removed them.
   */
  abandonedStores(): number[] {
    if (!this.#isEtcdCluster()) return [];
    return this.#options.stores
      .all()
      .filter(({ liveness, store }) => liveness === 'down' && store.state === Up && store.address === '')
      .map(({ store }) => store.id);
  }

  async #add(request: schedulerpb.RosterRequest): Promise<Refusal | undefined> {
    const { isLearner, memberId: id, peerUrls } = request;
    if (id < 1 || peerUrls.length === 0) throw new SchedulerError('invalidArgument', 'member_id, peer_urls: missing');
    const listing = this.describe();
    const refusal = refusalOfAddition(listing, request);
    if (refusal !== undefined) return refusal;
    if (listing.isEtcdCluster && listing.members.length >= mostReplicas) {
      throw new SchedulerError('impossible', `a cluster has at most ${mostReplicas} members that hold all data`);
    }
    return this.#replace(id, { id, peerUrls, isLearner });
  }

  async #update(member: schedulerpb.RosterMember, request: schedulerpb.RosterRequest): Promise<Refusal | undefined> {
    const { id, isLearner, store } = member;
    if (store !== undefined)
      throw new SchedulerError('impossible', `member ${id} has started, and has its node's address`);
    return refusalOfUrls(this.describe(), request) ?? this.#replace(id, { id, isLearner, peerUrls: request.peerUrls });
  }

  async #promote(member: schedulerpb.RosterMember, request: schedulerpb.RosterRequest): Promise<Refusal | undefined> {
    return refusalOfPromotion(member, request) ?? this.#replace(member.id);
  }

  async #remove(member: schedulerpb.RosterMember, request: schedulerpb.RosterRequest): Promise<Refusal | undefined> {
    if (member.store === undefined) return this.#replace(member.id);
    const listing = this.describe();
    const refusal = listing.isEtcdCluster ? refusalOfRemoval(listing, request) : undefined;
    if (refusal !== undefined) return refusal;
    try {
      await this.#options.retire(member.id);
      return undefined;
    } catch (error) {
      if (!isSchedulerError(error, 'impossible')) throw error;
      const { TooFewStarted, Unhealthy } = schedulerpb.RosterRefusal;
      return { refusal: listing.isEtcdCluster ? Unhealthy : TooFewStarted, reason: error.message };
    }
  }

  /** Replaces or deletes the record of an addition. */
  async #replace(id: number, ...record: [Addition] | []): Promise<undefined> {
    await this.#save([...this.#additions.filter((each) => each.id !== id), ...record]);
    await this.followVoters();
  }

  async #save(additions: readonly Addition[]): Promise<void> {
    await this.#options.writer.write((batch) => batch.put(layoutKeys.roster, encodeJson(additions)));
    this.#additions = additions;
  }

  #stores(): metapb.Store[] {
    return this.#options.stores.all().map(({ store }) => store);
  }

  #isEtcdCluster(): boolean {
    const inService = this.#stores().filter(({ address, state }) => state === Up && address !== '');
    return inService.length > 0 && inService.every(holdsAllData);
  }

  #isLearner(store: metapb.Store): boolean {
    return holdsAllData(store) && this.#additions.some(({ id, isLearner }) => id === store.id && isLearner);
  }

  /** A member has also started if a store at its address has an id of its own, as stored records of earlier releases may. */
  #unstarted(): Addition[] {
    return this.#additions.filter(({ id, peerUrls }) => {
      const addresses = peerUrls.map(addressOf);
      return !this.#stores().some(
        (store) => store.id === id || (store.state === Up && addresses.includes(store.address)),
      );
    });
  }

  #holdingsOf(storeId: number): Pick<schedulerpb.RosterMember, 'hasData' | 'votes'> {
    let [hasData, votes] = [true, true];
    for (const view of this.#options.regions.entries()) {
      const peer = view.region.peers.find((each) => each.storeId === storeId);
      // A promotion only allows the vote. Each region gives it once its leader has confirmed that the replica has caught up.
      hasData &&= peer !== undefined && !isLagging(peer, view);
      votes &&= peer !== undefined && peer.role !== metapb.PeerRole.Learner;
    }
    return { hasData, votes };
  }
}

function holdsAllData({ etcdMember }: metapb.Store): boolean {
  return etcdMember?.holdsAllData === true;
}
