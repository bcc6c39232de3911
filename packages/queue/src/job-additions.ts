import { invalid, shown } from '@flotilla/collection';
import { TransactionError } from '@flotilla/txn-client';
import { ticksIn } from '@flotilla/txn-format';
import type { CheckedJob } from './checked-job.ts';
import { endBundles } from './held-bundles.ts';
import { type FoundHeld, findJobs, removeJob } from './job-finder.ts';
import { type Leases, mainKeyOf, readLeases, writeLease } from './lease-records.ts';
import type { QueueEdit } from './queue-edit.ts';
import { limits } from './queue-limits.ts';
import { type HeldJob, isPosition, type Lease, positionOf, prefixOf, type Wait } from './queue-records.ts';

interface Addition {
  readonly job: CheckedJob;
  readonly id: string;
  readonly number: number;
}

interface ReadyAddition extends Addition {
  readonly content: Buffer;
  /** `delayMs` or `at`, counted from the start of the transaction. */
  readonly wait: Wait;
}

/** The jobs that one transaction adds to one queue. They are written just before the commit, as if one after the other. */
export class JobAdditions {
  readonly #edit: QueueEdit;
  #additions: Addition[] = [];

  constructor(edit: QueueEdit) {
    this.#edit = edit;
  }

  /** Returns the job's id. */
  add(job: CheckedJob): string {
    this.#edit.finishWith(this.#write);
    const number = this.#edit.nextNumber();
    if (number >= limits.maxTransactionJobs)
      throw invalid(`a transaction adds at most ${limits.maxTransactionJobs} jobs`);
    const id = job.id ?? positionOf(this.#edit.start, number);
    this.#additions.push({ job, id, number });
    return id;
  }

  /** A commit that has waited too long for a lock may be called again. So what is written before the last read may be written twice. */
  readonly #write = async (): Promise<void> => {
    const edit = this.#edit;
    const additions = [...this.#additions];
    const contents = await Promise.all(additions.map(({ job }) => job.content));
    const taken = await takenOf(
      edit,
      additions.flatMap(({ job }) => job.id ?? []),
    );
    const winners = new Map<string, ReadyAddition>();
    for (const [at, { id, job, number }] of additions.entries()) {
      const exists = taken.has(id) || winners.has(id);
      if (exists && job.ifExists === 'ignore') continue;
      if (exists && job.ifExists === 'reject') {
        throw new TransactionError('duplicate', `the queue has or remembers a job with the id ${shown(id)}`);
      }
      const delayMs = job.atMs === undefined ? job.delayMs : Math.max(0, job.atMs - edit.timeMs);
      const isDate = (job.atMs !== undefined && delayMs > 0) || undefined;
      const wait = { untilMs: edit.timeMs + delayMs, delayMs, isDate };
      winners.set(id, { job, id, number, content: contents[at] as Buffer, wait });
    }
    const replaced = [...taken].filter((id) => winners.has(id));
    await makeWay(
      edit,
      replaced.filter((id) => !isPosition(id)),
      winners,
    );
    // Jobs with made-up ids may share a bundle, so each is looked for after the one before has gone.
    for (const id of replaced.filter(isPosition)) await makeWay(edit, [id], winners);
    this.#additions = this.#additions.slice(additions.length);
    for (const { content, id, job, number, wait } of winners.values()) {
      const state = edit.storeValue(id, content, job.keepIdMs);
      if (job.id === undefined && wait.delayMs === 0) edit.putAt(id, state);
      else edit.putWaiting(wait, id, state, undefined, number);
    }
  };
}

/** Those of the ids that the queue has or remembers. */
async function takenOf(edit: QueueEdit, ids: readonly string[]): Promise<Set<string>> {
  if (ids.length === 0) return new Set();
  const known = await edit.records.getMany(ids.map((id) => prefixOf.id + id));
  // A job whose id was made up may have no record in `id/`.
  const madeUp = await findJobs(edit, ids.filter(isPosition));
  return new Set(ids.filter((id, at) => known[at] !== undefined || madeUp.has(id)));
}

/** Removes the jobs that `winners` replace. A winner that takes the place of a job in its lease leaves `winners`. */
async function makeWay(edit: QueueEdit, ids: readonly string[], winners: Map<string, ReadyAddition>): Promise<void> {
  if (ids.length === 0) return;
  const rewritten: Leases = new Map();
  for (const found of (await findJobs(edit, ids)).values()) {
    if (found.kind === 'held') await replaceHeld(edit, found, rewritten, winners);
    else if (found.kind !== 'done') removeJob(edit, found);
  }
}

/**
 * The new job takes the place of the old one in the lease, so that it runs after the old one has ended, and whoever ends the claim finds it.
 * A worker of 0.4 would take the new job for done. Such a worker loses the old job instead, and the new one waits for the end of the lease.
 */
async function replaceHeld(
  edit: QueueEdit,
  found: FoundHeld,
  rewritten: Leases,
  winners: Map<string, ReadyAddition>,
): Promise<void> {
  const { endMs, id, key } = found;
  const { claim, place, sinceMs } = found.job;
  const mainKey = mainKeyOf(key);
  const lease = rewritten.get(key) ?? found.lease;
  const main = key === mainKey ? undefined : (await readLeases(edit, [mainKey])).get(mainKey);
  const winner = winners.get(id) as ReadyAddition;
  const { wait } = winner;
  const opened = await endBundles(edit, lease.jobs, (job) => (job.claim === claim ? 'returns' : 'goesOn'));
  let jobs: HeldJob[];
  edit.values.delete(prefixOf.job + id);
  if (lease.begun === undefined) {
    jobs = opened.filter((job) => job.claim !== claim);
    const untilMs = Math.max(wait.untilMs, edit.timeAt(endMs));
    winners.set(id, { ...winner, wait: { ...wait, untilMs, delayMs: untilMs - edit.timeMs } });
  } else {
    const state = edit.storeValue(id, winner.content, winner.job.keepIdMs);
    const againAtMs = edit.nowMs + ticksIn(wait.delayMs, edit.leadMs);
    const next: HeldJob = { claim, place, state, sinceMs, againAtMs, again: wait.delayMs > 0 ? wait : undefined };
    jobs = opened.map((job) => (job.claim === claim ? next : job));
    winners.delete(id);
  }
  const rewrite = (recordKey: string, record: Lease): void => {
    rewritten.set(recordKey, record);
    writeLease(edit, recordKey, record);
  };
  rewrite(key, { ...lease, jobs });
  // Without a main record the worker reads its pages anyway. The write makes a round conflict that is under way.
  if (main !== undefined) rewrite(mainKey, { ...main, hasEditedPage: true });
  else if (key !== mainKey) edit.records.delete(mainKey);
}
