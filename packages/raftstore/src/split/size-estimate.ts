import type { raft_cmdpb } from '@flotilla/protocol';
import { type RaftStoreConfig, ticksOf } from '../config.ts';
import { Countdown } from '../peer/countdown.ts';
import type { Reply } from '../reply.ts';
import { Growth } from './growth.ts';
import { type RegionSize, share } from './region-size.ts';

/** From this size on, a measurement is costly enough to be put off where writes mostly replace data. No such region merges by default. */
const largeBytes = 24 * 1024 * 1024;
const leastGrowthShare = 0.25;
/** The tables shrink some time after deletes, so a size that was taken from them lasts only this long. */
const roughLifetimeMs = 300_000;

/**
 * A replica's estimate of its region's size. The region is worth measuring when its size is unknown, or was found too
 * large, or it has grown by an eighth of `regionSplitBytes` since, or half of its keys were deleted. Under heavy writes
 * the measurement may wait: see `canWait`. With `measuresLazily`, neither a split nor writes below `regionMaxBytes` are a reason.
 * A rough size costs only a small sample, and is renewed after `regionSplitBytes` of writes, or after some minutes.
 */
export class SizeEstimate {
  /** When the leader considers measuring. */
  readonly check: Countdown;
  /** Unset on a store whose regions never grow. */
  readonly growth: Growth | undefined;
  /** The answer that is due for a split in the middle. */
  middleReply: Reply | undefined;
  #measured: RegionSize | undefined;
  /** Bytes written since the last measurement began. */
  #writtenBytes = 0;
  /** Bytes written since the leader last considered measuring. */
  #recentBytes = 0;
  /** Keys that this replica, as leader, has had deleted since the last measurement began. */
  #deletedKeys = 0;
  /** The share of the written bytes by which the region is taken to grow: as between its last two measurements. */
  #growthShare = 1;
  /** Bytes written between the beginnings of the last two measurements. */
  #lastWrittenBytes = 0;
  #ageMs = 0;
  #isUnderWay = false;
  #needsCheck = false;
  readonly #isLazy: boolean;
  readonly #maxBytes: number;

