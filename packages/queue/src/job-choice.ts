// How a round chooses the jobs that it takes.
import type { Random } from '@flotilla/runtime';
import { type DueRecord, isBundle, jobsIn } from './job-bundles.ts';
import type { QueueEdit } from './queue-edit.ts';
import { limits } from './queue-limits.ts';
import { dueMsAt, firstOrdinaryPlace, firstPlaceAt, type HeldJob, type JobState, prefixOf } from './queue-records.ts';
import { isInOwnShard, type Shards } from './worker-shards.ts';

/** Which jobs a worker wants. */
export interface ChoicePlan {
  readonly attempts: number;
  readonly concurrency: number;
  /** The jobs to take for free slots, and those to take beyond them. */
  readonly slots: number;
  readonly prefetch: number;
  /** Whether one of the slots may get a poison job. */
  readonly wantsPoisonJob: boolean;
  /** The jobs that the worker usually takes at once, and no fewer than it wants now. */
  readonly portion: number;
  /** The place from which on jobs are looked for. */
  readonly from: string;
  /** The round reads this many portions, and takes one block of jobs. */
  readonly blocks: number;
  /** The most records that the round reads, and the most jobs that it takes. */
  readonly scanLimit: number;
  /** A guess, by which the round asks for no more records than it needs. */
  readonly jobsPerRecord: number;
  readonly random: Random;
  readonly nextPickup: () => number;
}

/** What a round has left in `due/`. */
export interface Backlog {
  /** Where the next round may begin to look. */
  readonly from: string;
  /** Whether jobs may be left that this worker could take now. */
  readonly hasMore: boolean;
  /** Whether the round has looked for a poison job and found none. */
  readonly hasNoPoisonJob: boolean;
  /** When the first delayed job is due. */
  readonly nextDueMs: number | undefined;
  readonly jobsPerRecord: number;
}

/** The first records that are due, the place of the record behind them, and a poison job if one is wanted. */
export interface Candidates {
  readonly due: readonly DueRecord[];
  readonly next: string | undefined;
  readonly poison: DueRecord | undefined;
}

/** Reads records for all blocks. */
export async function readCandidates(edit: QueueEdit, plan: ChoicePlan): Promise<Candidates> {
  let poison: DueRecord | undefined;
  if (plan.wantsPoisonJob) for await (const record of edit.dueRecords('', firstOrdinaryPlace, 1)) poison = record;
  const end = firstPlaceAt(edit.nowMs + 1);
  const due: DueRecord[] = [];
  let left = plan.blocks === 1 ? wantedBy(plan) : plan.portion * plan.blocks;
  let start = prefixOf.due + plan.from;
  for (let { jobsPerRecord } = plan; ; jobsPerRecord = meanJobsOf(due)) {
    const before = due.length;
    const limit = Math.min(Math.max(Math.ceil(left / jobsPerRecord), before), plan.scanLimit - before) + 1;
    let read = 0;
    for await (const { key, value } of edit.records.scan({ prefix: prefixOf.due, start, limit })) {
      const record = edit.parseDue(key, value);
      read += 1;
      start = `${key}\0`;
      if (record === undefined) continue;
      const { place } = record;
      if (left <= 0 || due.length === plan.scanLimit || place >= end) return { due, next: place, poison };
      due.push(record);
      left -= jobsIn(record);
    }
    if (read < limit) return { due, next: undefined, poison };
  }
}

