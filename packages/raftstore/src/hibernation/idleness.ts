import { type RaftStoreConfig, ticksOf } from '../config.ts';

/** A sleeping follower wakes by itself after this many intervals: it may have been removed without hearing of it. */
const intervalsUntilCheck = 10;

/** How much longer than others a region stays awake, at most, that was woken again and again soon after it slept. */
const maxPatience = 16;

/** Whether a replica sleeps, for how long nobody has used it, and how long that has to last before it may sleep again. */
export class Idleness {
  /** The next index after the log was compacted for sleep: only the compaction itself has been written since. */
  compactedIndex = 0;
  readonly #config: RaftStoreConfig;
  readonly #afterTicks: number;
  #isAsleep = false;
  #idleTicks = 0;
  #lastIndex = 0;
  /** Members that have agreed to the request under way. */
  #agreed: Set<number> | undefined;
  /** The time to be idle for, as a multiple of what is configured. */
  #patience = 1;
  #sleptAtMs = 0;

  constructor(config: RaftStoreConfig) {
    this.#config = config;
    this.#afterTicks = config.hibernateAfterMs === 0 ? 0 : ticksOf(config, config.hibernateAfterMs);
  }

  get isAsleep(): boolean {
    return this.#isAsleep;
  }

  /** Records a use of the region. */
  noteUse(): void {
    this.#idleTicks = 0;
    this.#agreed = undefined;
  }

  /**
   * A tick of a replica that is awake; says whether the others are to be asked to sleep: once the region has been idle for long
   * enough, and again after each election timeout.
   */
  tick(isInUse: boolean, lastIndex: number): boolean {
    if (this.#afterTicks === 0) return false;
    if (isInUse || lastIndex !== this.#lastIndex) {
      this.#lastIndex = lastIndex;
      this.noteUse();
      return false;
    }
    this.#idleTicks += 1;
    const overTicks = this.#idleTicks - this.#afterTicks * this.#patience;
    return overTicks >= 0 && overTicks % this.#config.electionTicks === 0;
  }

  /** The other members are asked whether they agree to sleep. */
  beginRequest(): void {
    this.#agreed = new Set();
  }

  /**
   * Records that a member agrees to sleep; returns whether all of `memberIds` have. An agreement that was not requested
   * is ignored.
   */
  agree(fromId: number, memberIds: readonly number[]): boolean {
    const agreed = this.#agreed?.add(fromId);
    return agreed !== undefined && memberIds.every((id) => agreed.has(id));
  }

  sleep(nowMs: number): void {
    this.#isAsleep = true;
    this.#agreed = undefined;
    this.#sleptAtMs = nowMs;
  }

  /**
   * Wakes the replica. If it slept for less time than it had been awake before, it must be idle for twice as long next
   * time. So a region that is woken again and again, by use or by a member cut off from its leader, costs no more than
   * one that stays awake.
   */
  wake(nowMs: number): void {
    const isShort = nowMs - this.#sleptAtMs < this.#config.hibernateAfterMs * this.#patience;
    this.#patience = isShort ? Math.min(this.#patience * 2, maxPatience) : 1;
    this.#isAsleep = false;
    this.noteUse();
  }

  /** Whether a follower has slept for so long that it is to find out whether it is still a member. */
  hasOverslept(nowMs: number): boolean {
    return nowMs - this.#sleptAtMs >= intervalsUntilCheck * this.#config.idleRegionHeartbeatIntervalMs;
  }
}
