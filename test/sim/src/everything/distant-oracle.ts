import type { schedulerpb } from '@flotilla/protocol';
import type { TestCluster } from '@flotilla/test-harness';
import { physicalOf, timestampOf } from '@flotilla/transaction';
import { oneOf } from '../draws.ts';
import { ViolationError } from '../violation-error.ts';
import type { Report } from './history.ts';
import { pastMs } from './read-calls.ts';

/**
 * Lets timestamps take time on their way, so that a later one can overtake an earlier one, and remembers them. A commit beyond them is
 * a fault even where the next timestamp happens to be late enough to hide it.
 */
export class DistantOracle {
  /** Makes a read, which gets its timestamp while earlier ones are held back. */
  overtake: (() => Promise<unknown>) | undefined;
  #isOvertaking = false;
  readonly #given = new Set<bigint>();

  /** Stands before whichever oracle the cluster has now. */
  constructor({ clock, scheduler, world }: TestCluster) {
    const random = world.random.fork('distance of the oracle');
    const maxDelayMs = oneOf(random, [0, 0, 2, 10]);
    // Timestamps that nobody gets make a wrong commit stand out. Without them it is missing from the next snapshot.
    const gap = oneOf(random, [0, 16, 16, 16]);
    const allocate = scheduler.allocateTimestamps.bind(scheduler);
    const allocateTimestamps = async (count: number): Promise<schedulerpb.Timestamp> => {
      const last = this.#note(await allocate(gap + count), count);
      // Chance hardly ever puts a read between the timestamps of a group of writes and their use.
      if (count > 1 && !this.#isOvertaking && this.overtake !== undefined && random.fraction() < 0.7) {
        this.#isOvertaking = true;
        void this.overtake();
        await clock.timers.sleep(maxDelayMs + 3);
        this.#isOvertaking = false;
      } else if (maxDelayMs > 0) await clock.timers.sleep(random.fraction() ** 2 * maxDelayMs);
      return last;
    };
    // Only the mock's own timestamps need no wait. Those who get them at once mix with those who wait.
    const isNear = maxDelayMs === 0 && !Object.hasOwn(scheduler, 'allocateTimestamps');
    const luck = world.random.fork('timestamps at once');
    const timestampsAtOnce = (count: number) =>
      isNear && luck.fraction() < 0.9 ? this.#note(allocate(gap + count), count) : undefined;
    Object.assign(scheduler, { allocateTimestamps, timestampsAtOnce });
  }

  #note(last: schedulerpb.Timestamp, count: number): schedulerpb.Timestamp {
    const timestamp = timestampOf(last.physical, last.logical);
    for (let back = 0n; back < count; back += 1n) this.#given.add(timestamp - back);
    return last;
  }

  /** @throws {ViolationError} for a commit that is more than one above a timestamp which was given out. */
  check(changes: readonly Report[]): void {
    for (const { place, version } of changes) {
      const commit = commitOf(version);
      if (!this.#given.has(commit) && !this.#mayBeReadAt(commit - 1n))
        throw new ViolationError(`timestamps: version ${version} of ${place} lies beyond the oracle's next timestamp`);
    }
  }

  /** A snapshot of the past and a safe point make their timestamps up, before one that was given out. */
  #mayBeReadAt(timestamp: bigint): boolean {
    const isSafePoint = timestamp === timestampOf(physicalOf(timestamp), 0);
    return isSafePoint || [0, ...pastMs].some((agoMs) => this.#given.has(timestamp + timestampOf(agoMs, 0)));
  }
}

/** The commit timestamp of a version. */
export function commitOf(version: string): bigint {
  return BigInt(`0x${version.slice(0, 16)}`);
}