/** Takes the jobs of one block out of `due/`. The caller writes them into its lease. */
export async function takeJobs(
  edit: QueueEdit,
  { due, next, poison }: Candidates,
  shards: Shards,
  plan: ChoicePlan,
): Promise<{ readonly chosen: HeldJob[]; readonly backlog: Backlog }> {
  const block = chooseBlock(due, shards, plan);
  const records = poison === undefined ? block : [poison, ...block];
  const chosen: HeldJob[] = [];
  const taken = new Set<DueRecord>();
  let wanted = wantedBy(plan);
  let bytes = 0;
  let isSplit = false;
  for (const [at, jobs] of (await edit.jobsOf(records)).entries()) {
    const record = records[at] as DueRecord;
    const cut = jobs.findIndex(({ state }, offset) => {
      const before = chosen.length + offset;
      bytes += state.bytes;
      // A job that was lost is not prefetched, and nothing is prefetched beside it, so that the lease tells which job ran at another death.
      if (state.isLost) wanted = Math.min(wanted, plan.slots);
      return before >= wanted || bytes > (before < plan.slots ? limits.maxTakenBytes : limits.maxPrefetchBytes);
    });
    if (cut === 0) break;
    isSplit = cut > 0;
    // The rest is cut to this worker's size, so that a slow worker does not rewrite it for each job.
    if (isSplit) edit.takePart(record, jobs.splice(cut), plan.portion);
    else edit.take(record);
    const staysBundled = isBundle(record) && !isSplit;
    for (const [offset, { place, state }] of jobs.entries()) {
      const isSuspect = record === poison || failsWithWorker(state, plan) || undefined;
      const pickup = plan.nextPickup();
      chosen.push({
        claim: pickup,
        place,
        state,
        isSuspect,
        offset: staysBundled ? offset : undefined,
        sinceMs: edit.timeMs,
      });
    }
    taken.add(record);
    if (isSplit) break;
  }
  const firstLeft = due.find((record) => !taken.has(record))?.place ?? next;
  const recent = firstPlaceAt(edit.nowMs - limits.lateCommitMs);
  const dueMs = next === undefined ? undefined : dueMsAt(next);
  const isNextDue = dueMs !== undefined && dueMs <= edit.nowMs;
  const hasMore = isSplit || isNextDue || due.some((record) => !taken.has(record));
  const backlog: Backlog = {
    from: firstLeft !== undefined && firstLeft < recent ? firstLeft : recent,
    hasMore,
    hasNoPoisonJob: plan.wantsPoisonJob && poison === undefined,
    nextDueMs: hasMore ? undefined : dueMs,
    jobsPerRecord: meanJobsOf(due),
  };
  return { chosen, backlog };
}

/** The first block of the worker's shard. If that is empty, any block by chance. */
function chooseBlock(records: readonly DueRecord[], shards: Shards, plan: ChoicePlan): readonly DueRecord[] {
  const own =
    shards.own === undefined || shards.count === 1
      ? records
      : records.filter(({ place }) => isInOwnShard(place, shards));
  const isByChance = shards.own === undefined || own.length === 0;
  const blocks = blocksOf(isByChance ? records : own, plan);
  return blocks[isByChance ? plan.random.integer(0, blocks.length) : 0] as DueRecord[];
}

/** Divides records into blocks of about the wanted jobs. A block is rather half full than that it ends within a bundle. */
function blocksOf(records: readonly DueRecord[], plan: ChoicePlan): DueRecord[][] {
  const wanted = wantedBy(plan);
  const enough = Math.min(wanted, Math.max(plan.slots, wanted / 2));
  const blocks: DueRecord[][] = [[]];
  let jobs = 0;
  for (const record of records) {
    if (jobs >= enough && jobs + jobsIn(record) > wanted) {
      blocks.push([]);
      jobs = 0;
    }
    blocks.at(-1)?.push(record);
    jobs += jobsIn(record);
  }
  return blocks;
}

function wantedBy({ prefetch, scanLimit, slots }: ChoicePlan): number {
  return Math.min(slots + prefetch, scanLimit);
}

function meanJobsOf(records: readonly DueRecord[]): number {
  return records.length === 0 ? 1 : records.reduce((sum, record) => sum + jobsIn(record), 0) / records.length;
}

/** In a worker with one slot every job runs alone. There the last attempt of a job that was lost once is that of a poison job. */
function failsWithWorker({ attempts = 0, isLost }: JobState, plan: ChoicePlan): boolean {
  return plan.concurrency === 1 && isLost === true && attempts + 1 >= plan.attempts;
}
