import { invalid, shown } from '@flotilla/collection';
import { TransactionError } from '@flotilla/txn-client';
import { physicalMsIn } from '@flotilla/txn-format';
import type { CheckedJob } from './checked-job.ts';
import type { JobBytes } from './job-bytes.ts';
import { type FoundHeld, findJobs } from './job-finder.ts';
import { jobsToChange, removeJob, removeJobs, rewritePickup } from './job-removal.ts';
import type { QueueEdit } from './queue-edit.ts';
import { limits } from './queue-limits.ts';
import { isPosition, newState, positionOf, prefixOf, type Wait } from './queue-records.ts';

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

/** The error for more jobs than a transaction can number. */
export function tooManyJobs(): TransactionError {
  return invalid(`a transaction adds at most ${limits.maxTransactionJobs} jobs`);
}

/** The jobs that one transaction adds to one queue, and removes from it. The changes are written just before the commit, as if one after the other. */
export class JobAdditions {
  readonly #edit: QueueEdit;
  readonly #bytes: JobBytes | undefined;
  #additions: Addition[] = [];
  /** For each id, the number of additions that came before its last removal. */
  readonly #removals = new Map<string, number>();

  /** `bytes` is left out where the jobs are counted already. */
  constructor(edit: QueueEdit, bytes?: JobBytes) {
    this.#bytes = bytes;
    this.#edit = edit;
  }

  /** Returns the job's id. */
  add(job: CheckedJob): string {
    this.#edit.finishWith(this.#write);
    const number = this.#edit.nextNumber();
    if (number >= limits.maxTransactionJobs) throw tooManyJobs();
    const id = job.id ?? positionOf(this.#edit.start, number);
    this.#additions.push({ job: this.#bytes?.count(job) ?? job, id, number });
    return id;
  }

  remove(id: string): void {
    this.#edit.finishWith(this.#write);
    this.#removals.set(id, this.#additions.length);
  }

  /** A commit that has waited too long for a lock may be called again. So what is written before the last read may be written twice. */
  readonly #write = async (): Promise<void> => {
    const edit = this.#edit;
    const additions = [...this.#additions];
    const contents = await Promise.all(additions.map(({ job }) => job.content));
    await removeJobs(edit, [...this.#removals.keys()]);
    const taken = await takenOf(
      edit,
      additions.flatMap(({ job }) => job.id ?? []),
    );
    const winners = new Map<string, ReadyAddition>();
    for (const [at, { id, job, number }] of additions.entries()) {
      if (at < (this.#removals.get(id) ?? 0)) continue;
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
    for await (const found of jobsToChange(edit, replaced)) {
      if (found.kind === 'held') await replaceHeld(edit, found, winners);
      else if (found.kind !== 'done') removeJob(edit, found);
    }
    this.#additions = this.#additions.slice(additions.length);
    this.#removals.clear();
    for (const { content, id, job, number, wait } of winners.values()) {
      const state = edit.storeValue(id, content, job.keepIdMs, job.trace);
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

/**
 * The new job takes the place of the old one in the lease, so that it runs after the old one has ended, and whoever ends the pickup finds it.
 * So it leaves `winners`. A stored lease without `begun` loses the old job instead, and the new one waits for the end of that lease.
 */
async function replaceHeld(edit: QueueEdit, found: FoundHeld, winners: Map<string, ReadyAddition>): Promise<void> {
  const { endMs, id, lease } = found;
  const { claim: pickup, place, sinceMs } = found.job;
  const winner = winners.get(id) as ReadyAddition;
  const { content, job, wait } = winner;
  if (lease.begun === undefined) {
    await rewritePickup(edit, found, undefined);
    const untilMs = Math.max(wait.untilMs, edit.timeAt(endMs));
    winners.set(id, { ...winner, wait: { ...wait, untilMs, delayMs: untilMs - edit.timeMs } });
    return;
  }
  const state = newState(content, job.keepIdMs, edit.leadMs || undefined, job.trace);
  const againAtMs = edit.nowMs + physicalMsIn(wait.delayMs, edit.leadMs);
  await rewritePickup(edit, found, {
    claim: pickup,
    place,
    state,
    sinceMs,
    againAtMs,
    again: wait.delayMs > 0 ? wait : undefined,
  });
  edit.storeValue(id, content, job.keepIdMs);
  winners.delete(id);
}
