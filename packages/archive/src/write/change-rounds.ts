// Each second, a round takes a timestamp and reads what was committed up to there, from all regions. So a mark is a snapshot of the whole
// database, and no transaction is torn at it. A round keeps nothing of regions for the next one but hints.
import { HalfRestoredError, restoreMarkKey } from '@flotilla/client';
import { machineRange } from '@flotilla/coordination/machine';
import type { KeyRange } from '@flotilla/region';
import { untilAborted } from '@flotilla/runtime';
import { timestampCallsOf } from '@flotilla/scheduler-client';
import { leadOf, maxTimestamp, physicalPartOf, transactionKeyEnd, transactionKeyStart } from '@flotilla/txn-format';
import type { Position } from '../archive-record.ts';
import type { Mark } from '../format/file-content.ts';
import type { ArchivedDatabase } from './archived-database.ts';
import type { ChangeLog, MarkReason, StoredMark } from './change-log.ts';
import { CommitReader, HistoryGoneError } from './commit-reader.ts';
import { LogPositions } from './log-positions.ts';
import { MachineReader, type Revisions } from './machine-reader.ts';
import { persist } from './persist.ts';
import { RawFollower } from './raw-follower.ts';
import { type LedRegion, RegionSurvey, rangesOutside, stateOf } from './region-survey.ts';
import type { SessionParts } from './session-parts.ts';
import { Wakeup } from './wakeup.ts';

/** A wish for a round that begins after it. */
interface Wish {
  readonly reason: MarkReason | undefined;
  whenStored?: () => Promise<StoredMark | undefined>;
}

/** A mark, and the monotonic time at which it was taken. */
interface TakenMark {
  readonly mark: Mark;
  readonly takenMs: number;
}

type Ending = NonNullable<Wish['whenStored']>;

const transactionRange: KeyRange = { startKey: transactionKeyStart, endKey: transactionKeyEnd };
const coordinationRange: KeyRange = { startKey: machineRange.start, endKey: machineRange.end };
const leastIdleNoteMs = 2_000;

/** Reads the changes of a database into a `ChangeLog`, for one session. */
export class ChangeRounds {
  readonly #parts: SessionParts;
  readonly #database: ArchivedDatabase;
  readonly #log: ChangeLog;
  readonly #survey: RegionSurvey;
  readonly #commits: CommitReader;
  readonly #machine: MachineReader;
  readonly #raw: RawFollower;
  readonly #changed: Wakeup;
  #wishes: Wish[] = [];
  /** Everything up to here is in the log; `undefined` until a chain has begun. */
  #mark: Mark | undefined;
  /** For `#mark`. */
  #positions = new LogPositions();
  /** The `stateOf` coordination's keys before they were last read. */
  #machineState: string | undefined;
  /** The monotonic time at which a quiet database gets its next round. */
  #idleNoteAtMs = 0;

  constructor(parts: SessionParts, database: ArchivedDatabase, log: ChangeLog) {
    const { limits, runtime, signal } = parts;
    this.#parts = parts;
    this.#database = database;
    this.#log = log;
    this.#survey = new RegionSurvey(database.schedulerClient, database.routing.channels, limits.surveyTimeoutMs);
    this.#commits = new CommitReader(database.routing, database.timestamps, runtime);
    this.#machine = new MachineReader(database.machine, runtime, signal);
    this.#raw = new RawFollower(parts, database, log);
    this.#changed = new Wakeup(runtime.timers);
  }

  /** Resolves once the archive has everything that was acknowledged before the call. With a reason it also gets a mark after the call. */
  async complete(reason?: MarkReason): Promise<StoredMark | undefined> {
    const wish: Wish = { reason };
    this.#wishes.push(wish);
    this.#changed.wake();
    await this.#changed.until(this.#parts.signal, () => wish.whenStored !== undefined);
    return wish.whenStored?.();
  }

  /** Goes on from a position, or begins a new chain, until the session ends. `onRound` hears the end of each round, whatever its outcome. */
  async run(from: Position | undefined, onRound: () => void): Promise<never> {
    const { intervalMs, limits, runtime, signal } = this.#parts;
    this.#mark = from?.mark;
    this.#positions = LogPositions.fromIndexes(from?.logIndexes ?? {});
    this.#raw.goOnFrom(from?.rawLogIndexes);
    while (true) {
      const nextMs = await persist(this.#parts, 'round', async () => {
        const beganMs = runtime.clock.monotonicMs();
        try {
          await this.#serveWishes();
        } finally {
          if (!signal.aborted) onRound();
        }
        return beganMs + Math.min(limits.roundMs, intervalMs);
      });
      const restMs = nextMs - runtime.clock.monotonicMs();
      if (this.#wishes.length === 0 && restMs > 0) await this.#changed.wait(signal, restMs);
    }
  }

  /** Takes a step, which fulfils the wishes from before it. */
  async #serveWishes(): Promise<void> {
    const wishes = [...this.#wishes];
    const whenStored = await this.#step(wishes);
    for (const wish of wishes) if (whenStored !== undefined) wish.whenStored = whenStored;
    this.#wishes = this.#wishes.filter((wish) => wish.whenStored === undefined);
    this.#changed.wake();
  }

