import { metapb } from '@flotilla/protocol';
import type { Runtime, TimerHandle } from '@flotilla/runtime';
import type { ClusterRecords } from './cluster-records.ts';
import type { Placement } from './placement.ts';
import type { RegionRegistry } from './region-registry.ts';
import type { Roster } from './roster/roster.ts';
import type { SerialRunner } from './serial-runner.ts';
import type { StoreRegistry } from './store-registry.ts';
import { type MemberPlaces, obstacleToRemoval } from './store-removal.ts';

/** How often leaving stores are looked at that may be empty. */
const buryEveryMs = 10_000;
const noKey = new Uint8Array(0);

/** The dependencies of the stores' lifecycle. */
export interface StoreLifecycleParts {
  readonly stores: StoreRegistry;
  readonly roster: Roster;
  readonly regions: Pick<RegionRegistry, 'scan'>;
  readonly records: Pick<ClusterRecords, 'require'>;
  readonly placement: Pick<Placement, 'view' | 'operators'>;
  readonly changes: SerialRunner;
  readonly members: MemberPlaces | undefined;
  readonly runtime: Runtime;
  /** After this long without a heartbeat, a store does not count towards a majority. */
  readonly lostAfterMs: number;
}

/** Takes stores out of the cluster: a store that is in service begins to leave, and then is buried or comes back. */
export class StoreLifecycle {
  readonly #parts: StoreLifecycleParts;
  readonly #stores: StoreRegistry;
  readonly #roster: Roster;
  #burial: TimerHandle | undefined;

  constructor(parts: StoreLifecycleParts) {
    this.#parts = parts;
    this.#stores = parts.stores;
    this.#roster = parts.roster;
  }

  /** From now on, ends emptied stores and retires abandoned ones by itself. */
  start(): void {
    this.#burial = this.#parts.runtime.timers.every(buryEveryMs, () => {
      // The writer has told of a failure, and refuses everything from then on.
      this.buryEmptyStores().catch(() => {});
      // A removal that is refused now is tried again.
      for (const storeId of this.#roster.abandonedStores()) this.retireStore(storeId).catch(() => {});
    });
  }

  stop(): void {
    this.#burial?.cancel();
  }

  /**
   * Begins to empty a store, so that it can be taken away; one that is leaving already stays so.
   *
   * @throws {SchedulerError} with code `impossible` when the store is unknown or gone, or when too few would stay.
   */
  removeStore(storeId: number): Promise<metapb.Store> {
    return this.#parts.changes.run(async () =>
      this.#stores.remove(storeId, this.#parts.records.require().maxPeerCount),
    );
  }

  /**
   * Removes a store as an operator asks for it: only if each region on the store, and the scheduler, can do without it. Resolves with the store
   * as it is then, which may be gone already.
   *
   * @throws {SchedulerError} with code `impossible` and what is in the way.
   */
  async retireStore(storeId: number): Promise<metapb.Store | undefined> {
    await this.#parts.changes.run(() => this.retireWithinChange(storeId));
    await this.buryEmptyStores();
    return this.#stores.get(storeId)?.store;
  }

  /**
   * Takes a leaving store back into service.
   *
   * @throws {SchedulerError} with code `impossible` when the store is unknown or gone.
   */
  restoreStore(storeId: number): Promise<metapb.Store> {
    return this.#parts.changes.run(async () => {
      this.#parts.records.require();
      const store = await this.#stores.restore(storeId);
      await this.#roster.takeInStores();
      return store;
    });
  }

  /**
   * Ends a leaving store for good, whatever is left on it. `buryEmptyStores` does so by itself where nothing is.
   *
   * @throws {SchedulerError} with code `impossible` when the store is unknown or in service.
   */
  buryStore(storeId: number): Promise<metapb.Store> {
    return this.#parts.changes.run(async () => {
      this.#parts.records.require();
      return this.#stores.bury(storeId);
    });
  }

  /** The leaving stores that hold no replica any more, and have none on its way. */
  emptiedStores(): metapb.Store[] {
    const leaving = this.#stores.all().filter(({ store }) => store.state === metapb.StoreState.Offline);
    const isEmpty = ({ id }: metapb.Store): boolean => {
      const { operators, stores } = this.#parts.placement.view();
      return stores.get(id)?.regionCount === 0 && operators.influenceOn(id).arriving === 0;
    };
    return leaving.map(({ store }) => store).filter(isEmpty);
  }

  /** Ends every emptied store whose node runs no member of the scheduler; returns their ids. A node stops when its store has ended. */
  buryEmptyStores(): Promise<number[]> {
    return this.#parts.changes.run(async () => {
      const buried: number[] = [];
      for (const store of this.emptiedStores()) {
        if (this.#parts.members?.runsAt(store.address) === true) continue;
        await this.#stores.bury(store.id);
        buried.push(store.id);
        this.#parts.runtime.logger.info('a store has left the cluster', { storeId: store.id });
      }
      return buried;
    });
  }

  /** Marks a store as leaving, if the cluster can do without it. Runs within a change. */
  async retireWithinChange(storeId: number): Promise<void> {
    this.#parts.records.require();
    if (this.#stores.get(storeId)?.store.state === metapb.StoreState.Tombstone) return;
    await this.#stores.remove(storeId, this.#roster.storesNeededBeside(storeId), (store) =>
      obstacleToRemoval(store, {
        stores: this.#stores.all(),
        regions: this.#parts.regions.scan(noKey, noKey, Number.MAX_SAFE_INTEGER).map(({ region }) => region),
        members: this.#parts.members,
        isLearnerStore: (other) => this.#roster.roleOf(other) === 'learner',
        lostAfterMs: this.#parts.lostAfterMs,
      }),
    );
    await this.#roster.followVoters();
    this.#parts.placement.operators.cancelArrivals(storeId, `store ${storeId} is leaving`);
  }
}
