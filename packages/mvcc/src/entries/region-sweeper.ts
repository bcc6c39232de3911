import { DamageError, dataRange, type KeyValue, rangesOverlap, userKey } from '@flotilla/engine';
import type { kvrpcpb } from '@flotilla/protocol';
import { compareKeys, keyText, successorOf } from '@flotilla/region';
import type { TimerHandle } from '@flotilla/runtime';
import { describedKey, userKeyOf } from '@flotilla/txn-format';
import type { LockPass, Stretch } from '../memory/locked-keys.ts';
import { decodeMark, isMarkKey } from '../records/expiry-mark.ts';
import { transactionalRange } from '../records/key-walk.ts';
import type { RegionSteps } from '../region-steps.ts';
import type { RecordSnapshot } from '../region-storage.ts';
import type { EntryWriter } from './entry-writer.ts';
import { ExpirySchedule } from './expiry-schedule.ts';
import { sweptKeysAtOnce as keysPerStep, type SweepLimit } from './sweep-limit.ts';

/** Entries that expire within this time of each other share a step. */
const gatherMs = 20;
/** The pause after a refusal, and before a locked or reserved entry is tried again. */
const retryMs = 1_000;
/** Timers run by the monotonic clock, and the wall clock may be set meanwhile. */
const maxSleepMs = 60_000;

/** A page of marks: how many of their entries were due, and the key of the last. */
interface SweptPage {
  readonly dueKeys: number;
  readonly last: Uint8Array;
}

/** Commits the expiry of the entries of one region, for one term of its leader and one version of its range. */
export class RegionSweeper {
  readonly #context: kvrpcpb.Context;
  readonly #steps: RegionSteps;
  readonly #writer: EntryWriter;
  readonly #limit: SweepLimit;
  readonly #onRefusal: () => void;
  readonly #schedule: ExpirySchedule;
  #timer: TimerHandle | undefined;
  #wakesAtMs = Number.POSITIVE_INFINITY;
  #isBusy = false;
  #isClosed = false;

  constructor(
    context: kvrpcpb.Context,
    steps: RegionSteps,
    writer: EntryWriter,
    limit: SweepLimit,
    onRefusal: () => void,
  ) {
    this.#context = context;
    this.#steps = steps;
    this.#writer = writer;
    this.#limit = limit;
    this.#schedule = new ExpirySchedule(steps.limits.scheduledExpiries);
    this.#onRefusal = onRefusal;
    this.#arm(0);
  }