  async #step(wishes: readonly Wish[]): Promise<Ending | undefined> {
    try {
      if (this.#mark !== undefined) return await this.#round(this.#mark, wishes);
    } catch (error) {
      if (!(error instanceof HistoryGoneError)) throw error;
      const { files, note } = this.#parts;
      note(
        `The archive ${files.url} has fallen behind the versions that are kept, so it has a gap, and goes on with a new full backup`,
      );
      this.#mark = undefined;
    }
    return this.#beginChain();
  }

  /** Resolves with `undefined` if there was no need for a round. */
  async #round(before: Mark, wishes: readonly Wish[]): Promise<Ending | undefined> {
    const { runtime, signal } = this.#parts;
    const after = before.timestamp;
    const lookedMs = runtime.clock.monotonicMs();
    // This survey promises nothing, and so needs no timestamp, which would cost an idle scheduler a write to its disk.
    const led = await this.#survey.take({ after, upTo: 0n }, signal);
    await this.#raw.read(led);
    const reason = wishes.findLast((wish) => wish.reason !== undefined)?.reason;
    const machineState = stateOf(coordinationRange, led);
    const isMachineQuiet = machineState !== undefined && machineState === this.#machineState;
    const isUnchanged = isMachineQuiet && !this.#log.hasUnmarkedBlocks && changedRanges(led).length === 0;
    const isQuiet = isUnchanged && wishes.length === 0 && reason === undefined;
    const isNoteDue = runtime.clock.monotonicMs() >= this.#idleNoteAtMs;
    if (isQuiet && !isNoteDue) {
      this.#log.noteQuiet(lookedMs);
      return undefined;
    }
    // Raw keys and coordination come first, so that a mark stands behind no change that was made after its time.
    const revisions = isMachineQuiet ? before : await this.#machine.read(before, (block) => this.#log.add(block));
    const { mark, takenMs } = await this.#takeMark(revisions);
    const upTo = mark.timestamp;
    const ranges = changedRanges(await this.#survey.take({ after, upTo }, signal));
    const take = (packed: Uint8Array) => this.#log.add({ type: 'commits', packed });
    await this.#commits.read(ranges, { after, upTo, positions: this.#positions, signal, take });
    this.#machineState = machineState;
    const ending = this.#end({ mark, takenMs }, led, reason);
    if (isNoteDue) await this.#noteIdle(mark);
    return ending;
  }

  /** The first mark of a chain needs no changes before it, but no lock may be left of them: the full backup that follows would drop it. */
  async #beginChain(): Promise<Ending> {
    const { signal } = this.#parts;
    if ((await this.#database.records.get(restoreMarkKey, { signal })) !== undefined) throw new HalfRestoredError();
    const settle = (upTo: bigint) => {
      const round = { after: maxTimestamp, upTo, positions: new LogPositions(), signal, take: async () => {} };
      return this.#commits.read([transactionRange], round);
    };
    // This makes the leaders remember their commits, so that the first round needs no pass over their regions.
    await settle(await untilAborted(this.#database.timestamps.next(), signal));
    const led = await this.#survey.take({ after: maxTimestamp, upTo: 0n }, signal);
    await this.#raw.beginChain();
    const taken = await this.#takeMark(await this.#machine.revisions());
    await settle(taken.mark.timestamp);
    return this.#end(taken, led, 'chainStart');
  }

  /** `led` was surveyed before the mark was taken. */
  #end({ mark, takenMs }: TakenMark, led: readonly LedRegion[], reason: MarkReason | undefined): Ending {
    this.#mark = mark;
    this.#positions = this.#positions.advancedBy(led, rangesOutside(transactionRange, led).length === 0);
    const logIndexes = this.#positions.toIndexes(this.#parts.limits.savedLogPositions);
    return this.#log.endRound({ mark, logIndexes, rawLogIndexes: this.#raw.endRound() }, takenMs, reason);
  }

  async #takeMark({ accountsRevision, revision }: Revisions): Promise<TakenMark> {
    const { runtime, signal } = this.#parts;
    const askedMs = runtime.clock.monotonicMs();
    const timestamp = await untilAborted(this.#database.timestamps.next(), signal);
    const answeredMs = runtime.clock.monotonicMs();
    const wallMs = Math.floor(runtime.clock.wallMs());
    // Mostly the timestamp has the time of the clock, and tells best when it was given out.
    const agoMs = Math.max(0, Math.min(-leadOf({ timestamp, timeMs: wallMs }), Math.ceil(answeredMs - askedMs)));
    const coversRawKeys = this.#raw.isFollowing || undefined;
    const mark = { timestamp, timeMs: wallMs - agoMs, revision, accountsRevision, coversRawKeys };
    return { mark, takenMs: answeredMs - agoMs };
  }

  /** Saves the position, and plans the next time, which has to come well within the lifetime of old versions. */
  async #noteIdle({ timestamp }: Mark): Promise<void> {
    const { limits, runtime, signal } = this.#parts;
    await this.#log.savePosition();
    const safePointMs = await timestampCallsOf(this.#database.schedulerClient).getGcSafePoint(signal);
    const pauseMs = Math.max(leastIdleNoteMs, (physicalPartOf(timestamp) - safePointMs) / 4);
    this.#idleNoteAtMs = runtime.clock.monotonicMs() + Math.min(pauseMs, limits.idleNoteMs);
  }
}

function changedRanges(led: readonly LedRegion[]): KeyRange[] {
  return rangesOutside(
    transactionRange,
    led.filter(({ isQuiet }) => isQuiet),
  );
}
