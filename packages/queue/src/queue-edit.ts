import type { Collection, TransactionCollection, WholeTransaction } from '@flotilla/collection';
import { invalid } from '@flotilla/collection';
import { runBounded } from '@flotilla/runtime';
import { maxReadsUnderWay } from '@flotilla/txn-client';
import { physicalOf, timestampOf } from '@flotilla/txn-format';
import type { CheckedJob } from './checked-job.ts';
import { type DueJob, type DueRecord, isBundle, jobsIn, maxBundleJobs, minBundleJobs, runsOf } from './job-bundles.ts';
import type { QueueCounts } from './queue-calls.ts';
import {
  carriedValue,
  carriesValue,
  dueMsAt,
  type Failure,
  firstPlaceAt,
  type HeldJob,
  hasValueKey,
  hexOf,
  idAt,
  isPosition,
  type JobState,
  type Lease,
  maxTransactionJobs,
  newState,
  parseRecord,
  positionAfter,
  positionOf,
  prefixOf,
  type Whereabouts,
} from './queue-records.ts';
import { Tally } from './queue-tally.ts';

/** A queue's collection, for its records and for the values of its jobs. */
export interface QueueCollections {
  readonly records: Collection<string>;
  readonly values: Collection<Uint8Array>;
  /** Called for each transaction that writes a record below `count/`. */
  readonly onCounted: () => void;
}

interface Addition {
  readonly job: CheckedJob;
  readonly id: string;
  readonly number: number;
}

const sumKey = `${prefixOf.count}sum`;
/** The most records that one transaction folds. */
const maxFoldedRecords = 1_024;

/** The steps of one transaction in one queue. The jobs that it adds, and its counts, are written just before the commit. */
export class QueueEdit {
  readonly records: TransactionCollection<string>;
  readonly values: TransactionCollection<Uint8Array>;
  /** The timestamp of the transaction's start, which is "now" for all its steps. */
  readonly start: bigint;
  readonly nowMs: number;
  /** The lowest place at which the transaction has put a job. */
  lowestPlace: string | undefined;
  readonly #collections: QueueCollections;
  readonly #tx: WholeTransaction<unknown>;
  readonly #tally = new Tally();
  #additions: Addition[] = [];
  /** The jobs for `due/`, which are written together so that they can share bundles. */
  readonly #arrivals: DueJob[] = [];

