import { MemoryDisk, MemoryEngine } from '@flotilla/engine';
import { metapb, schedulerpb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import { type Random, type SimulatedRuntime, SimulatedWorld } from '@flotilla/runtime';
import { SchedulerCore } from '@flotilla/scheduler';
import { keyAt, middleOf } from './key-fraction.ts';
import { loadReportTicks, SimulatedLoad } from './simulated-load.ts';
import { SimulatedRegion } from './simulated-region.ts';
import type { Placement, SimulationFile } from './simulation-file.ts';

const bytesPerMiB = 2 ** 20;
const capacityBytes = 1024 * 1024 * bytesPerMiB;
const freeBytes = 900 * 1024 * bytesPerMiB;
const storeReportTicks = 10;
const regionReportTicks = 60;

/** The options that a simulation begins with, where the format's defaults are not meant. */
const simulationOptions = {
  leaderScheduleLimit: 32,
  replicaScheduleLimit: 32,
  mergeScheduleLimit: 32,
  regionScheduleLimit: 128,
  maxStoreDownSec: 300,
  splitMergeIntervalSec: 0,
};

/** A store of a simulated cluster. */
export interface SimulatedStore {
  readonly id: number;
  /** Part of its disk that other files fill. */
  readonly foreignBytes: number;
  diedAtTick: number | undefined;
  isRemoved: boolean;
}

/** A cluster in simulated time, one tick a second, with the real scheduler looking after it. */
export class SimulatedCluster {
  readonly stores = new Map<number, SimulatedStore>();
  readonly regions = new Map<number, SimulatedRegion>();
  readonly random: Random;
  readonly labels: (label: string, storeId: number) => string | undefined;
  readonly load: SimulatedLoad | undefined;
  core!: SchedulerCore;
  tick = 0;
  /** Part of the regions' reports, and of the answers to them, that is lost. */
  lossRate = 0;
  /** The last tick at which an operator was under way. */
  lastBusyTick = 0;
  readonly #file: SimulationFile;
  readonly #world: SimulatedWorld;
  readonly #disk = new MemoryDisk();
  readonly #orders: schedulerpb.RegionHeartbeatResponse[] = [];
  #runtime!: SimulatedRuntime;
  #lastOwnId = 1_000_000_000;
  #engine!: MemoryEngine;

  constructor(file: SimulationFile, seed = 1) {
    this.#file = file;
    this.#world = new SimulatedWorld(seed);
    this.random = this.#world.random;
    this.load = file.load && new SimulatedLoad(file.load, this.random.fork('load'));
    this.labels = (label, storeId) => {
      const values = file.labels?.[label];
      return Array.isArray(values)
        ? values[storeId - 1]
        : (values as Readonly<Record<string, string>> | undefined)?.[storeId];
    };
  }

  async open(): Promise<void> {
    const { stores, regions, options } = this.#file;
    await this.#startScheduler(0);
    await this.core.bootstrap(recordOf(1), undefined);
    await this.core.control.changeSettings({ ...simulationOptions, ...options });
    for (let id = 1; id <= stores; id += 1) await this.addStore();
    await this.core.ids.allocate(regions.count * 4 + stores);
    for (let index = 0; index < regions.count; index += 1) this.#addRegion(index);
  }

  /** The scheduler ends, with or without a farewell, and starts again on its disk, with a wall clock that may have jumped. */
  async restartScheduler({ isCrash, jumpMs }: { readonly isCrash: boolean; readonly jumpMs: number }): Promise<void> {
    const wallMs = this.#runtime.clock.wallMs();
    if (!isCrash) await this.core.close();
    this.#runtime.halt();
    if (isCrash) this.#disk.crash();
    else await this.#engine.close();
    await this.#startScheduler(wallMs + jumpMs);
    this.#reportStores();
  }

  async #startScheduler(wallMs: number): Promise<void> {
    this.#runtime = this.#world.createRuntime('scheduler');
    const { clock } = this.#runtime;
    if (wallMs > 0) clock.jumpWall(wallMs - clock.wallMs());
    this.#engine = new MemoryEngine(this.#disk);
    this.core = await SchedulerCore.open({ engine: this.#engine, runtime: this.#runtime });
    this.core.orders.subscribe((order) => this.#orders.push(order));
  }

  async addStore(): Promise<void> {
    const id = this.stores.size + 1;
    const foreignBytes = this.#file.foreignData?.includes(id) === true ? capacityBytes / 2 : 0;
    this.stores.set(id, { id, foreignBytes, diedAtTick: undefined, isRemoved: false });
    await this.core.putStore(recordOf(id));
    const labels = Object.keys(this.#file.labels ?? {}).flatMap((label) => {
      const value = this.labels(label, id);
      return value === undefined ? [] : [[label, value]];
    });
    await this.core.control.changeStore(id, { labels: Object.fromEntries(labels) });
    this.#reportStore(id, 0);
  }

  async removeStore(id: number): Promise<void> {
    const store = this.stores.get(id);
    if (store === undefined) return;
    await this.core.removeStore(id);
    store.isRemoved = true;
  }

  killStore(id: number): void {
    const store = this.stores.get(id);
    if (store !== undefined) store.diedAtTick ??= this.tick;
  }

  /** Stores in service: neither killed nor removed. */
  inService(): SimulatedStore[] {
    return [...this.stores.values()].filter(({ diedAtTick, isRemoved }) => diedAtTick === undefined && !isRemoved);
  }

  /** The region that holds a key. */
  regionAt(key: Uint8Array): SimulatedRegion | undefined {
    return this.regionsIn(key, key)[0];
  }

  /** Regions with a key of a range. */
  regionsIn(start: Uint8Array, end: Uint8Array): SimulatedRegion[] {
    return [...this.regions.values()].filter(({ region }) => {
      const endsAfter = region.endKey.length === 0 || compareKeys(start, region.endKey) < 0;
      const isPoint = end === start;
      return (
        endsAfter &&
        (isPoint ? compareKeys(region.startKey, end) <= 0 : end.length === 0 || compareKeys(region.startKey, end) < 0)
      );
    });
  }

  /** One second passes. */
  async step(): Promise<void> {
    this.tick += 1;
    for (const region of [...this.regions.values()]) {
      this.#elect(region);
      if (this.#isAlive(region.leader)) region.work();
      // It may have gone into its neighbour just now.
      if (this.regions.has(region.region.id)) this.#splitIfLarge(region);
    }
    if (this.tick % (this.load === undefined ? storeReportTicks : loadReportTicks) === 0) this.#reportStores();
    for (const region of this.regions.values()) this.#report(region);
    await this.#world.advance(1000);
    for (const order of this.#orders.splice(0)) this.#obey(order);
    if (this.core.placement.operators.unended().length > 0) this.lastBusyTick = this.tick;
  }

  #addRegion(index: number): void {
    const { count, sizeMiB, keys, placement } = this.#file.regions;
    const storeIds = placesOf(placement, index, this.stores.size, this.random);
    const id = index * 4 + 1;
    const region = metapb.Region.create({
      id,
      startKey: keyAt(index, count),
      endKey: keyAt(index + 1, count),
      regionEpoch: { version: 1, confVer: 1 },
      peers: storeIds.map((storeId, position) => metapb.Peer.create({ id: id + 1 + position, storeId })),
    });
    this.regions.set(id, new SimulatedRegion(region, storeIds[0] as number, sizeMiB * bytesPerMiB, keys, this.tick));
  }

  #isAlive(storeId: number): boolean {
    return this.stores.get(storeId)?.diedAtTick === undefined;
  }

  /** A region whose leader has died gets another one, while a quorum is left. */
  #elect(region: SimulatedRegion): void {
    if (this.#isAlive(region.leader)) return;
    const voters = region.region.peers.filter(({ role }) => role === metapb.PeerRole.Voter);
    const alive = voters.filter(({ storeId }) => this.#isAlive(storeId));
    if (2 * alive.length <= voters.length) return;
    region.leader = alive[this.random.integer(0, alive.length)]?.storeId ?? region.leader;
    region.hasNews = true;
  }

  #splitIfLarge(region: SimulatedRegion): void {
    const { sizeMiB = Number.POSITIVE_INFINITY, keys = Number.POSITIVE_INFINITY } = this.#file.splitAt ?? {};
    if (region.isBusy || (region.bytes < sizeMiB * bytesPerMiB && region.keys < keys)) return;
    this.#split(region, middleOf(region.region.startKey, region.region.endKey));
  }

  #split(region: SimulatedRegion, middle: Uint8Array): void {
    const { startKey, endKey, peers, regionEpoch } = region.region;
    const version = (regionEpoch?.version ?? 1) + 1;
    const id = this.#takeId();
    const right = metapb.Region.create({
      id,
      startKey: middle,
      endKey,
      regionEpoch: { version, confVer: regionEpoch?.confVer ?? 1 },
      peers: peers.map((peer) => ({ ...peer, id: this.#takeId() })),
    });
    region.bytes /= 2;
    region.keys = Math.floor(region.keys / 2);
    region.changeRange(startKey, middle, version);
    this.regions.set(id, new SimulatedRegion(right, region.leader, region.bytes, region.keys, this.tick));
    this.core.reportSplit([region.region, right]);
  }

  /** Allocates an id for a simulated region or peer, far from the ids that the scheduler gives out. */
  #takeId(): number {
    this.#lastOwnId += 1;
    return this.#lastOwnId;
  }

  #merge(source: SimulatedRegion, into: metapb.Region): void {
    const target = this.regions.get(into.id);
    const isReady = target !== undefined && source.stores.every((storeId) => target.stores.includes(storeId));
    // A target that has split meanwhile may not touch the source any more.
    const hasChanged = target?.region.regionEpoch?.version !== into.regionEpoch?.version;
    if (!isReady || hasChanged || target.isBusy) return;
    const [left, right] =
      compareKeys(source.region.startKey, target.region.startKey) < 0 ? [source, target] : [target, source];
    const version = Math.max(source.region.regionEpoch?.version ?? 0, target.region.regionEpoch?.version ?? 0) + 1;
    target.bytes += source.bytes;
    target.keys += source.keys;
    target.changeRange(left.region.startKey, right.region.endKey, version);
    this.regions.delete(source.region.id);
  }

  #report(region: SimulatedRegion): void {
    const isDue = region.hasNews || this.tick - region.reportedAtTick >= regionReportTicks;
    if (!isDue || !this.#isAlive(region.leader)) return;
    const { region: reported, bytes: approximateSize, keys: approximateKeys } = region;
    const downPeers = reported.peers.flatMap((peer) => {
      const diedAtTick = this.stores.get(peer.storeId)?.diedAtTick;
      return diedAtTick === undefined ? [] : [{ peer, downSeconds: this.tick - diedAtTick }];
    });
    const flow = schedulerpb.RegionFlow.create({
      bytesRead: region.readBytes,
      bytesWritten: region.writtenBytes,
      intervalMs: Math.max(1, this.tick - region.reportedAtTick) * 1000,
    });
    const leader = reported.peers.find(({ storeId }) => storeId === region.leader);
    region.readBytes = 0;
    region.writtenBytes = 0;
    region.reportedAtTick = this.tick;
    region.hasNews = false;
    if (this.#isLost()) return;
    const result = this.core.regionHeartbeat(
      schedulerpb.RegionHeartbeatRequest.create({
        region: reported,
        leader,
        approximateSize,
        approximateKeys,
        downPeers,
        flow,
      }),
    );
    if (result.type === 'answered') this.#obey(result.response);
  }

  #isLost(): boolean {
    return this.lossRate > 0 && this.random.fraction() < this.lossRate;
  }

  #obey(response: schedulerpb.RegionHeartbeatResponse): void {
    if (this.#isLost()) return;
    const region = this.regions.get(response.regionId);
    region?.obey(
      response,
      (target) => this.#merge(region, target),
      (key) => this.#split(region, key),
    );
  }

  #reportStores(): void {
    const used = new Map<number, number>();
    for (const { region, bytes } of this.regions.values()) {
      for (const { storeId } of region.peers) used.set(storeId, (used.get(storeId) ?? 0) + bytes);
    }
    const loads = this.load?.serve(this.regions.values(), [...this.stores.keys()], this.tick);
    for (const id of this.stores.keys()) this.#reportStore(id, used.get(id) ?? 0, loads?.get(id));
  }

  #reportStore(id: number, usedSize: number, load?: schedulerpb.StoreLoad): void {
    const store = this.stores.get(id);
    const state = this.core.getStore(id)?.store.state;
    if (store === undefined || store.diedAtTick !== undefined || state === metapb.StoreState.Tombstone) return;
    const { sharedDiskUse } = this.#file;
    const diskId = sharedDiskUse === undefined ? undefined : 'shared';
    const ownBytes = Math.max(0, freeBytes - usedSize - store.foreignBytes);
    const available = sharedDiskUse === undefined ? ownBytes : Math.round((1 - sharedDiskUse) * capacityBytes);
    this.core.storeHeartbeat(
      schedulerpb.StoreStats.create({
        storeId: id,
        capacity: capacityBytes,
        available,
        usedSize,
        canMerge: true,
        diskId,
        applyingSnapCount: this.load?.hasSnapshot(id, this.tick) === true ? 1 : 0,
        load,
      }),
    );
  }
}

function recordOf(id: number): metapb.Store {
  return metapb.Store.create({ id, address: `127.0.0.1:${10_000 + id}` });
}

function placesOf(placement: Placement, index: number, stores: number, random: Random): number[] {
  const { on, rotate, random: anyOf, leaderOn, followersRotate, third } = placement;
  let places: number[] = [];
  if (on !== undefined) places = [...on];
  else if (rotate !== undefined) places = [0, 1, 2].map((step) => ((index + step) % rotate) + 1);
  else if (anyOf !== undefined) places = threeOf(anyOf, random);
  else if (leaderOn !== undefined) {
    const others = Array.from({ length: stores }, (_, position) => position + 1).filter((id) => id !== leaderOn);
    const followers = others.slice(0, followersRotate ?? others.length);
    places = [leaderOn, ...[0, 1].map((step) => followers[(index + step) % followers.length] as number)];
  }
  return third === undefined ? places : [...places.slice(0, 2), third[index % third.length] as number];
}

function threeOf(stores: number, random: Random): number[] {
  const places = new Set<number>();
  while (places.size < Math.min(3, stores)) places.add(random.integer(1, stores + 1));
  return [...places];
}
