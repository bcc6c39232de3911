import { MemoryDisk, MemoryEngine } from '@flotilla/engine';
import type { metapb } from '@flotilla/protocol';
import { MemorySnapshotDirectory, openRaftStore, type RaftStore, testRaftStoreConfig } from '@flotilla/raftstore';
import { assert, SimulatedWorld } from '@flotilla/runtime';
import { LocalSchedulerClient, type RegionView, SchedulerCore } from '@flotilla/scheduler';
import { InProcessNetwork } from '@flotilla/test-harness';

const noKey = new Uint8Array(0);

/** Real stores and the real scheduler, which looks after them, in simulated time. What must never be is checked as time passes. */
export class BalancedCluster {
  readonly world: SimulatedWorld;
  readonly core: SchedulerCore;
  readonly stores: RaftStore[] = [];
  readonly #network: InProcessNetwork;

  private constructor(world: SimulatedWorld, core: SchedulerCore, network: InProcessNetwork) {
    this.world = world;
    this.core = core;
    this.#network = network;
  }

  static async open(seed: number): Promise<BalancedCluster> {
    const world = new SimulatedWorld(seed);
    const runtime = world.createRuntime('scheduler');
    const core = await SchedulerCore.open({ engine: new MemoryEngine(new MemoryDisk()), runtime });
    const network = new InProcessNetwork(runtime.timers, world.random.fork('network'));
    return new BalancedCluster(world, core, network);
  }

  /** A new, empty store joins. */
  async join(config = testRaftStoreConfig): Promise<RaftStore> {
    const name = `node${this.stores.length + 1}`;
    const runtime = this.world.createRuntime(name);
    const box: { store?: RaftStore } = {};
    const store = await this.settle(
      openRaftStore({
        runtime,
        config,
        kvEngine: new MemoryEngine(new MemoryDisk()),
        raftEngine: new MemoryEngine(new MemoryDisk()),
        transport: this.#network.transportOf(() => box.store?.storeId ?? 0),
        schedulerClient: new LocalSchedulerClient(this.core, runtime.timers),
        storeAddress: `${name}:1`,
        snapshotDirectory: new MemorySnapshotDirectory(runtime.clock),
        diskSpace: { measure: async () => ({ capacityBytes: 2 ** 40, availableBytes: 2 ** 40 }) },
        taskWorkers: 'inline',
      }),
    );
    box.store = store;
    this.#network.attach(store);
    this.stores.push(store);
    return store;
  }

  /** Runs the world until a promise of it settles. */
  async settle<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const mark = (): void => {
      isSettled = true;
    };
    promise.then(mark, mark);
    assert(await this.world.runUntil(() => isSettled, 60_000), 'nothing came of it in a simulated minute');
    return promise;
  }

  regions(): RegionView[] {
    return this.core.scanRegions(noKey, noKey, 10_000);
  }

  /** Lets time pass until something holds, and checks the invariants meanwhile. */
  async until(what: string, holds: () => boolean, limitMs = 300_000): Promise<void> {
    for (let passedMs = 0; !holds(); passedMs += 100) {
      assert(passedMs < limitMs, `not reached: ${what}`, { regions: this.regions().map(outline) });
      await this.pass(100);
    }
  }

  async pass(ms: number): Promise<void> {
    for (let passedMs = 0; passedMs < ms; passedMs += 100) {
      await this.world.advance(100);
      for (const view of this.regions()) checkInvariants(view.region);
    }
  }

  /** Replicas and leaders of a store, as the scheduler counts them. */
  holdingsOf(store: RaftStore): { readonly regions: number; readonly leaders: number } {
    const { regionCount: regions, leaderCount: leaders } = this.core.placement.regions.holdingsOf(store.storeId);
    return { regions, leaders };
  }

  async close(): Promise<void> {
    for (const store of this.stores) await this.settle(store.close());
    await this.settle(this.core.close());
  }
}

/** Voters of each region since it had all three. */
const complete = new Set<number>();

function checkInvariants({ id, peers }: metapb.Region): void {
  const storeIds = peers.map(({ storeId }) => storeId);
  assert(new Set(storeIds).size === storeIds.length, 'two peers of a region are on one store', { id, storeIds });
  const voters = peers.filter(({ role }) => role === 0).length;
  if (voters >= 3) complete.add(id);
  assert(!complete.has(id) || voters >= 3, 'a region that was complete has lost a voter', { id, voters });
}

function outline({ region, leader }: RegionView): string {
  return `${region.id}: ${region.peers.map(({ storeId }) => storeId).join(' ')}, led by ${leader?.storeId}`;
}
