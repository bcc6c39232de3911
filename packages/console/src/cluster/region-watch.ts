import { type flotillapb, metapb } from '@flotilla/protocol';
import { RegionMirror } from '@flotilla/scheduler-client';
import type { ClusterAccess } from './cluster-access.ts';

/** All regions as the scheduler knew them at a moment. */
export interface RegionSnapshot {
  readonly atMs: number;
  /** The regions in key order. An unchanged region is the same object as in the last snapshot. */
  readonly regions: readonly flotillapb.RegionInfo[];
  /** The ids of all stores, ascending. */
  readonly storeIds: readonly number[];
  /** Replicas that a region is to have. */
  readonly maxReplicas: number;
}

const leastIntervalMs = 2_000;
/**
 * How old a snapshot may be for each of its regions, since each changed one costs some microseconds here and at the scheduler. Ten thousand are
 * read every 30 s for their rows, and once a minute for sums, which change slowly.
 */
const intervalPerRegionMs = { rows: 3, sums: 6 } as const;

type RegionUse = keyof typeof intervalPerRegionMs;

/** Reads the regions of the cluster once for all viewers. The interval between reads grows with the number of regions. */
export class RegionWatch {
  readonly #access: ClusterAccess;
  readonly #nowMs: () => number;
  readonly #mirror = new RegionMirror();
  #snapshot: RegionSnapshot | undefined;
  #reading: Promise<RegionSnapshot> | undefined;

  constructor(access: ClusterAccess, nowMs: () => number) {
    this.#access = access;
    this.#nowMs = nowMs;
  }

  /** Returns the regions, read again if the last snapshot is too old. @throws {SchedulerError} when the scheduler does not answer. */
  async read(use: RegionUse): Promise<RegionSnapshot> {
    const known = this.#snapshot;
    if (known !== undefined && this.#nowMs() - known.atMs < intervalOf(known, use)) return known;
    this.#reading ??= this.#read().finally(() => {
      this.#reading = undefined;
    });
    return this.#reading;
  }

  async #read(): Promise<RegionSnapshot> {
    const operators = await this.#access.operators();
    const [regions, stores, settings] = await Promise.all([
      operators.listRegions(undefined, this.#mirror),
      this.#access.listStores(),
      operators.listSettings(),
    ]);
    const present = stores.filter(({ store }) => store?.state !== metapb.StoreState.Tombstone);
    const maxReplicas = Number(settings.find(({ name }) => name === 'maxReplicas')?.value ?? 3);
    this.#snapshot = {
      atMs: this.#nowMs(),
      regions,
      storeIds: present.map(({ store }) => store?.id ?? 0),
      maxReplicas,
    };
    return this.#snapshot;
  }
}

function intervalOf({ regions }: RegionSnapshot, use: RegionUse): number {
  return Math.max(leastIntervalMs - 100, regions.length * intervalPerRegionMs[use]);
}
