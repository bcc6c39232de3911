import type { Collection, CollectionShape, DatabaseTransaction, TransactionCollection } from '@flotilla/collection';
import { durationOf, physicalMsIn, timeOf } from '@flotilla/txn-format';
import { type DueJob, type DueRecord, isBundle, isSoundBundle, isSoundDue, jobsIn, runsOf } from './job-bundles.ts';
import type { JobError } from './queue-calls.ts';
import { QueueClock } from './queue-clock.ts';
import { limits } from './queue-limits.ts';
import {
  carriedValue,
  carriesValue,
  dueMsAt,
  type Failure,
  firstOrdinaryPlace,
  type HeldJob,
  hasValueKey,
  hexOf,
  idAt,
  type JobState,
  newState,
  parseRecord,
  positionAfter,
  positionOf,
  prefixOf,
  shownAttempts,
  type Wait,
  type Whereabouts,
  withoutAttempts,
} from './queue-records.ts';
import { Tally } from './queue-tally.ts';

/** Keys of a queue's collection. The bounds are ASCII. */
interface RecordRange {
  readonly prefix?: string;
  readonly start?: string;
  readonly end?: string;
  readonly limit?: number | undefined;
}

/** A queue's collection, for its records and for the values of its jobs. */
export interface QueueCollections {
  readonly records: Collection<string>;
  readonly values: Collection<Uint8Array>;
  readonly shape: Pick<CollectionShape<unknown, string>, 'storedKey'>;
  /** Called for each transaction that writes a record below `count/`. */
  readonly onCounted: () => void;
  /** How far a timestamp of about now is ahead of calendar time. */
  readonly leadAt: (timestamp: bigint) => number;
  /** Whether the worker to which a record of a lease belongs is known to be dead. */
  readonly isOfDeadWorker?: (leaseKey: string) => boolean;
}

/** The steps of one transaction in one queue. The jobs that it puts into `due/`, and its counts, are written just before the commit. */
export class QueueEdit {
  readonly records: TransactionCollection<string>;
  readonly values: TransactionCollection<Uint8Array>;
  /** The timestamp of the transaction's start, which names what it makes. It is also "now" for all steps, unless another time is given. */
  readonly start: bigint;
  /** That "now" in the database's time, in calendar time, and how far the first is ahead. */
  readonly nowMs: number;
  readonly timeMs: number;
  readonly leadMs: number;
  /** The lowest place at which the transaction has put a job, poison jobs aside. */
  lowestPlace: string | undefined;
  hasPutPoisonJob = false;
  /** Set by a worker, which hears of each record that it cannot read, and goes on as if the record were not there. A call fails instead. */
  onUnreadable: ((error: Error) => void) | undefined;
  readonly #collections: QueueCollections;
  readonly #tx: DatabaseTransaction<unknown>;
  readonly #tally = new Tally();
  #lastStep: (() => Promise<void>) | undefined;
  /** The jobs for `due/`, which are written together so that they can share bundles. */
  readonly #arrivals: DueJob[] = [];
  readonly #listed: readonly string[] | undefined;

