// Which snapshots of a client are in use. A program need not end its snapshots, and may take thousands in a second. So the client remembers
// none of them, but only one group for each second of their versions.
import type { Runtime } from '@flotilla/runtime';
import { earlierOf, physicalPartOf } from '@flotilla/txn-format';

/** A snapshot that nobody reads for so long is no longer held. */
const maxIdleMs = 60_000;

/** The snapshots in use whose versions lie in one second. They are held together until all have left, or all are idle. */
interface Group {
  oldest: bigint;
  members: number;
  /** Whether a member was used since the last `sweep`. A flag costs less than a look at the clock for each item of a scan. */
  wasUsed: boolean;
  usedMs: number;
  isDropped: boolean;
}

/** What is held of a snapshot. */
export interface Versioned {
  /** 0 while it is unknown. The first read of a nearby reader may lower it. */
  readonly heldVersion: bigint;
}

/** The snapshots that one client uses. */
export class UsedSnapshots {
  readonly clock: Runtime['clock'];
  /** Most snapshots end before this age, and need no hold. */
  readonly youngMs: number;
  readonly #groups = new Map<number, Group>();
  readonly #onGroup: () => void;

  /** `onGroup` hears of each new group. From then on the owner has to call `sweep` regularly. */
  constructor(clock: Runtime['clock'], youngMs: number, onGroup: () => void) {
    this.clock = clock;
    this.youngMs = youngMs;
    this.#onGroup = onGroup;
  }

  join(version: bigint): Group {
    const second = Math.floor(physicalPartOf(version) / 1_000);
    const group = this.#groups.getOrInsertComputed(second, () => {
      this.#onGroup();
      return { oldest: version, members: 0, wasUsed: true, usedMs: 0, isDropped: false };
    });
    group.oldest = earlierOf(group.oldest, version);
    group.members += 1;
    return group;
  }

  /** Drops the groups that are empty or idle, and returns the oldest version of the others. */
  sweep(): bigint | undefined {
    const nowMs = this.clock.monotonicMs();
    let oldest: bigint | undefined;
    for (const [second, group] of this.#groups) {
      if (group.wasUsed) group.usedMs = nowMs;
      group.wasUsed = false;
      group.isDropped = group.members === 0 || nowMs - group.usedMs > maxIdleMs;
      if (group.isDropped) this.#groups.delete(second);
      else oldest = earlierOf(oldest ?? group.oldest, group.oldest);
    }
    return oldest;
  }
}

/**
 * Keeps one snapshot's versions from garbage collection until a minute after its last use.
 *
 * The library's own work reads without pauses, so its snapshot is held only once it is used at some age. A program may pause after any read, so
 * whoever hands it a snapshot, or the items of a scan, calls `keepOpen` first.
 */
export class SnapshotUse implements Disposable {
  readonly #all: UsedSnapshots;
  readonly #snapshot: Versioned;
  readonly #beganMs: number;
  #group: Group | undefined;
  #openings = 0;
  #isEnded = false;

  constructor(all: UsedSnapshots, snapshot: Versioned) {
    this.#all = all;
    this.#snapshot = snapshot;
    this.#beganMs = all.clock.monotonicMs();
  }

  /** Tells of a read, or of an item that the program takes. */
  note(): void {
    const version = this.#snapshot.heldVersion;
    if (this.#group === undefined || this.#group.isDropped || version < this.#group.oldest) {
      if (this.#isEnded || version === 0n || (this.#openings === 0 && this.#isYoung)) return;
      this.#leave();
      this.#group = this.#all.join(version);
    }
    this.#group.wasUsed = true;
  }

  /** Holds the snapshot however young it is. Disposing of the result undoes that. */
  keepOpen(): this {
    this.#openings += 1;
    this.note();
    return this;
  }

  /** An older snapshot stays held for its minute, in which a watch reads the changes that have followed its entries. */
  [Symbol.dispose](): void {
    this.#openings -= 1;
    if (this.#openings === 0 && this.#isYoung) this.#leave();
  }

  /** Takes in that the snapshot is never read again. */
  end(): void {
    this.#isEnded = true;
    this.#leave();
  }

  get #isYoung(): boolean {
    return this.#all.clock.monotonicMs() - this.#beganMs < this.#all.youngMs;
  }

  #leave(): void {
    if (this.#group !== undefined) this.#group.members -= 1;
    this.#group = undefined;
  }
}
