import {
  type CollectionCallOptions,
  callOptions,
  checkOptions,
  checkRange,
  invalid,
  parseVersion,
  shown,
} from '@flotilla/collection';
import { timeOf } from '@flotilla/txn-format';
import { checkedId } from './checked-job.ts';
import { readEarlyJobs } from './early-jobs.ts';
import { bundleOf } from './held-bundles.ts';
import { type DueJob, type DueRecord, jobsIn } from './job-bundles.ts';
import { type FoundFailed, type FoundHeld, findJobs, heldJobs } from './job-finder.ts';
import type { FailedJob, FailedRange, JobError, JobInfo, JobRange, JobStateName, ListedJob } from './queue-calls.ts';
import type { QueueEdit } from './queue-edit.ts';
import { limits } from './queue-limits.ts';
import {
  dueMsOf,
  firstPlaceAt,
  idAt,
  isPosition,
  type JobState,
  occurrenceOf,
  parseRecord,
  positionAfter,
  prefixOf,
  shownAttempts,
  type Whereabouts,
  waitOf,
} from './queue-records.ts';
import type { QueueStore } from './queue-store.ts';

/** A job that a read has come across. */
type SeenJob = FoundHeld | FoundFailed | { readonly kind: 'due'; readonly id: string; readonly job: DueJob };

const stateNames: readonly JobStateName[] = ['waiting', 'delayed', 'active', 'failed'];
const failedOptions = { ...callOptions, after: true, limit: true };
const listOptions = { ...failedOptions, state: true };

/** The calls that show the jobs of a queue. A cursor is a state, a colon, and the job's place or, for a failed job, its id. */
export class JobReader<Value> {
  readonly #store: QueueStore<Value>;

  constructor(store: QueueStore<Value>) {
    this.#store = store;
  }

  async get(id: string, given?: CollectionCallOptions): Promise<JobInfo<Value> | undefined> {
    const options = checkOptions('get', given, callOptions);
    checkedId(id);
    return this.#store.call(async (edit) => {
      const found = (await findJobs(edit, [id])).get(id);
      if (found?.kind === 'done') return doneJob<Value>(edit, id);
      return found && (await this.#describe(edit, [found]))[0];
    }, options);
  }

  async failed(givenRange?: FailedRange, options?: unknown): Promise<FailedJob<Value>[]> {
    const range = checkRange('failed', givenRange, failedOptions);
    checkOptions('failed', options, {});
    const { after, limit = limits.defaultListedJobs, signal, timeoutMs } = range ?? {};
    const afterId = after === undefined ? '' : checkedId(after);
    const read = async (edit: QueueEdit) => this.#describe(edit, await failedJobs(edit, afterId, limit));
    return (await this.#store.call(read, { signal, timeoutMs })).map((job) => {
      const { attempts, id, since } = job;
      const lastError = job.lastError as JobError;
      const error = lastError.message || lastError.name;
      return { id, value: job.value as Value, attempts, error, lastError, failedAt: since };
    });
  }

  async *pages(range: JobRange | undefined, options?: unknown): AsyncGenerator<ListedJob<Value>> {
    checkJobRange(range);
    checkOptions('list', options, {});
    let after = range?.after;
    for (let left = range?.limit ?? Number.POSITIVE_INFINITY; left > 0; left -= limits.listPageJobs) {
      const page = await this.page({ ...range, after, limit: Math.min(left, limits.listPageJobs) });
      after = page[limits.listPageJobs - 1]?.cursor;
      yield* page;
      if (after === undefined) return;
    }
  }

  async page(given: JobRange | undefined, options?: unknown): Promise<ListedJob<Value>[]> {
    const range = checkJobRange(given);
    checkOptions('list', options, {});
    const { after = 'waiting:', limit = limits.defaultListedJobs, signal, state, timeoutMs } = range ?? {};
    const first = stateNames.findIndex((name) => after.startsWith(`${name}:`));
    const states = stateNames.slice(first).filter((name) => state === undefined || name === state);
    const read = async (edit: QueueEdit): Promise<ListedJob<Value>[]> => {
      let seen: SeenJob[] = [];
      for (const name of states) {
        const from = name === stateNames[first] ? after.slice(name.length + 1) : '';
        if (seen.length < limit) seen = seen.concat(await jobsInState(edit, name, from, limit - seen.length));
      }
      const jobs = await this.#describe(edit, seen);
      return jobs.map((job, at) => ({ ...job, cursor: `${job.state}:${sortKeyOf(seen[at] as SeenJob)}` }));
    };
    return this.#store.call(read, { signal, timeoutMs });
  }

  async #describe(edit: QueueEdit, seen: readonly SeenJob[]): Promise<JobInfo<Value>[]> {
    const bundlePlaces = seen.flatMap((one) => (one.kind === 'held' ? (bundleOf(one.job) ?? []) : []));
    const named = seen.filter((one) => one.kind !== 'failed' && !isPosition(one.job.place));
    const [bundles, whereabouts] = await Promise.all([
      edit.statesOfBundles([...new Set(bundlePlaces)]),
      edit.readMany<Whereabouts>(named.map(({ id }) => prefixOf.id + id)),
    ]);
    const stateOf = (one: SeenJob): JobState => {
      if (one.kind === 'failed') return one.failure.state;
      const bundled = one.kind === 'held' ? bundles.get(bundleOf(one.job) ?? '')?.[one.job.offset ?? 0] : undefined;
      return bundled ?? one.job.state;
    };
    const contents = await edit.valuesOf(seen.map((one) => ({ id: one.id, state: stateOf(one) })));
    return seen.map((one, at) => {
      const { id } = one;
      const { dueMs, lastError, sinceMs, state } = stateDetailsOf(
        edit,
        one,
        stateOf(one),
        whereabouts.get(prefixOf.id + id),
      );
      const value = this.#store.decodeIfReadable(id, contents[at]);
      const dueAt = dueMs === undefined ? undefined : new Date(dueMs);
      const attempts = shownAttempts(stateOf(one));
      return { id, state, value, attempts, since: new Date(sinceMs), dueAt, lastError, ...occurrenceOf(stateOf(one)) };
    });
  }
}