  /** `listed` are all keys of the queue in the snapshot of a transaction that only reads, in order. They save its scans. */
  constructor(
    collections: QueueCollections,
    tx: DatabaseTransaction<unknown>,
    now?: bigint,
    listed?: readonly string[],
  ) {
    this.#listed = listed;
    this.records = tx.in(collections.records);
    this.values = tx.in(collections.values);
    tx.beforeCommit(this.#finish);
    this.start = tx.snapshotVersion as bigint;
    this.nowMs = QueueClock.msOf(now ?? this.start);
    this.leadMs = collections.leadAt(now ?? this.start);
    this.timeMs = timeOf(now ?? this.start, this.leadMs);
    this.#collections = collections;
    this.#tx = tx;
  }

  /** Runs a step just before the commit. @throws {TransactionError} if the transaction has ended. */
  finishWith(step: () => Promise<void>): void {
    this.#tx.beforeCommit(this.#finish);
    this.#lastStep = step;
  }

  /** Notes that the transaction chooses among the records of `due/` from one place up to another, which is left out. */
  noteChoice(from: string, to: string): void {
    const { shape } = this.#collections;
    this.#tx.noteChoice({ start: shape.storedKey(prefixOf.due + from), end: shape.storedKey(prefixOf.due + to) });
  }

  isOfDeadWorker(leaseKey: string): boolean {
    return this.#collections.isOfDeadWorker?.(leaseKey) === true;
  }

  /** The number of the transaction's next job. */
  nextNumber(): number {
    return this.#tx.nextNumber();
  }

  /** The state of a new job. A value that the state does not carry is written to `job/`. */
  storeValue(id: string, content: Buffer, keepIdMs: number | undefined, trace?: string): JobState {
    const state = newState(content, keepIdMs, this.leadMs || undefined, trace);
    if (!carriesValue(state)) this.values.put(prefixOf.job + id, content);
    return state;
  }

  /** The states in bundles, by the places of the bundles. There are none where somebody has deleted a bundle from the queue's collection. */
  async statesOfBundles(places: readonly string[]): Promise<Map<string, readonly JobState[]>> {
    const texts = places.length === 0 ? [] : await this.records.getMany(places.map((place) => prefixOf.bundle + place));
    return new Map(
      places.map((place, at) => [place, this.parse(prefixOf.bundle + place, texts[at] ?? '[]', isSoundBundle) ?? []]),
    );
  }

  /** The jobs of each record. */
  async jobsOf(records: readonly DueRecord[]): Promise<DueJob[][]> {
    const bundles = await this.statesOfBundles(records.filter(isBundle).map(({ place }) => place));
    return records.map(({ content, place }) => {
      if (!('jobs' in content)) return [{ place, state: content }];
      return Array.from({ length: content.jobs }, (_, at) => {
        return { place: positionAfter(place, at), state: bundles.get(place)?.[at] ?? { bytes: 0 } };
      });
    });
  }

  /** Takes all jobs of a record out of `due/`. The values of a bundle stay for the caller's lease. */
  take(record: DueRecord): void {
    this.records.delete(prefixOf.due + record.place);
    this.#tally.queued -= jobsIn(record);
  }

  /** Takes the first jobs of a bundle out of `due/`. Those that are `left` become bundles of up to `size` jobs. */
  takePart(record: DueRecord, left: readonly DueJob[], size: number): void {
    this.#replaceDue(record, left, size);
    this.#tally.queued -= jobsIn(record) - left.length;
    this.#notePlace((left[0] as DueJob).place);
  }

  /** Takes one job out of `due/` for good. `left` are the other jobs of its record, and `delayMs` is the delay with which it was put. */
  removeDue(record: DueRecord, place: string, left: readonly DueJob[], delayMs: number): void {
    this.#replaceDue(record, left, limits.maxBundleJobs);
    this.#tally.countQueued(-1, dueMsAt(place), delayMs);
  }

  /** Puts a job that is due now at the place that it had, or that is its made-up id. */
  putAt(place: string, state: JobState): void {
    this.#putDue(place, state, 0);
  }

  /** Puts a job that is in no list at a new place. */
  putAfter(delayMs: number, id: string, state: JobState, error?: JobError, number = this.nextNumber()): void {
    this.putWaiting({ untilMs: this.timeMs + delayMs, delayMs }, id, state, error, number);
  }

  /** Puts a job that is in no list at the place which timestamps will have reached when its wait ends. */
  putWaiting(wait: Wait, id: string, state: JobState, error?: JobError, number = this.nextNumber()): void {
    const { deferrals, delayMs, isDate, untilMs } = wait;
    const leftMs = untilMs - this.timeMs;
    // A lead may also come from a clock that is behind. Once that is set right, a date's place must not lie far behind the date.
    const mostPhysicalMs = Math.max(leftMs - this.leadMs, limits.firstDeferralMs * 2 ** (deferrals ?? 0));
    const physicalMs = Math.min(physicalMsIn(leftMs, this.leadMs), isDate ? mostPhysicalMs : leftMs);
    const position = positionOf(QueueClock.timestampAfter(this.start, physicalMs), number);
    const leadMs = this.leadMs + physicalMs - leftMs || undefined;
    this.#putNamed(position, id, { ...state, leadMs }, { delayMs, error, isDate, deferrals });
  }

  /** Whether calendar time says that a wait goes on. A delay that would have more left than its length was begun by a clock that was ahead. */
  goesOn({ delayMs, isDate, untilMs }: Wait): boolean {
    return untilMs > this.timeMs && (isDate === true || untilMs - this.timeMs <= delayMs);
  }

  /** The calendar time at which the database's time will be `ms`. */
  timeAt(ms: number): number {
    return this.timeMs + durationOf(Math.max(0, ms - this.nowMs), this.leadMs);
  }

  /** Puts a job that is in no list among the poison jobs. */
  putAsPoison(id: string, state: JobState, error: JobError): void {
    this.#putNamed(
      positionOf(0n, 0),
      id,
      { ...state, lostAtMs: this.nowMs, leadMs: this.leadMs || undefined },
      { delayMs: 0, error },
    );
  }

