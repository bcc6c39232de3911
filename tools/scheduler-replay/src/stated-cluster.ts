import { MemoryDisk, MemoryEngine } from '@flotilla/engine';
import { metapb } from '@flotilla/protocol';
import { type SimulatedRuntime, SimulatedWorld } from '@flotilla/runtime';
import { type ClusterView, type HeatView, type PlacementStats, SchedulerCore } from '@flotilla/scheduler';
import type { CaseFile, CaseOptions, StatedRegion, StatedStore } from './case-file.ts';
import { restated, viewOf } from './stated-region.ts';

const { Up, Offline, Tombstone } = metapb.StoreState;
const states = { up: Up, offline: Offline, tombstone: Tombstone } as const;

/** A store silent for longer is disconnected. */
const disconnectedAfterSec = 20;

/** The schedulers that a case begins with. */
const formatSchedulers = [
  { type: 'balance-leader' },
  { type: 'balance-region' },
  { type: 'hot-region' },
  { type: 'reject-leader' },
] as const;

/** The content of a `change` step. */
export interface ClusterChange {
  readonly options?: CaseOptions;
  readonly stores?: readonly StatedStore[];
  readonly regions?: readonly StatedRegion[];
  readonly removeRegions?: readonly number[];
}

/** The real scheduler over the cluster that a case states, in simulated time. */
export class StatedCluster {
  readonly world = new SimulatedWorld(1);
  readonly stores = new Map<number, StatedStore>();
  readonly regions = new Map<number, StatedRegion>();
  core!: SchedulerCore;
  runtime!: SimulatedRuntime;
  readonly #disk = new MemoryDisk();
  readonly #case: CaseFile;
  #engine: MemoryEngine | undefined;

  constructor(file: CaseFile) {
    this.#case = file;
  }

  /** Begins the cluster as the case states it. */
  async open(): Promise<void> {
    await this.#start();
    const [first] = this.#case.stores ?? [];
    await this.core.bootstrap(recordOf(first ?? { id: 1 }), undefined);
    // So that operators never wait for ids.
    await this.core.ids.allocate();
    await this.change(this.#case);
  }

  view(): ClusterView {
    return this.core.placement.view();
  }

  async change({ options, stores = [], regions = [], removeRegions = [] }: ClusterChange): Promise<void> {
    if (options !== undefined) await this.core.control.changeSettings(options);
    for (const store of stores) await this.#changeStore(store);
    for (const region of regions) this.regions.set(region.id, restated(this.regions.get(region.id), region));
    for (const { id } of regions) this.changeRegion({ id });
    for (const regionId of removeRegions) {
      this.regions.delete(regionId);
      this.core.placement.regions.delete(regionId);
      this.core.placement.operators.forgetRegion(regionId);
    }
  }

  changeRegion(change: StatedRegion): void {
    const {
      start = this.regions.get(change.id - 1)?.end,
      end = this.regions.get(change.id + 1)?.start,
      ...fields
    } = restated(this.regions.get(change.id), change);
    // A region begins where the one before it ends, also where only one of the two borders is stated.
    const region = { ...fields, ...(start === undefined ? {} : { start }), ...(end === undefined ? {} : { end }) };
    this.regions.set(region.id, region);
    this.core.placement.regions.replace(viewOf(region));
  }

  /** Waits for a call that may sleep, as the oracle does after a crash or a full millisecond. The wall clock stands still meanwhile. */
  async resultOf<Result>(call: Promise<Result>): Promise<Result> {
    let hasEnded = false;
    const end = (): void => {
      hasEnded = true;
    };
    call.then(end, end);
    await this.world.advance(0);
    while (!hasEnded) {
      this.runtime.clock.jumpWall(-1);
      await this.world.advance(1);
    }
    return call;
  }

  /** Ends the scheduler and starts it again on the same disk; `crash` ends it without a farewell. */
  async restart(crash = false): Promise<void> {
    if (!crash) await this.core.close();
    const wallMs = this.runtime.clock.wallMs();
    const reports = [...this.core.placement.regions.entries()];
    this.runtime.halt();
    if (crash) this.#disk.crash();
    else await this.#engine?.close();
    await this.#start(wallMs);
    await this.core.ids.allocate();
    const hasReported = !this.#case.steps.some((step) => 'ready' in step);
    for (const view of reports) {
      this.core.placement.regions.replace(hasReported ? view : { ...view, leader: undefined });
    }
  }

  async wait(seconds: number): Promise<void> {
    await this.world.advance(seconds * 1000);
  }

  async #start(wallMs?: number): Promise<void> {
    this.runtime = this.world.createRuntime('scheduler');
    const { clock } = this.runtime;
    if (wallMs !== undefined) clock.jumpWall(wallMs - clock.wallMs());
    this.#engine = new MemoryEngine(this.#disk);
    this.core = await SchedulerCore.open({
      engine: this.#engine,
      runtime: this.runtime,
      looksAfterRegions: false,
      // A limit, and a rest after people's orders, that the format does not have.
      config: { maxAddsPerStore: 1000, adminHoldMs: 0 },
      schedulers: formatSchedulers,
      stated: {
        store: (measured) => this.#statsOf(measured),
        heat: (measured) => this.#heat(measured),
        namespaceOf: ({ id }) => this.regions.get(id)?.namespace ?? 'global',
        hasLeaps: true,
      },
    });
  }

