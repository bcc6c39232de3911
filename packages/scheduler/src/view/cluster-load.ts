// The load of stores and replicas in cores, from the stores' heartbeats.
//
// A store reports its CPU time and the counted cost of its replicas. The CPU time is divided among the replicas in proportion to their costs.
// So whatever the count misses goes with a region to its next store, and a region does not look lighter elsewhere, which would move it to and fro.
// The rate of CPU time to cost is a median, which a compaction or a snapshot does not change. `copying-stores.ts` deals with long copying.
import type { metapb, schedulerpb } from '@flotilla/protocol';
import type { Clock } from '@flotilla/runtime';
import type { PlacementSettings } from '../settings/placement-settings.ts';
import type { LoadView } from './cluster-view.ts';
import { CopyingStores, type Effort } from './copying-stores.ts';
import { findSplitKey, type LoadSplit } from './load-split.ts';
import { affordableShareOf, findUnpaidBoundary, type SplitPart } from './split-price.ts';

/** The cores that a node uses without any request. */
export const idleCores: number = 0.02;
/** The bounds of the rate. CPU time beyond them is not the regions': it is that of a program with the node inside, for example. */
const leastRate = 0.1;
const mostRate = 5;
/** A follower's load as a share of its leader's, until a follower has reported. */
const followerShare = 0.3;
/** A replica's load is the mean over some load windows while it is steady, and over fewer once a report differs from it by this share. */
const changedShare = 0.25;
const steadyWindows = 4;
const changedWindows = 0.5;
/** A region is warm from this share of `busyCores` on, and stays so for this many load windows. */
const warmShare = 0.1;
const warmWindows = 15;
/** A replica is settled after this share of the load window. The parts of a split are as old as the whole. */
const settledShare = 0.75;
/** A replica is new on its store for so many load windows, and a store takes as long to get over its copying. */
const newWindows = 4;
/** A lasting load counts as paused, and not as ended, for so many load windows. */
const pauseWindows = 6;
/** Samples count for a split once they cover this share of the load window, and are kept for twice as long. */
const sampledShare = 0.25;

interface StoreReport extends Effort {
  readonly atMs: number;
  readonly isBusy: boolean;
}

interface StoreLoad {
  /** Those of the last load window. */
  readonly reports: readonly StoreReport[];
  readonly base: number;
  /** Since when most reports have shown it busy. */
  readonly busySinceMs: number | undefined;
}

interface ReplicaLoad {
  readonly isLeader: boolean;
  readonly cores: number;
  /** The time that `cores` is the mean of; 0 for a guess. */
  readonly coveredMs: number;
  /** Since when it has reported in this role. */
  readonly sinceMs: number;
  /** When it was first reported, if its region had a load on other stores before. */
  readonly arrivedAtMs: number | undefined;
  readonly expiresAtMs: number;
}

/** The samples of one report of a leader. */
interface Sampled {
  readonly samples: readonly schedulerpb.KeySample[];
  readonly partings: readonly schedulerpb.KeySample[];
  readonly intervalMs: number;
}

interface RegionLoad {
  readonly version: number;
  /** By store. */
  readonly replicas: Map<number, ReplicaLoad>;
  /** The last figure of a leader, which outlasts a change of leader. */
  leaderCores: number | undefined;
  readonly sampled: Sampled[];
  split: LoadSplit | undefined;
}

/** Remembers what the stores have reported of their load. Only regions with a noticeable load take memory. */
export class ClusterLoad implements LoadView {
  readonly #clock: Clock;
  readonly #settings: () => PlacementSettings;
  readonly #stores = new Map<number, StoreLoad>();
  readonly #regions = new Map<number, RegionLoad>();
  readonly #copying = new CopyingStores();
  /** When regions were warm last, the earliest first. */
  readonly #warmAtMs = new Map<number, number>();
  #lastingUntilMs = Number.NEGATIVE_INFINITY;
  #relievedAtMs = Number.NEGATIVE_INFINITY;
  #sweptAtMs = 0;