function checkJobRange(givenRange: JobRange | undefined): JobRange | undefined {
  const range = checkRange('list', givenRange, listOptions);
  const { after, limit = 0, state } = range ?? {};
  if (state !== undefined && !stateNames.includes(state)) {
    throw invalid(`state: must be one of ${stateNames.join(', ')}, got ${shown(state)}`);
  }
  if (
    after !== undefined &&
    !(typeof after === 'string' && /^((waiting|delayed|active):[0-9a-f]{16}-[0-9a-f]{5}|failed:)/.test(after))
  ) {
    throw invalid(`after: must be the cursor of a listed job, got ${shown(after)}`);
  }
  if (!(Number.isInteger(limit) && limit >= 0) && limit !== Number.POSITIVE_INFINITY) {
    throw invalid(`limit: must be a whole number of at least 0, got ${shown(limit)}`);
  }
  return range;
}

interface StateDetails {
  readonly state: JobStateName;
  readonly sinceMs: number;
  readonly dueMs?: number;
  readonly lastError: JobError | undefined;
}

/** The times are calendar times. */
function stateDetailsOf(
  edit: QueueEdit,
  seen: SeenJob,
  state: JobState,
  whereabouts: Whereabouts | undefined,
): StateDetails {
  if (seen.kind === 'failed') {
    const { atMs, details, error } = seen.failure;
    return { state: 'failed', sinceMs: atMs, lastError: details ?? { name: 'Error', message: error } };
  }
  const lastError = whereabouts?.error;
  const wait = waitOf(seen.job.place, state, whereabouts);
  const placeMs = dueMsOf(seen.job.place, state);
  const sinceMs = Math.min(wait.untilMs, edit.timeMs);
  if (seen.kind === 'held' && seen.endMs > edit.nowMs)
    return { state: 'active', sinceMs: seen.job.sinceMs ?? sinceMs, lastError };
  const goesOn = seen.kind === 'due' && edit.goesOn(wait);
  if (!goesOn && placeMs <= edit.nowMs) return { state: 'waiting', sinceMs, lastError };
  const dueMs = goesOn ? wait.untilMs : edit.timeAt(placeMs);
  return { state: 'delayed', sinceMs: dueMs - wait.delayMs, dueMs, lastError };
}

async function doneJob<Value>(edit: QueueEdit, id: string): Promise<JobInfo<Value> | undefined> {
  const entry = await edit.records.getEntry(prefixOf.id + id);
  if (entry === undefined) return undefined;
  const { attempts = 1, leadMs = 0 } = parseRecord<Whereabouts>(entry.key, entry.value);
  const since = new Date(timeOf(parseVersion('version', entry.version).commit, leadMs));
  return { id, state: 'done', value: undefined, attempts, since, dueAt: undefined, lastError: undefined };
}

function sortKeyOf(seen: SeenJob): string {
  return seen.kind === 'failed' ? seen.id : seen.job.place;
}

/** The first jobs of a state behind a sort key. The jobs of a lease that has ended are waiting. */
async function jobsInState(edit: QueueEdit, state: JobStateName, after: string, limit: number): Promise<SeenJob[]> {
  if (state === 'failed') return failedJobs(edit, after, limit);
  const due = state === 'active' ? [] : await dueJobs(edit, state, after, limit);
  const leased = state === 'delayed' ? [] : await heldJobs(edit);
  const held = leased.filter(({ endMs, job }) => job.place > after && endMs > edit.nowMs === (state === 'active'));
  return [...due, ...held].sort((a, b) => (sortKeyOf(a) < sortKeyOf(b) ? -1 : 1)).slice(0, limit);
}

async function dueJobs(
  edit: QueueEdit,
  state: 'waiting' | 'delayed',
  after: string,
  limit: number,
): Promise<SeenJob[]> {
  const firstDelayed = firstPlaceAt(edit.nowMs + 1);
  // The jobs behind the cursor may be in a bundle that begins before it.
  const near = after === '' ? '' : positionAfter(after, 1 - limits.maxBundleJobs);
  const from = state === 'delayed' && near < firstDelayed ? firstDelayed : near;
  const to = state === 'delayed' ? '~' : firstDelayed;
  const early = await readEarlyJobs(edit);
  const earlyBehind = state === 'delayed' ? [...early.values()].filter(({ place }) => place > after) : [];
  const records: DueRecord[] = earlyBehind.slice(0, limit).map(({ place, state: content }) => ({ place, content }));
  let jobs = records.length;
  for await (const record of from < to ? edit.dueRecords(from, to) : []) {
    if (early.has(record.place)) continue;
    records.push(record);
    if (record.place > after) jobs += jobsIn(record);
    if (jobs >= limit) break;
  }
  const behind = (await edit.jobsOf(records)).flat().filter(({ place }) => place > after);
  return behind.map((job) => ({ kind: 'due', id: idAt(job.place), job }));
}

async function failedJobs(edit: QueueEdit, afterId: string, limit: number): Promise<FoundFailed[]> {
  const found: FoundFailed[] = [];
  const range = { prefix: prefixOf.failed, after: prefixOf.failed + afterId, limit };
  for await (const { key, value } of edit.records.scan(range)) {
    found.push({ kind: 'failed', id: key.slice(prefixOf.failed.length), failure: parseRecord(key, value) });
  }
  return found;
}
