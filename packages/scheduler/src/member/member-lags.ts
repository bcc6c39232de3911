import { DiskWait, type DiskWork } from '@flotilla/engine';
import type { ProgressStatus, Status } from '@flotilla/raft';
import type { Timers } from '@flotilla/runtime';

/** The dependencies of a member's lags. */
export interface MemberLagsOptions {
  readonly diskWork: DiskWork | undefined;
  readonly timers: Pick<Timers, 'defer'>;
  readonly tickMs: number;
  /** A disk is in trouble when it has hung for this long, or slow operations have added up to as much; 0 is never. */
  readonly stallMs: number;
}

/** The share of `stallMs` from which an operation is slow. */
const slowShare = 0.3;
/** Slow operations add up while they are less than this far apart. */
const slowGapMs = 3_000;
/** A follower is far quicker if the leader's disk takes so many times as long. */
const quickRatio = 10;
/** For how long a follower's slowest acknowledgement is held against it. */
const memoryMs = 10_000;
/** A follower that has been silent for this long, or has lacked an entry, cannot take over at once. */
const heirLimitMs = 1_000;

/** For how long a follower has lacked an entry, by a look at each tick. */
class Lag {
  ms = 0;
  #awaitedIndex = 0;

  tick(match: number, wantedIndex: number, tickMs: number): void {
    if (match < this.#awaitedIndex) {
      this.ms += tickMs;
      return;
    }
    this.#awaitedIndex = wantedIndex;
    this.ms = 0;
  }
}

interface Follower {
  /** Behind the leader's log. */
  readonly appended: Lag;
  /** Behind what a majority has. */
  readonly committed: Lag;
  worst: { readonly ms: number; readonly atMs: number };
}

/**
 * Compares the disk of a member with those of its followers. A follower acknowledges an entry only when the entry is on its disk, so the
 * comparison needs no messages of its own. All times are counted in ticks.
 */
export class MemberLags {
  readonly #options: MemberLagsOptions;
  readonly #wait: DiskWait;
  readonly #followers = new Map<number, Follower>();
  #nowMs = 0;
  /** The present row of slow operations: the time that they have taken beyond the usual, the longest of them, and the last look at one. */
  #slow = { totalMs: 0, longestMs: 0, atMs: 0 };

  constructor(options: MemberLagsOptions) {
    this.#options = options;
    this.#wait = new DiskWait(options.timers, options.tickMs);
  }

  /** Whether an operation of this member's disk has been under way for too long. */
  get isStalled(): boolean {
    const { stallMs } = this.#options;
    return stallMs > 0 && this.#wait.ms >= stallMs;
  }

  /** Whether a row of slow operations has begun with the last tick. */
  get hasJustSlowed(): boolean {
    return this.#slow.atMs === this.#nowMs && this.#slow.totalMs === this.#options.tickMs;
  }

  /** For how long a follower has lacked a committed entry. */
  behindMsOf(memberId: number): number {
    return this.#followers.get(memberId)?.committed.ms ?? 0;
  }

  /** `leading` is the member's status while it leads. */
  tick(leading: Status | undefined): void {
    const { diskWork, stallMs, tickMs } = this.#options;
    this.#nowMs += tickMs;
    if (stallMs > 0) this.#wait.tick(diskWork);
    const { ms } = this.#wait;
    if (ms > 0 && ms >= slowShare * stallMs) {
      const { longestMs, totalMs } = this.#slow;
      this.#slow = { totalMs: totalMs + tickMs, longestMs: Math.max(longestMs, ms), atMs: this.#nowMs };
    } else if (this.#slow.totalMs > 0 && this.#nowMs - this.#slow.atMs > slowGapMs) {
      this.#slow = { totalMs: 0, longestMs: 0, atMs: 0 };
    }
    if (leading === undefined) this.#followers.clear();
    else for (const progress of leading.progress) this.#follow(progress, leading);
  }

  /**
   * The voters that the leader should hand over to, because its disk is far slower than theirs, or because its node says `isSick`. There are
   * none unless they are a majority, since the leader's own vote would wait for its disk.
   */
  heirs({ id: ownId, membership, progress }: Status, isSick: boolean): number[] {
    const { stallMs, tickMs } = this.#options;
    const isInTrouble = this.isStalled || (stallMs > 0 && this.#slow.totalMs >= stallMs);
    if (!isSick && !isInTrouble) return [];
    const isHeir = ({ id, inactiveTicks }: ProgressStatus): boolean => {
      const follower = this.#followers.get(id);
      if (id === ownId || follower === undefined || !membership.incoming.includes(id)) return false;
      if (Math.max(inactiveTicks * tickMs, follower.appended.ms) >= heirLimitMs) return false;
      return isSick || follower.worst.ms * quickRatio <= this.#slow.longestMs;
    };
    const heirs = progress.filter(isHeir).map(({ id }) => id);
    return 2 * heirs.length > membership.incoming.length ? heirs : [];
  }

  #follow({ id, match }: ProgressStatus, { commit, lastIndex }: Status): void {
    const { tickMs } = this.#options;
    const follower = this.#followers.getOrInsertComputed(id, () => ({
      appended: new Lag(),
      committed: new Lag(),
      worst: { ms: 0, atMs: 0 },
    }));
    follower.appended.tick(match, lastIndex, tickMs);
    follower.committed.tick(match, commit, tickMs);
    const { ms } = follower.appended;
    const isForgotten = this.#nowMs - follower.worst.atMs > memoryMs;
    if (ms >= follower.worst.ms || isForgotten) follower.worst = { ms, atMs: this.#nowMs };
  }
}
