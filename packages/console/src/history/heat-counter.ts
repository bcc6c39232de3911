import type { flotillapb, schedulerpb } from '@flotilla/protocol';

/** Sums up what regions report to the scheduler, minute by minute. */
export class HeatCounter {
  readonly #maxRegions: number;
  #regions = new Map<number, flotillapb.RegionHeat>();

  /** @param maxRegions Regions that are kept of a minute: the busiest. */
  constructor(maxRegions: number) {
    this.#maxRegions = maxRegions;
  }

  /** Takes note of a report. One without reads and writes costs nothing. */
  add({ region, flow }: Pick<schedulerpb.RegionHeartbeatRequest, 'region' | 'flow'>): void {
    if (region === undefined || flow === undefined || flow.keysRead + flow.keysWritten === 0) return;
    const known = this.#regions.get(region.id);
    const { startKey, endKey } = region;
    this.#regions.set(region.id, {
      regionId: region.id,
      startKey,
      endKey,
      bytesWritten: flow.bytesWritten + (known?.bytesWritten ?? 0),
      keysWritten: flow.keysWritten + (known?.keysWritten ?? 0),
      bytesRead: flow.bytesRead + (known?.bytesRead ?? 0),
      keysRead: flow.keysRead + (known?.keysRead ?? 0),
    });
  }

  /** The sample so far of the minute that began at `atMs`; `undefined` when there was no traffic. */
  look(atMs: number): flotillapb.HeatSample | undefined {
    const regions = busiest([...this.#regions.values()], this.#maxRegions);
    return regions.length === 0 ? undefined : { atMs, regions };
  }

  /** Begins another minute. */
  clear(): void {
    this.#regions = new Map();
  }
}

/** The `most` busiest regions, the busiest first. */
export function busiest(regions: readonly flotillapb.RegionHeat[], most: number): flotillapb.RegionHeat[] {
  return [...regions].sort((a, b) => keysOf(b) - keysOf(a)).slice(0, most);
}

function keysOf({ keysRead, keysWritten }: flotillapb.RegionHeat): number {
  return keysRead + keysWritten;
}