  constructor(collections: QueueCollections, tx: WholeTransaction<unknown>) {
    this.records = tx.in(collections.records);
    this.values = tx.in(collections.values);
    tx.beforeCommit(this.#finish);
    this.start = tx.snapshotVersion as bigint;
    this.nowMs = physicalOf(this.start);
    this.#collections = collections;
    this.#tx = tx;
  }

  /** Returns the job's id. */
  add(job: CheckedJob): string {
    this.#tx.beforeCommit(this.#finish);
    const number = this.#tx.nextNumber();
    if (number >= maxTransactionJobs) throw invalid(`a transaction adds at most ${maxTransactionJobs} jobs`);
    const id = job.id ?? positionOf(this.start, number);
    this.#additions.push({ job, id, number });
    return id;
  }

  /** The states in bundles, by the places of the bundles. There are none where somebody has deleted a bundle from the queue's collection. */
  async statesOfBundles(places: readonly string[]): Promise<Map<string, readonly JobState[]>> {
    const texts = places.length === 0 ? [] : await this.records.getMany(places.map((place) => prefixOf.bundle + place));
    return new Map(places.map((place, at) => [place, parseRecord(prefixOf.bundle + place, texts[at] ?? '[]')]));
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

  /** Puts a job that was taken back where it was. */
  putBack(place: string, state: JobState): void {
    this.#putDue(place, state, 0);
  }

  /** Puts a job that is in no list at a new place. */
  schedule(id: string, state: JobState, delayMs: number, number = this.#tx.nextNumber()): void {
    const place = `${positionOf(this.start + timestampOf(delayMs, 0), number)}/${id}`;
    this.records.put(prefixOf.id + id, JSON.stringify({ place, delayMs } satisfies Whereabouts));
    this.#putDue(place, state, delayMs);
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
    const [{ place }, { keepIdMs }] = [job, job.state];
    const id = idAt(place);
    if (hasValueKey(job)) this.values.delete(prefixOf.job + id);
    if (keepIdMs !== undefined) this.records.put(prefixOf.id + id, '{}', { ttlMs: keepIdMs });
    else if (id !== place) this.records.delete(prefixOf.id + id);
  }

  fail(id: string, state: JobState, error: string): void {
    this.records.put(prefixOf.failed + id, JSON.stringify({ state, error, atMs: this.nowMs } satisfies Failure));
    this.#tally.failed += 1;
  }

  /** Resolves with whether the job had failed. */
  async retry(id: string): Promise<boolean> {
    const failure = await this.#takeFailure(id);
    if (failure !== undefined) this.schedule(id, { ...failure.state, attempts: undefined, isLost: undefined }, 0);
    return failure !== undefined;
  }

  /** Resolves with whether the job was waiting, delayed or failed. */
  async remove(id: string): Promise<boolean> {
    if ((await this.#takeFailure(id)) === undefined) {
      const { delayMs = 0, place = isPosition(id) ? id : undefined } =
        (await this.read<Whereabouts>(prefixOf.id + id)) ?? {};
      const record = place === undefined ? undefined : await this.#recordWith(place);
      if (place === undefined || record === undefined) return false;
      const left = (await this.jobsOf([record])).flat().filter((job) => job.place !== place);
      this.#replaceDue(record, left, maxBundleJobs);
      this.#tally.countQueued(-1, dueMsAt(place), delayMs);
    }
    this.values.delete(prefixOf.job + id);
    this.records.delete(prefixOf.id + id);
    return true;
  }

  async read<Record>(key: string): Promise<Record | undefined> {
    const text = await this.records.get(key);
    return text === undefined ? undefined : parseRecord<Record>(key, text);
  }

  /** The leases of all workers that hold jobs, by their keys. */
  async leases(): Promise<Map<string, Lease>> {
    const leases = new Map<string, Lease>();
    for await (const { key, value } of this.records.scan({ prefix: prefixOf.lease }))
      leases.set(key, parseRecord(key, value));
    return leases;
  }

  async counts(): Promise<QueueCounts> {
    const [{ sum }, leases] = await Promise.all([this.#readTallies(Number.POSITIVE_INFINITY), this.leases()]);
    const { fromMs, jobs } = sum.dueLater(this.nowMs);
    const soon = { start: prefixOf.due + firstPlaceAt(this.nowMs + 1), end: prefixOf.due + firstPlaceAt(fromMs) };
    let delayed = jobs;
    for await (const _key of this.records.keys(soon)) delayed += 1;
    let [waiting, active] = [sum.queued - delayed, 0];
    for (const lease of leases.values()) {
      if (lease.untilMs > this.nowMs) active += lease.jobs.length;
      else waiting += lease.jobs.length;
    }
    return { waiting, delayed, active, failed: sum.failed };
  }

  /** Replaces records of counts by their sum. Resolves with whether there may be more. */
  async foldCounts(): Promise<boolean> {
    const { keys, sum } = await this.#readTallies(maxFoldedRecords);
    if (!keys.includes(sumKey)) sum.addRecord((await this.read(sumKey)) ?? {});
    for (const key of keys) this.records.delete(key);
    this.records.put(sumKey, sum.toRecord(this.nowMs));
    return keys.length === maxFoldedRecords;
  }

  async #readTallies(limit: number): Promise<{ readonly keys: string[]; readonly sum: Tally }> {
    const found = { keys: [] as string[], sum: new Tally() };
    for await (const { key, value } of this.records.scan({ prefix: prefixOf.count, limit })) {
      found.keys.push(key);
      found.sum.addRecord(parseRecord(key, value));
    }
    return found;
  }

  async #takeFailure(id: string): Promise<Failure | undefined> {
    const failure = await this.read<Failure>(prefixOf.failed + id);
    if (failure === undefined) return undefined;
    this.records.delete(prefixOf.failed + id);
    this.#tally.failed -= 1;
    return failure;
  }

  /** The record of `due/` that has the job at a place. */
  async #recordWith(place: string): Promise<DueRecord | undefined> {
    const first = isPosition(place) ? positionAfter(place, 1 - maxBundleJobs) : place;
    const range = { start: prefixOf.due + first, end: `${prefixOf.due}${place}\0` };
    for await (const { key, value } of this.records.scan(range)) {
      const record: DueRecord = { place: key.slice(prefixOf.due.length), content: parseRecord(key, value) };
      if (isBundle(record) ? place <= positionAfter(record.place, jobsIn(record) - 1) : record.place === place)
        return record;
    }
    return undefined;
  }

  #putDue(place: string, state: JobState, delayMs: number): void {
    this.#arrivals.push({ place, state });
    this.#notePlace(place);
    this.#tally.countQueued(1, delayMs === 0 ? this.nowMs : dueMsAt(place), delayMs);
  }

  #notePlace(place: string): void {
    if (this.lowestPlace === undefined || place < this.lowestPlace) this.lowestPlace = place;
  }