  constructor(clock: Clock, settings: () => PlacementSettings) {
    this.#clock = clock;
    this.#settings = settings;
  }

  observe(storeId: number, load: schedulerpb.StoreLoad | undefined, hasSnapshot = false): void {
    if (load === undefined || load.intervalMs === 0) {
      this.#stores.delete(storeId);
      return;
    }
    const nowMs = this.#clock.monotonicMs();
    this.#copying.observe(storeId, hasSnapshot, nowMs);
    const rate = this.#observeStore(storeId, load, nowMs);
    for (const replica of load.replicas) {
      this.#observeReplica(storeId, replica, (rate * replica.cost) / (1000 * load.intervalMs), load.intervalMs);
    }
    if (nowMs - this.#sweptAtMs >= this.#windowMs / 10) this.#sweep(nowMs);
  }

  /** Until the parts of a split have reported, each counts for an equal share. The first part is the region that was split. */
  noteSplit(parts: readonly metapb.Region[]): void {
    const version = parts[0]?.regionEpoch?.version ?? 0;
    const whole = this.#regions.get(parts[0]?.id ?? 0);
    if (whole === undefined || whole.version >= version) return;
    const wasWarm = this.isWarm(parts[0]?.id ?? 0);
    for (const { id } of parts) {
      const part = this.#begin(id, version);
      part.leaderCores = whole.leaderCores === undefined ? undefined : whole.leaderCores / parts.length;
      for (const [storeId, replica] of whole.replicas) {
        part.replicas.set(storeId, { ...replica, cores: replica.cores / parts.length, coveredMs: 0 });
      }
      if (wasWarm) this.#noteWarm(id);
    }
  }

  /** An operator that was planned for the load has ended. */
  noteRelief(): void {
    this.#relievedAtMs = this.#clock.monotonicMs();
  }

  get isInMotion(): boolean {
    return this.#clock.monotonicMs() - this.#relievedAtMs < this.#windowMs;
  }

  get isLasting(): boolean {
    return this.#clock.monotonicMs() <= this.#lastingUntilMs;
  }

  get isLastingOrPaused(): boolean {
    return this.#clock.monotonicMs() <= this.#lastingUntilMs + pauseWindows * this.#windowMs;
  }

  isBusyNow(storeId: number): boolean {
    return this.#stores.get(storeId)?.reports.at(-1)?.isBusy === true;
  }

  baseOf(storeId: number): number | undefined {
    return this.#stores.get(storeId)?.base;
  }

  regionIds(): Iterable<number> {
    return this.#regions.keys();
  }

  coresOf(regionId: number, storeId: number, isLeader: boolean): number {
    const region = this.#regions.get(regionId);
    if (region === undefined) return 0;
    const own = region.replicas.get(storeId);
    if (own?.isLeader === isLeader) return own.cores;
    let followers = 0;
    let sum = 0;
    for (const replica of region.replicas.values()) {
      if (replica.isLeader) continue;
      followers += 1;
      sum += replica.cores;
    }
    const follower = followers === 0 ? followerShare * (region.leaderCores ?? 0) : sum / followers;
    return isLeader ? (region.leaderCores ?? follower) : follower;
  }

  isSettled(regionId: number, storeId: number, isLeader: boolean): boolean {
    const replica = this.#regions.get(regionId)?.replicas.get(storeId);
    if (replica?.isLeader !== isLeader) return false;
    return this.#clock.monotonicMs() - replica.sinceMs >= settledShare * this.#windowMs;
  }

  isNew(regionId: number, storeId: number): boolean {
    const arrivedAtMs = this.#regions.get(regionId)?.replicas.get(storeId)?.arrivedAtMs;
    return arrivedAtMs !== undefined && this.#clock.monotonicMs() - arrivedAtMs < newWindows * this.#windowMs;
  }

  isSampling({ id, regionEpoch }: metapb.Region): boolean {
    const known = this.#regions.get(id);
    if (known === undefined || known.version !== regionEpoch?.version) return true;
    return known.sampled.length < 2 || coveredMsOf(known.sampled) < sampledShare * this.#windowMs;
  }

  splitOf(region: metapb.Region): LoadSplit | undefined {
    const known = this.#regions.get(region.id);
    if (known === undefined || this.isSampling(region)) return undefined;
    known.split ??= findSplitKey(
      known.sampled.flatMap(({ samples }) => samples),
      region,
      { partings: known.sampled.flatMap(({ partings }) => partings), affordableShare: this.#affordableShare },
    );
    return known.split;
  }

  unpaidBoundaryOf(parts: readonly metapb.Region[]): number | undefined {
    return findUnpaidBoundary(
      parts.map((part) => this.#splitPartOf(part)),
      this.#affordableShare,
    );
  }

  isWarm(regionId: number): boolean {
    const atMs = this.#warmAtMs.get(regionId);
    return atMs !== undefined && this.#clock.monotonicMs() - atMs < warmWindows * this.#windowMs;
  }

  get #windowMs(): number {
    return this.#settings().loadWindowSec * 1000;
  }

  get #affordableShare(): number {
    const sinceMs = this.#clock.monotonicMs() - pauseWindows * this.#windowMs;
    const heard = [...this.#stores.values()].filter(({ reports }) => reports.some(({ atMs }) => atMs >= sinceMs));
    return affordableShareOf(heard.length, this.#settings().maxReplicas);
  }

  #splitPartOf(range: metapb.Region): SplitPart {
    const known = this.#regions.get(range.id);
    const cores = known?.leaderCores ?? 0;
    const sampled = known === undefined || this.isSampling(range) ? [] : known.sampled;
    const total = sampled.flatMap(({ samples }) => samples).reduce((sum, { cost }) => sum + cost, 0);
    const partings = total === 0 ? [] : sampled.flatMap((report) => report.partings);
    return { range, cores, partings: partings.map((one) => ({ ...one, cost: (cores * one.cost) / total })) };
  }

  /** Returns the store's rate of CPU time to cost. */
  #observeStore(storeId: number, load: schedulerpb.StoreLoad, nowMs: number): number {
    const { busyCores } = this.#settings();
    const micros = 1000 * load.intervalMs;
    const counted = load.cost / micros;
    const listed = (load.cost - load.unlistedCost) / micros;
    const isCopying = this.#copying.hasCopiedSince(storeId, nowMs - newWindows * this.#windowMs);
    const mostUsed = isCopying ? this.#copying.mostCoresOf(storeId, listed) : Infinity;
    const used = load.cpuMicros === undefined ? counted : Math.min(mostUsed, load.cpuMicros / micros);
    const rate = load.cpuMicros === undefined ? 1 : clamp((used - idleCores) / Math.max(counted, 1e-9));
    const base = Math.max(0, used - rate * listed);
    const isBusy = used > busyCores && rate * counted > busyCores / 2;
    const before = this.#stores.get(storeId);
    const kept = before?.reports.filter(({ atMs }) => nowMs - atMs < this.#windowMs) ?? [];
    const reports = [...kept, { atMs: nowMs, rate, base, isBusy }];
    const isMostlyBusy = 2 * reports.filter((report) => report.isBusy).length > reports.length;
    const busySinceMs = isMostlyBusy ? (before?.busySinceMs ?? nowMs) : undefined;
    const medianBase = medianOf(reports.map((report) => report.base));
    this.#stores.set(storeId, { reports, base: medianBase, busySinceMs });
    // It takes half of the window until most reports show a new load.
    if (isBusy && busySinceMs !== undefined && nowMs - busySinceMs >= this.#windowMs / 2) {
      this.#lastingUntilMs = nowMs + Math.max(this.#windowMs, 2 * load.intervalMs);
    }
    // The rate of a report without work says nothing, and neither does that of a much lighter load, whose batches are smaller.
    const alike = reports.filter((report) => report.isBusy === isBusy);
    const medianRate = medianOf(alike.map((report) => report.rate));
    if (isBusy && isMostlyBusy && !isCopying) this.#copying.noteUsual(storeId, { base: medianBase, rate: medianRate });
    return Math.min(medianRate, 1.5 * rate);
  }

  #observeReplica(storeId: number, reported: schedulerpb.ReplicaLoad, cores: number, intervalMs: number): void {
    const { isLeader, partings, regionId, samples, version } = reported;
    const known = this.#regions.get(regionId);
    if (known !== undefined && known.version > version) return;
    const region = known?.version === version ? known : this.#begin(regionId, version);
    const before = region.replicas.get(storeId);
    const hasChanged = before !== undefined && Math.abs(cores - before.cores) > changedShare * before.cores;
    const memoryMs = this.#windowMs * (hasChanged ? changedWindows : steadyWindows);
    const earlierMs = before?.isLeader === isLeader ? Math.min(before.coveredMs, memoryMs) : 0;
    const coveredMs = earlierMs + intervalMs;
    const mean = ((before?.cores ?? 0) * earlierMs + cores * intervalMs) / coveredMs;
    const nowMs = this.#clock.monotonicMs();
    const sinceMs = before?.isLeader === isLeader ? before.sinceMs : nowMs - intervalMs;
    const expiresAtMs = nowMs + Math.max(this.#windowMs / 2, 3.5 * intervalMs);
    const isArriving =
      before === undefined && [...region.replicas.values()].some((other) => nowMs - other.sinceMs > this.#windowMs);
    const arrivedAtMs = isArriving ? nowMs : before?.arrivedAtMs;
    region.replicas.set(storeId, { isLeader, cores: mean, coveredMs, sinceMs, arrivedAtMs, expiresAtMs });
    if (!isLeader) return;
    region.leaderCores = mean;
    if (mean >= warmShare * this.#settings().busyCores) this.#noteWarm(regionId);
    region.split = undefined;
    region.sampled.push({ samples, partings: partings?.samples ?? [], intervalMs });
    const keptMs = 2 * sampledShare * this.#windowMs;
    while (region.sampled.length > 2 && coveredMsOf(region.sampled.slice(1)) >= keptMs) region.sampled.shift();
  }

  #begin(regionId: number, version: number): RegionLoad {
    const region: RegionLoad = { version, replicas: new Map(), leaderCores: undefined, sampled: [], split: undefined };
    this.#regions.set(regionId, region);
    return region;
  }

  #noteWarm(regionId: number): void {
    this.#warmAtMs.delete(regionId);
    this.#warmAtMs.set(regionId, this.#clock.monotonicMs());
  }

  /** A replica that its store no longer lists has moved, or has too little load. */
  #sweep(nowMs: number): void {
    this.#sweptAtMs = nowMs;
    for (const [regionId, region] of this.#regions) {
      let hasLeader = false;
      for (const [storeId, { expiresAtMs, isLeader }] of region.replicas) {
        if (expiresAtMs < nowMs) region.replicas.delete(storeId);
        else hasLeader ||= isLeader;
      }
      if (region.replicas.size === 0) this.#regions.delete(regionId);
      else if (!hasLeader && region.sampled.length > 0) region.sampled.length = 0;
    }
    for (const regionId of this.#warmAtMs.keys()) {
      if (this.isWarm(regionId)) break;
      this.#warmAtMs.delete(regionId);
    }
  }
}

function coveredMsOf(sampled: RegionLoad['sampled']): number {
  return sampled.reduce((sum, { intervalMs }) => sum + intervalMs, 0);
}

function clamp(rate: number): number {
  return Math.min(mostRate, Math.max(leastRate, rate));
}

/** Of two middle values the lower one. */
function medianOf(values: number[]): number {
  return values.sort((left, right) => left - right)[(values.length - 1) >> 1] ?? 0;
}
