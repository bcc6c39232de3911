import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import { compareKeys, entriesEnd, entriesPrefix, overlap } from '@flotilla/region';
import { clusterKeyOf } from '@flotilla/txn-format';
import type { RegionSteps } from '../region-steps.ts';
import type { EntryWriter } from './entry-writer.ts';
import { RegionSweeper } from './region-sweeper.ts';
import { SweepLimit } from './sweep-limit.ts';

const entryRange = { startKey: clusterKeyOf(entriesPrefix), endKey: clusterKeyOf(entriesEnd) };

/** `sweepNow` gives up after so many pages of marks in a row in which nothing was due. */
const idlePages = 8;

interface LedRegion {
  readonly term: number;
  readonly version: number | undefined;
  readonly sweeper: RegionSweeper;
}

/** Keeps one sweeper for each region of collections that a store leads. */
export class StoreSweepers {
  readonly #steps: RegionSteps;
  readonly #writer: EntryWriter;
  readonly #limit: SweepLimit;
  readonly #regions = new Map<number, LedRegion>();
  /** That of the latest call of `follow`. */
  #onRefusal = (): void => {};

  constructor(steps: RegionSteps, writer: EntryWriter) {
    this.#steps = steps;
    this.#writer = writer;
    this.#limit = new SweepLimit(steps.runtime.timers);
  }

  of(regionId: number): RegionSweeper | undefined {
    return this.#regions.get(regionId)?.sweeper;
  }

  /**
   * Removes the entries that are due behind the mark `after`, without waiting for timers. After each page it yields the mark behind which
   * another call would go on, and `undefined` after the last. It ends early where nothing is due, so that it costs little in a large store.
   */
  async *sweepNow(
    statuses: readonly flotillapb.RegionStatus[],
    after: Uint8Array | undefined,
  ): AsyncGenerator<Uint8Array | undefined> {
    this.follow(statuses, this.#onRefusal);
    const regions = statuses.flatMap(({ region }) => region ?? []);
    let idle = 0;
    for (const { id } of regions.sort((left, right) => compareKeys(left.startKey, right.startKey))) {
      for await (const { dueKeys, last } of this.of(id)?.sweepPages(after) ?? []) {
        yield last;
        idle = dueKeys === 0 ? idle + 1 : 0;
        if (idle === idlePages) return;
      }
    }
    yield undefined;
  }

  /** Takes in the store's regions as they are now. A sweeper that its region refuses calls `onRefusal`. */
  follow(regions: readonly flotillapb.RegionStatus[], onRefusal: () => void): void {
    this.#onRefusal = onRefusal;
    const { hooks, knowledge } = this.#steps;
    const led = new Set<number>();
    for (const { peer, region, role, term } of regions) {
      if (region === undefined || role !== flotillapb.RaftRole.Leader || !overlap(region, entryRange)) continue;
      const { id: regionId, regionEpoch } = region;
      const version = regionEpoch?.version;
      const known = this.#regions.get(regionId);
      led.add(regionId);
      if (known?.term === term && known.version === version) continue;
      known?.sweeper.close();
      const context = kvrpcpb.Context.create({ regionId, regionEpoch, peer });
      const sweeper = new RegionSweeper(context, this.#steps, this.#writer, this.#limit, () => this.#onRefusal());
      this.#regions.set(regionId, { term, version, sweeper });
      hooks.onLeading(context);
    }
    for (const [regionId, { sweeper }] of this.#regions) {
      if (led.has(regionId)) continue;
      sweeper.close();
      this.#regions.delete(regionId);
      knowledge.forget(regionId);
      hooks.onLeadingEnded(regionId);
    }
  }
}