  constructor(config: RaftStoreConfig) {
    this.check = new Countdown(ticksOf(config, config.splitCheckIntervalMs));
    this.#isLazy = config.measuresLazily === true;
    this.#maxBytes = config.regionMaxBytes;
    this.growth = (config.grownRegionBytes ?? 0) > 0 ? new Growth(config) : undefined;
    // Right after a start the tables hold all data.
    if (this.#isLazy) this.check.hurry();
  }

  /** Whether the next measurement is only an estimate from the database's tables. */
  get needsEstimate(): boolean {
    return this.#isLazy && this.#measured === undefined;
  }

  /** The size that was measured last with its growth since; `undefined` while the region was never measured. */
  get size(): RegionSize | undefined {
    const size = this.#measured;
    return size === undefined ? undefined : { ...size, bytes: size.bytes + this.#grownBytes };
  }

  /** Whether the region may be far larger than `regionMaxBytes`. */
  get mayHaveGrown(): boolean {
    if (this.growth === undefined) return false;
    const size = this.#measured;
    if (size === undefined || size.isRough === true) return true;
    return size.bytes >= this.#maxBytes || size.bytes + this.#writtenBytes >= 2 * this.#maxBytes;
  }

  /** The size of a grown region as a multiple of `regionMaxBytes`, which is at least 1; `undefined` for any other region. */
  get grownFactor(): number | undefined {
    const factor = (this.size?.bytes ?? 0) / this.#maxBytes;
    return this.growth?.isAllowed === true && factor >= 1 ? factor : undefined;
  }

  /** Whether a rough size no longer does, because the region is to be split, or its tables may have shrunk. */
  get isOutdated(): boolean {
    if (this.#measured?.isRough !== true) return false;
    return (
      this.growth?.isAllowed === false || (this.#ageMs >= roughLifetimeMs && this.#measured.bytes * 8 >= this.#maxBytes)
    );
  }

  /** Whether nothing is known to be left to do: a region that was found too large is not forgotten until it is split. */
  get isSettled(): boolean {
    return !this.#needsCheck && !this.#isUnderWay && !this.isOutdated;
  }

  get isUnderWay(): boolean {
    return this.#isUnderWay;
  }

  get #grownBytes(): number {
    return Math.ceil(this.#writtenBytes * this.#growthShare);
  }

  /** Takes the scheduler's word on whether the region may grow. */
  allowGrowth(isAllowed: boolean): void {
    this.growth?.allow(isAllowed);
    if (this.isOutdated) this.check.hurry();
  }

  noteTime(passedMs: number): void {
    this.#ageMs += passedMs;
  }

  noteWritten(bytes: number): void {
    this.#writtenBytes += bytes;
    this.#recentBytes += bytes;
  }

  /** Counts the deletes of a proposed command. Locks come and go without changing the size. */
  noteDeletes(requests: readonly raft_cmdpb.Request[]): void {
    for (const { delete: remove } of requests) if (remove !== undefined && remove.cf !== 'lock') this.#deletedKeys += 1;
  }

  /** The region was split into `parts` and keeps one of them, which is taken to be as large as the others. */
  splitInto(parts: number): void {
    const { size } = this;
    this.#measured = size === undefined ? undefined : share(size, parts);
    this.#writtenBytes = 0;
    this.growth?.forgetAttempt();
    this.#growthShare = 1;
    this.#needsCheck = !this.#isLazy;
    this.check.hurry();
  }

  /** The region's range or data have changed in another way: nothing is known of its size. */
  forget(): void {
    this.#measured = undefined;
    this.#writtenBytes = 0;
    if (this.growth === undefined) return;
    this.growth.forgetAttempt();
    // The next merge waits for the size.
    this.check.hurry();
  }

  /** The region is new, with a share of the one that it was split from. */
  inherit(size: RegionSize | undefined): void {
    this.#measured = size;
    this.#needsCheck = !this.#isLazy;
  }

  /** Whether a region whose parts get `partBytes` is worth measuring. */
  isWorthMeasuring(partBytes: number): boolean {
    if (this.#isUnderWay) return false;
    if (this.#measured === undefined || this.#needsCheck) return true;
    if (this.#measured.isRough === true) return this.isOutdated || this.#writtenBytes >= partBytes;
    const mayBeTooLarge = this.#measured.bytes + this.#writtenBytes >= this.#maxBytes;
    if (mayBeTooLarge ? this.#writtenBytes * 8 >= partBytes : !this.#isLazy && this.#grownBytes * 8 >= partBytes)
      return true;
    return this.#measured.bytes * 8 >= partBytes && this.#deletedKeys * 2 >= this.#measured.keys;
  }

  /**
   * Whether a measurement can wait, because the region is written so fast that the result would be out of date at once, and cannot be too large
   * yet. A measurement reads the whole region. A region that is never split waits until `regionMaxBytes` more were written, and at any
   * rate for half of its size.
   */
  canWait(
    { regionMaxBytes, regionSplitBytes }: Pick<RaftStoreConfig, 'regionMaxBytes' | 'regionSplitBytes'>,
    isNeverSplit: boolean,
  ): boolean {
    if (this.#measured === undefined || this.#needsCheck || this.#measured.isRough === true) return false;
    if (isNeverSplit && this.#writtenBytes * 2 < this.#measured.bytes) return true;
    if (this.#recentBytes * 8 < regionSplitBytes) return false;
    return (isNeverSplit ? 0 : this.#measured.bytes) + this.#writtenBytes < regionMaxBytes;
  }

  /** Begins the interval until the leader considers measuring again. */
  nextInterval(): void {
    this.#recentBytes = 0;
    this.check.restart();
  }

  /** A measurement has begun. */
  begin(): void {
    this.#isUnderWay = true;
    this.#needsCheck = false;
    this.#ageMs = 0;
    if (this.needsEstimate) return;
    this.#lastWrittenBytes = this.#writtenBytes;
    this.#writtenBytes = 0;
    this.#deletedKeys = 0;
  }

  /** The measurement under way has failed. */
  fail(): void {
    this.#isUnderWay = false;
    this.#needsCheck = true;
  }

  /** The measurement under way is done; without a size when the region had another range by then. */
  finish(size: RegionSize | undefined, isTooLarge: boolean): void {
    this.#isUnderWay = false;
    if (size === undefined) return;
    this.#growthShare = this.#growthShareUpTo(size.bytes);
    this.#measured = size;
    this.#needsCheck = isTooLarge;
  }

  #growthShareUpTo(bytes: number): number {
    if (this.#measured === undefined || bytes < largeBytes || this.#lastWrittenBytes === 0) return 1;
    return Math.min(1, Math.max(leastGrowthShare, (bytes - this.#measured.bytes) / this.#lastWrittenBytes));
  }
}