  #replaceDue(record: DueRecord, jobs: readonly DueJob[], size: number): void {
    this.records.delete(prefixOf.due + record.place);
    if (isBundle(record)) this.records.delete(prefixOf.bundle + record.place);
    this.#writeDue(jobs, Math.min(size, maxBundleJobs));
  }

  #writeDue(jobs: readonly DueJob[], size: number): void {
    for (const run of runsOf(jobs, size)) {
      const { place } = run[0] as DueJob;
      if (run.length < minBundleJobs) {
        for (const job of run) this.records.put(prefixOf.due + job.place, JSON.stringify(job.state));
        continue;
      }
      this.records.put(prefixOf.due + place, JSON.stringify({ jobs: run.length }));
      this.records.put(prefixOf.bundle + place, JSON.stringify(run.map(({ state }) => state)));
    }
  }

  /** Writes nothing before all reads have succeeded, since a commit that has waited too long for a lock may be called again. */
  readonly #finish = async (): Promise<void> => {
    const additions = [...this.#additions];
    const contents = await Promise.all(additions.map(({ job }) => job.content));
    const taken = await this.#takenOf(additions.flatMap(({ job }) => job.id ?? []));
    this.#additions = this.#additions.slice(additions.length);
    for (const [at, { id, job, number }] of additions.entries()) {
      if (taken.has(id)) continue;
      taken.add(id);
      const content = contents[at] as Buffer;
      const state = newState(content, job.keepIdMs);
      if (!carriesValue(state)) this.values.put(prefixOf.job + id, content);
      if (job.id === undefined && job.delayMs === 0) this.#putDue(id, state, 0);
      else this.schedule(id, state, job.delayMs, number);
    }
    this.#writeDue(this.#arrivals.splice(0), maxBundleJobs);
    if (this.#tally.isEmpty) return;
    this.records.put(prefixOf.count + hexOf(this.start), this.#tally.toRecord(this.nowMs));
    this.#collections.onCounted();
  };

  /** Those of the ids that the queue has or remembers. */
  async #takenOf(ids: readonly string[]): Promise<Set<string>> {
    if (ids.length === 0) return new Set();
    // A job whose id was made up may have no record in `id/`.
    const madeUp = ids.filter(isPosition);
    const keys = [...ids.map((id) => prefixOf.id + id), ...madeUp.map((id) => prefixOf.failed + id)];
    const found = await this.records.getMany(keys);
    const due: string[] = [];
    await runBounded(madeUp, maxReadsUnderWay, async (id) => {
      if ((await this.#recordWith(id)) !== undefined) due.push(id);
    });
    const leases = madeUp.length === 0 ? [] : [...(await this.leases()).values()];
    const held = leases.flatMap(({ jobs }) => jobs.map(({ place }) => place));
    return new Set([...keys.filter((_key, at) => found[at] !== undefined), ...due, ...held].map(idAt));
  }
}