  /** Moves a carried value to `job/`, so that a lease does not write it again and again. */
  withValueStored(job: HeldJob): HeldJob {
    this.values.put(prefixOf.job + idAt(job.place), carriedValue(job.state));
    return { ...job, state: { ...job.state, text: undefined, base64: undefined } };
  }

  /** The values of jobs; `undefined` where somebody has deleted one from the queue's collection. */
  async valuesOf(
    jobs: readonly { readonly id: string; readonly state: JobState }[],
  ): Promise<(Uint8Array | undefined)[]> {
    const keys = jobs.filter(({ state }) => !carriesValue(state)).map(({ id }) => prefixOf.job + id);
    const stored = (await this.values.getMany(keys)).reverse();
    return jobs.map(({ state }) => (carriesValue(state) ? carriedValue(state) : stored.pop()));
  }

  complete(job: HeldJob): void {
    const { place, state } = job;
    const { keepIdMs } = state;
    const id = idAt(place);
    if (hasValueKey(job)) this.values.delete(prefixOf.job + id);
    if (keepIdMs !== undefined) {
      const done: Whereabouts = {
        attempts: state.attempts && shownAttempts(state) + 1,
        leadMs: this.leadMs || undefined,
      };
      this.records.put(prefixOf.id + id, JSON.stringify(done), { ttlMs: keepIdMs });
    } else if (id !== place) this.records.delete(prefixOf.id + id);
  }

  fail(id: string, state: JobState, details: JobError): void {
    const failure: Failure = { state, error: details.message || details.name, details, atMs: this.timeMs };
    this.records.put(prefixOf.failed + id, JSON.stringify(failure));
    this.#tally.failed += 1;
  }

  /** Takes a job out of `failed/`. */
  takeFailed(id: string): void {
    this.records.delete(prefixOf.failed + id);
    this.#tally.failed -= 1;
  }

  /** Resolves with whether the job had failed. */
  async retry(id: string): Promise<boolean> {
    const failure = await this.read<Failure>(prefixOf.failed + id);
    if (failure === undefined) return false;
    this.takeFailed(id);
    this.putAfter(0, id, withoutAttempts(failure.state), failure.details);
    return true;
  }

  /** @throws {TransactionError} as `parseRecord` does, unless `onUnreadable` is set. */
  parse<Record>(key: string, text: string, fits?: (record: Record) => boolean): Record | undefined {
    try {
      return parseRecord(key, text, fits);
    } catch (error) {
      if (this.onUnreadable === undefined) throw error;
      this.onUnreadable(error as Error);
      return undefined;
    }
  }

  /** The same for a record of `due/`. */
  parseDue(key: string, text: string): DueRecord | undefined {
    const place = key.slice(prefixOf.due.length);
    const content = this.parse<DueRecord['content']>(key, text, (one) => isSoundDue({ place, content: one }));
    return content && { place, content };
  }

  async read<Record>(key: string, fits?: (record: Record) => boolean): Promise<Record | undefined> {
    const text = await this.records.get(key);
    return text === undefined ? undefined : this.parse(key, text, fits);
  }