  async #changeStore(change: StatedStore): Promise<void> {
    this.stores.set(change.id, { ...this.stores.get(change.id), ...change });
    const known = this.core.getStore(change.id)?.store;
    if (known?.state === Tombstone || (known !== undefined && change.state === undefined)) return;
    if (known?.state === Offline && change.state === 'up') await this.core.restoreStore(change.id);
    await this.core.putStore(recordOf(change));
  }

  /** A store's stats as the case states them. Omitted stats have the format's defaults. */
  #statsOf(measured: PlacementStats): PlacementStats {
    const store = this.stores.get(measured.id);
    if (store === undefined) return measured;
    const isCounted = this.#case.counted === true;
    const isLifecycle = this.#case.kind === 'store-lifecycle';
    // Whether a store is empty follows from the regions, too, unless its figure is stated.
    const regionCount = isCounted
      ? measured.regionCount
      : (store.regionCount ?? (isLifecycle ? measured.regionCount : 0));
    const leaderCount = isCounted ? measured.leaderCount : (store.leaderCount ?? 0);
    const regionSizeMiB = isCounted ? measured.regionSizeMiB : (store.regionSizeMiB ?? 10 * regionCount);
    const capacityMiB = store.capacityMiB ?? 1_048_576;
    const usedMiB = store.usedMiB ?? regionSizeMiB;
    const silentSec = store.silentSec ?? 0;
    return {
      id: store.id,
      state: isLifecycle ? measured.state : states[store.state ?? 'up'],
      silentSec,
      isDisconnected: silentSec > disconnectedAfterSec,
      isBusy: store.busy ?? false,
      snapshots: store.snapshots ?? 0,
      pendingPeers: store.pendingPeers ?? (isCounted ? measured.pendingPeers : 0),
      leaderCount,
      regionCount,
      leaderSizeMiB: isCounted ? measured.leaderSizeMiB : (store.leaderSizeMiB ?? 10 * leaderCount),
      regionSizeMiB,
      capacityMiB,
      usedMiB,
      availableMiB: store.availableMiB ?? capacityMiB - usedMiB,
      leaderWeight: store.leaderWeight ?? 1,
      regionWeight: store.regionWeight ?? 1,
      labels: new Map(
        Object.entries(store.labels ?? {}).map(([key, value]) => [key.toLowerCase(), value.toLowerCase()]),
      ),
      namespace: store.namespace ?? 'global',
      canMerge: true,
    };
  }

  #heat(measured: HeatView): HeatView {
    const stated = (regionId: number) => {
      const region = this.regions.get(regionId);
      return region?.hot === true ? region : undefined;
    };
    return {
      isHot: (regionId) => stated(regionId) !== undefined || measured.isHot(regionId),
      trafficOf: (regionId) => {
        const region = stated(regionId);
        if (region === undefined) return measured.trafficOf(regionId);
        return { read: region.readBytesPerSec ?? 0, write: region.writeBytesPerSec ?? 0 };
      },
      hotRegions: () => [...this.regions.keys()].filter((id) => stated(id) !== undefined || measured.isHot(id)),
    };
  }
}

function recordOf({ id, state = 'up' }: StatedStore): metapb.Store {
  return metapb.Store.create({ id, address: `127.0.0.1:${10_000 + id}`, state: states[state] });
}