  add(name: string, atMs: number): void {
    this.#schedule.add(name, atMs);
    if (atMs < this.#wakesAtMs && !this.#isBusy) this.#arm(0);
  }

  /** Reads the marks again soon, since some were written past this leader. */
  reload(): void {
    this.#schedule.reloadAtMs = Number.NEGATIVE_INFINITY;
    if (!this.#isBusy) this.#arm(retryMs);
  }

  /** Removes the entries that are due behind the mark `from`, beside the schedule. Ends at a refusal. */
  async *sweepPages(from: Uint8Array | undefined): AsyncGenerator<SweptPage> {
    if (this.#isBusy || this.#schedule.nextMs <= this.#steps.nowMs()) yield* this.#passMarks(from);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #arm(leastMs: number): void {
    this.#timer?.cancel();
    this.#wakesAtMs = this.#schedule.nextMs;
    if (this.#isClosed || this.#wakesAtMs === Number.POSITIVE_INFINITY) return;
    const delayMs = Math.min(maxSleepMs, Math.max(leastMs, this.#wakesAtMs - this.#steps.nowMs()) + gatherMs);
    this.#timer = this.#steps.runtime.timers.after(delayMs, () => void this.#work());
  }

  async #work(): Promise<void> {
    this.#isBusy = true;
    const isDone = await this.#sweep().catch((error: unknown) => {
      this.#steps.runtime.logger.debug('expired keys could not be removed', {
        regionId: this.#context.regionId,
        error,
      });
      return undefined;
    });
    if (isDone !== true) this.#schedule.reloadAtMs = Number.NEGATIVE_INFINITY;
    if (isDone === false && !this.#isClosed) this.#onRefusal();
    this.#isBusy = false;
    // A failure, unlike a refusal, is damage that will not pass soon.
    this.#arm(isDone === undefined ? maxSleepMs : isDone ? 0 : retryMs);
  }

  /** Returns whether the region has taken every request. */
  async #sweep(): Promise<boolean> {
    const nowMs = this.#steps.nowMs();
    if (this.#schedule.reloadAtMs <= nowMs) return this.#load();
    for (
      let due = this.#schedule.takeDue(nowMs, keysPerStep);
      due.length > 0;
      due = this.#schedule.takeDue(nowMs, keysPerStep)
    ) {
      if (!(await this.#expire(due.map((name) => Buffer.from(name, 'latin1'))))) return false;
    }
    return true;
  }

  /** Reads the region's marks. Entries that are due are removed on the way, so that any number of them takes one pass. */
  async #load(): Promise<boolean> {
    this.#schedule.beginLoad();
    // The leader remembers changes from the time at which it prepares. A watch that begins after that needs no pass over the records.
    const view = await this.#steps.prepared(this.#context);
    if (view.type === 'done') this.#steps.knowledge.memory(view.value).locked.follow();
    // The writes under way were added before, and the marks have to tell of them instead.
    await this.#steps.latches.allReleased();
    const pages = this.#passMarks(undefined, this.#schedule);
    let page = await pages.next();
    while (page.done !== true) page = await pages.next();
    return page.value;
  }

  /** Removes the entries that are due behind the mark `from`, and adds the others to `schedule`. Returns whether it has reached the end. */
  async *#passMarks(from: Uint8Array | undefined, schedule?: ExpirySchedule): AsyncGenerator<SweptPage, boolean> {
    for (let after = from; !this.#isClosed;) {
      const page = await this.#readMarks(after);
      if (page === undefined) return false;
      after = page.at(-1)?.key;
      if (after === undefined) return true;
      const due: Uint8Array[] = [];
      for (const record of page) {
        const key = isMarkKey(record.key) ? userKeyOf(record.key) : undefined;
        if (key === undefined) continue;
        const atMs = decodeMark(record.value);
        if (atMs > this.#steps.nowMs()) schedule?.addMark(keyText(key), atMs);
        else due.push(key);
      }
      if (!(await this.#expire(due))) return false;
      yield { dueKeys: due.length, last: after };
    }
    return false;
  }

  /**
   * The next records of the lock family; `undefined` if the region refuses. Each page has a snapshot of its own, as an open one slows writes.
   * The pages cover the keys that are no entries too, so that the leader learns all its locks on the way.
   */
  async #readMarks(after: Uint8Array | undefined): Promise<readonly KeyValue[] | undefined> {
    const { knowledge, storage } = this.#steps;
    const view = storage.view(this.#context);
    if (view.type === 'refused') return undefined;
    const pass = knowledge.memory(view.value).locked.beginPass();
    let snapshot: RecordSnapshot | undefined;
    try {
      const opened = await storage.snapshot(this.#context);
      if (opened.type === 'refused') return undefined;
      snapshot = opened.value;
      const { start: first, end } = transactionalRange(snapshot);
      const start = after === undefined || compareKeys(after, first) < 0 ? first : successorOf(after);
      return await this.#scanPastDamage(snapshot, { start, end }, pass);
    } finally {
      pass.end();
      await snapshot?.close();
    }
  }

  /** The first records of a range that are whole. Damaged marks are named and left, so their entries stay stored. */
  async #scanPastDamage(
    snapshot: RecordSnapshot,
    { end, start }: Stretch,
    pass: LockPass,
  ): Promise<readonly KeyValue[]> {
    if (compareKeys(start, end) >= 0) return [];
    const { limits, runtime } = this.#steps;
    try {
      const page = await snapshot.scan('lock', { start, end, limit: limits.expiryMarksPerPage, maxBytes: 1024 * 1024 });
      const last = page.at(-1)?.key;
      for (const { key } of page) pass.noteRecord(key);
      pass.noteRead({ start, end: last === undefined ? end : successorOf(last) });
      return page;
    } catch (error) {
      const damaged = error instanceof DamageError ? damagedPart(error, start, end) : undefined;
      if (damaged === undefined) throw error;
      const before = await this.#scanPastDamage(snapshot, { start, end: damaged.start }, pass);
      if (before.length > 0) return before;
      const fields = { regionId: this.#context.regionId, error };
      runtime.logger.warn('expiry marks are damaged, and their keys are not removed', fields);
      return this.#scanPastDamage(snapshot, { start: damaged.end, end }, pass);
    }
  }

  async #expire(keys: readonly Uint8Array[]): Promise<boolean> {
    for (let from = 0; from < keys.length; from += keysPerStep) {
      const some = keys.slice(from, from + keysPerStep);
      if (!(await this.#limit.run(some.length, () => this.#stepPastDamage(some)))) return false;
    }
    return true;
  }

  /** A damaged entry is named and left, and the entries beside and behind it expire. Its mark stays for the next load. */
  async #stepPastDamage(keys: readonly Uint8Array[]): Promise<boolean> {
    try {
      return await this.#step(keys);
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      if (keys.length === 1) {
        const fields = { regionId: this.#context.regionId, key: describedKey(keys[0] as Uint8Array), error };
        this.#steps.runtime.logger.warn('an expired key is damaged, and is not removed', fields);
        return true;
      }
    }
    for (const key of keys) if (!(await this.#stepPastDamage([key]))) return false;
    return true;
  }

  async #step(keys: readonly Uint8Array[]): Promise<boolean> {
    if (this.#isClosed) return false;
    const responses = await this.#writer.expireEach(this.#context, keys);
    for (const { error } of responses) {
      const kept = error?.locked?.key ?? error?.takenKey;
      if (kept !== undefined) this.#schedule.add(keyText(kept), this.#steps.nowMs() + retryMs);
    }
    return responses.at(-1)?.regionError === undefined;
  }
}

/** A part of a range of the lock family that is damaged, and not empty; `undefined` if the error names none. */
function damagedPart({ damage }: DamageError, start: Uint8Array, end: Uint8Array) {
  const read = dataRange('lock', start, end);
  for (const { range } of damage) {
    if (range === undefined || !rangesOverlap(range, read)) continue;
    const { end: last = Uint8Array.of() } = range;
    const endsWithin = last.length > 0 && compareKeys(last, read.end as Uint8Array) < 0;
    return {
      start: compareKeys(range.start, read.start) > 0 ? userKey('lock', range.start) : start,
      end: endsWithin ? userKey('lock', last) : end,
    };
  }
  return undefined;
}