  /** The records that exist, by their keys. */
  async readMany<Record>(keys: readonly string[], fits?: (record: Record) => boolean): Promise<Map<string, Record>> {
    const texts = keys.length === 0 ? [] : await this.records.getMany(keys);
    const found = new Map<string, Record>();
    for (const [at, key] of keys.entries()) {
      const text = texts[at];
      const record = text === undefined ? undefined : this.parse(key, text, fits);
      if (record !== undefined) found.set(key, record);
    }
    return found;
  }

  /** The records of a range, in order. */
  scan(range: RecordRange): AsyncIterable<{ readonly key: string; readonly value: string }> {
    return this.#listed === undefined ? this.records.scan(range) : this.#scanListed(this.#listed, range);
  }

  /** The number of records in a range. */
  async count(range: RecordRange): Promise<number> {
    let count = 0;
    for await (const _item of this.#listed === undefined ? this.records.keys(range) : this.scan(range)) count += 1;
    return count;
  }

  /** The records of `due/` from one place up to another, which is left out. */
  async *dueRecords(from: string, to: string, limit?: number): AsyncGenerator<DueRecord> {
    const range = { start: prefixOf.due + from, end: prefixOf.due + to, limit };
    let last = from;
    let unreadable = 0;
    for await (const { key, value } of this.scan(range)) {
      const record = this.parseDue(key, value);
      last = key.slice(prefixOf.due.length);
      if (record === undefined) unreadable += 1;
      else yield record;
    }
    if (limit !== undefined && unreadable > 0) yield* this.dueRecords(`${last}\0`, to, unreadable);
  }

  /** A listed key may have been only locked, and then has no value. */
  async *#scanListed(listed: readonly string[], { end, limit = listed.length, prefix = '', start = '' }: RecordRange) {
    const keys = listed.filter((key) => key.startsWith(prefix) && key >= start && (end === undefined || key < end));
    for (let wanted = limit; wanted > 0 && keys.length > 0;) {
      const some = keys.splice(0, wanted);
      for (const [at, value] of (await this.records.getMany(some)).entries()) {
        if (value === undefined) continue;
        wanted -= 1;
        yield { key: some[at] as string, value };
      }
    }
  }

  #putNamed(position: string, id: string, state: JobState, whereabouts: Whereabouts): void {
    const place = `${position}/${id}`;
    this.records.put(prefixOf.id + id, JSON.stringify({ place, ...whereabouts }));
    this.#putDue(place, state, whereabouts.delayMs ?? 0);
  }

  #putDue(place: string, state: JobState, delayMs: number): void {
    this.#arrivals.push({ place, state });
    this.#notePlace(place);
    this.#tally.countQueued(1, delayMs === 0 ? this.nowMs : dueMsAt(place), delayMs);
  }

  #notePlace(place: string): void {
    if (place < firstOrdinaryPlace) this.hasPutPoisonJob = true;
    else if (this.lowestPlace === undefined || place < this.lowestPlace) this.lowestPlace = place;
  }

  #replaceDue(record: DueRecord, jobs: readonly DueJob[], size: number): void {
    this.records.delete(prefixOf.due + record.place);
    if (isBundle(record)) this.records.delete(prefixOf.bundle + record.place);
    this.#writeDue(jobs, Math.min(size, limits.maxBundleJobs));
  }

  #writeDue(jobs: readonly DueJob[], size: number): void {
    for (const run of runsOf(jobs, size)) {
      const { place } = run[0] as DueJob;
      if (run.length < limits.minBundleJobs) {
        for (const job of run) this.records.put(prefixOf.due + job.place, JSON.stringify(job.state));
        continue;
      }
      this.records.put(prefixOf.due + place, JSON.stringify({ jobs: run.length }));
      this.records.put(prefixOf.bundle + place, JSON.stringify(run.map(({ state }) => state)));
    }
  }

  readonly #finish = async (): Promise<void> => {
    await this.#lastStep?.();
    this.#writeDue(this.#arrivals.splice(0), limits.maxBundleJobs);
    if (this.#tally.isEmpty) return;
    this.records.put(prefixOf.count + hexOf(this.start), this.#tally.toRecord(this.nowMs));
    this.#collections.onCounted();
  };
}
