import type { BytePair } from '../table/byte-pair.ts';
import type { Pages, RangeScan } from './range-scan.ts';

/** The parts that one scan reads at a time. */
const maxLanes = 4;
/** A lane rests while it holds pairs of this size. */
const maxHeldBytes = 2 * 1024 * 1024;

/** A part of the range. */
interface Lane {
  readonly scan: RangeScan;
  readonly pages: (readonly BytePair[])[];
  bytes: number;
  isReading: boolean;
  failure: { readonly error: unknown } | undefined;
}

/**
 * Reads the regions of a range, and the halves of a large one, side by side, and gives their pairs in order. It is meant for scans of which the stores return little.
 *
 * Invariant: a request begins only during a call of `next`. So the stores' work ends with the requests that are under way when the
 * caller stops.
 */
export class ParallelScan implements Pages {
  /** In the order of the scan. */
  #lanes: Lane[];
  readonly #isReadWhole: boolean;
  /** Set during `next`. */
  #wake: (() => void) | undefined;

  /** Unless the caller is sure to read the whole range, nothing is read ahead until the scan is long. */
  constructor(scan: RangeScan, isReadWhole: boolean) {
    this.#lanes = [laneOf(scan)];
    this.#isReadWhole = isReadWhole;
  }

  get isDone(): boolean {
    return this.#lanes.every(isSpent);
  }

  async next(): Promise<readonly BytePair[]> {
    try {
      while (true) {
        this.#lanes = this.#lanes.filter((lane) => !isSpent(lane));
        const [first] = this.#lanes;
        if (first === undefined) return [];
        const page = first.pages.shift();
        if (page !== undefined) {
          first.bytes -= bytesOf(page);
          if (first.scan.isLong) this.#readOn();
          return page;
        }
        if (first.failure !== undefined) throw first.failure.error;
        this.#readOn();
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      }
    } finally {
      this.#wake = undefined;
    }
  }

  /** Begins one request in each lane that has room. */
  #readOn(): void {
    for (let at = 0; at < this.#lanes.length; at += 1) {
      const lane = this.#lanes[at] as Lane;
      const { scan } = lane;
      if (lane.isReading || lane.failure !== undefined || lane.bytes >= maxHeldBytes || scan.isDone) continue;
      const maySplit = this.#lanes.length < maxLanes && (this.#isReadWhole || scan.isLong);
      const beyond = maySplit ? scan.splitOff() : undefined;
      if (beyond !== undefined) this.#lanes.splice(at + 1, 0, laneOf(beyond));
      void this.#read(lane);
    }
  }

  async #read(lane: Lane): Promise<void> {
    lane.isReading = true;
    try {
      const page = await lane.scan.step();
      if (page.length > 0) lane.pages.push(page);
      lane.bytes += bytesOf(page);
    } catch (error) {
      lane.failure = { error };
    }
    lane.isReading = false;
    this.#wake?.();
  }
}

function laneOf(scan: RangeScan): Lane {
  return { scan, pages: [], bytes: 0, isReading: false, failure: undefined };
}

function isSpent({ failure, isReading, pages, scan }: Lane): boolean {
  return !isReading && failure === undefined && pages.length === 0 && scan.isDone;
}

function bytesOf(pairs: readonly BytePair[]): number {
  return pairs.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
}
