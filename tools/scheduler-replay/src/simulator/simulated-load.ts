import { Buffer } from 'node:buffer';
import { schedulerpb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import type { Random } from '@flotilla/runtime';
import type { SimulatedRegion } from './simulated-region.ts';
import type { LoadPart, StatedLoad } from './simulation-file.ts';

/** Stores with a load report at this interval, as nodes do. */
export const loadReportTicks = 3;

const idleCores = 0.02;
const followerShare = 0.3;
/** The counted cost is this share of the CPU time. It errs in favour of followers, as a real count may. */
const countedShare = { leader: 0.5, follower: 0.7 } as const;
/** How long a store compacts the data of a new replica. */
const ticksAfterCopy = 25;
/** A reported CPU time is off by up to this share, and one report in twenty has a compaction in it that doubles it. */
const noise = 0.15;
const zipfianKeys = 100_000;
const mostSamples = 48;
const noKey = Buffer.alloc(0);

interface Work {
  cores: number;
  readonly replicas: schedulerpb.ReplicaLoad[];
  cost: number;
}

/** The requests of a simulated cluster, and what its stores measure of them. */
export class SimulatedLoad {
  /** The cores that requests have taken on each store in the last interval, without noise. */
  readonly cores = new Map<number, number>();
  readonly #load: StatedLoad;
  readonly #random: Random;
  /** The version and the leader of each region at the last report. */
  #stamps = new Map<number, string>();
  /** By store and role, the tick of the first request. */
  readonly #firstTicks = new Map<string, number>();
  /** The stores of each region in the last interval, and when each store last got a replica. */
  readonly #holders = new Map<number, readonly number[]>();
  readonly #copyTicks = new Map<number, number>();

  constructor(load: StatedLoad, random: Random) {
    this.#load = load;
    this.#random = random;
  }

  /** Serves the requests of one interval, and returns the report of each store. */
  serve(regions: Iterable<SimulatedRegion>, storeIds: readonly number[], tick: number) {
    const work = new Map(storeIds.map((id): [number, Work] => [id, { cores: 0, replicas: [], cost: 0 }]));
    const stamps = new Map<number, string>();
    const draws = Math.max(400, 40 * storeIds.length);
    for (const [{ leader, region, stores }, samples] of this.#requests(regions, draws, tick)) {
      const version = region.regionEpoch?.version ?? 0;
      stamps.set(region.id, `${version} ${leader}`);
      const isSteady = this.#stamps.get(region.id) === stamps.get(region.id);
      this.#noteCopies(region.id, stores, tick);
      const leaderCores = this.#load.cores * (samples.length / draws) ** (this.#load.exponent ?? 1);
      for (const storeId of stores) {
        const sum = work.get(storeId);
        if (sum === undefined) continue;
        const isLeader = storeId === leader;
        const cores = isLeader ? leaderCores : followerShare * leaderCores;
        const cost = microsOf((cores * countedShare[isLeader ? 'leader' : 'follower']) / (this.#load.slowness ?? 1));
        sum.cores += cores === 0 ? 0 : cores * this.#coldness(`${storeId} ${isLeader}`, tick);
        sum.cost += cost;
        if (!isSteady || cost === 0) continue;
        sum.replicas.push(
          schedulerpb.ReplicaLoad.create({
            regionId: region.id,
            version,
            isLeader,
            cost,
            samples: isLeader ? this.#some(samples) : [],
          }),
        );
      }
    }
    this.#stamps = stamps;
    const reports = new Map<number, schedulerpb.StoreLoad>();
    for (const [storeId, { cores, cost, replicas }] of work) {
      this.cores.set(storeId, cores);
      const error = this.#random.fraction() < 0.05 ? 2 : 1 + noise * (2 * this.#random.fraction() - 1);
      const cpuMicros = microsOf(error * (idleCores + cores + this.#copyCoresOf(storeId, tick)));
      reports.set(storeId, { intervalMs: 1000 * loadReportTicks, cpuMicros, cost, replicas, unlistedCost: 0 });
    }
    return reports;
  }

  hasSnapshot(storeId: number, tick: number): boolean {
    return this.#ticksSinceCopy(storeId, tick) < (this.#load.snapshotTicks ?? 0);
  }

  #ticksSinceCopy(storeId: number, tick: number): number {
    return tick - (this.#copyTicks.get(storeId) ?? Number.NEGATIVE_INFINITY);
  }

  #noteCopies(regionId: number, stores: readonly number[], tick: number): void {
    const former = this.#holders.get(regionId) ?? stores;
    for (const storeId of stores) if (!former.includes(storeId)) this.#copyTicks.set(storeId, tick);
    this.#holders.set(regionId, [...stores]);
  }

  #copyCoresOf(storeId: number, tick: number): number {
    const isDigesting = this.#ticksSinceCopy(storeId, tick) < (this.#load.snapshotTicks ?? 0) + ticksAfterCopy;
    return isDigesting ? (this.#load.copyCores ?? 0) : 0;
  }

  /** How many times the usual CPU time a store takes in a role, while V8 has not optimized that code. */
  #coldness(role: string, tick: number): number {
    const { warmUpTicks } = this.#load;
    if (warmUpTicks === undefined) return 1;
    const firstTick = this.#firstTicks.get(role) ?? tick;
    this.#firstTicks.set(role, firstTick);
    return Math.max(1, 2 - (tick - firstTick) / warmUpTicks);
  }

  #requests(regions: Iterable<SimulatedRegion>, draws: number, tick: number) {
    const ordered = [...regions].sort((left, right) => compareKeys(left.region.startKey, right.region.startKey));
    const requests = new Map(ordered.map((region) => [region, [] as schedulerpb.KeySample[]]));
    const { fromTick = 0, parts, untilTick = Number.POSITIVE_INFINITY } = this.#load;
    for (const part of tick < fromTick || tick > untilTick ? [] : parts) {
      const count = Math.round(draws * (part.share ?? 1 / parts.length));
      for (let draw = 0; draw < count; draw += 1) {
        const sample = sampleOf(part, (draw + this.#random.fraction()) / count, tick);
        requests.get(regionAt(ordered, sample.firstKey))?.push(sample);
      }
    }
    return requests;
  }

  #some(samples: schedulerpb.KeySample[]): schedulerpb.KeySample[] {
    const count = Math.min(mostSamples, samples.length);
    const left = [...samples];
    return Array.from({ length: count }).flatMap(() => left.splice(this.#random.integer(0, left.length), 1));
  }
}

/** The request at a quantile of a part of the load. */
function sampleOf({ from = 0, keys, to = 1 }: LoadPart, quantile: number, tick: number): schedulerpb.KeySample {
  const keyAt = (fraction: number): Buffer => {
    const key = Buffer.alloc(6);
    key.writeUIntBE(Math.min(2 ** 48 - 1, Math.floor((from + fraction * (to - from)) * 2 ** 48)), 0, 6);
    return key;
  };
  const fractions = {
    uniform: quantile,
    // The key of rank r is drawn with a chance of about 1/r.
    zipfian: Math.floor(zipfianKeys ** quantile) / zipfianKeys,
    one: 0.5,
    ascending: (tick + quantile * loadReportTicks) / 100_000,
    together: 0.25,
  };
  return { firstKey: keyAt(fractions[keys]), lastKey: keys === 'together' ? keyAt(0.75) : noKey, cost: 1 };
}

function regionAt(ordered: readonly SimulatedRegion[], key: Uint8Array): SimulatedRegion {
  let low = 0;
  let high = ordered.length - 1;
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if (compareKeys((ordered[middle] as SimulatedRegion).region.startKey, key) <= 0) low = middle;
    else high = middle - 1;
  }
  return ordered[low] as SimulatedRegion;
}

function microsOf(cores: number): number {
  return Math.round(cores * loadReportTicks * 1e6);
}
