// How a round chooses the jobs that it takes.
import type { Random } from '@flotilla/runtime';
import { type DueRecord, isBundle, jobsIn } from './job-bundles.ts';
import type { QueueEdit } from './queue-edit.ts';
import { dueMsAt, firstPlaceAt, type HeldJob, parseRecord, prefixOf } from './queue-records.ts';
import { isInOwnLane, type Lanes } from './worker-lanes.ts';

/** Which jobs a worker wants. */
export interface HeadPlan {
  readonly attempts: number;
  /** The jobs to take for free slots, and those to take beyond them. */
  readonly slots: number;
  readonly ahead: number;
  /** The jobs that the worker usually takes at once, and no fewer than it wants now. */
  readonly portion: number;
  /** The place from which on jobs are looked for. */
  readonly from: string;
  /** The round reads this many portions, and takes one block of jobs. */
  readonly blocks: number;
  /** The most records that the round reads, and the most jobs that it takes. */
  readonly reach: number;
  /** A guess, by which the round asks for no more records than it needs. */
  readonly jobsPerRecord: number;
  readonly random: Random;
  readonly nextClaim: () => number;
}

/** What a round has seen at the head of the queue. */
export interface Head {
  /** Where the next round may begin to look. */
  readonly from: string;
  /** Whether jobs may be left that this worker could take now. */
  readonly hasMore: boolean;
  /** When the first delayed job is due. */
  readonly nextDueMs: number | undefined;
  readonly jobsPerRecord: number;
}

/** The first records that are due, and the place of the record behind them. */
export interface HeadRecords {
  readonly due: readonly DueRecord[];
  readonly next: string | undefined;
}

/** A job's position is from the start of its transaction, so jobs appear a little behind the present. */
const lateCommitMs = 1_000;
/** Limits of the values that a round reads: for slots, beyond the first job, and ahead of them. */
const maxTakenBytes = 32 * 1024 * 1024;
const maxAheadBytes = 1024 * 1024;

/** Reads records for all blocks. Suspects come on top, as they must not hide the other jobs. */
export async function readHead(edit: QueueEdit, plan: HeadPlan): Promise<HeadRecords> {
  const end = firstPlaceAt(edit.nowMs + 1);
  const due: DueRecord[] = [];
  let left = plan.blocks === 1 ? wantedBy(plan) : plan.portion * plan.blocks;
  let start = prefixOf.due + plan.from;
  for (let { jobsPerRecord } = plan; ; jobsPerRecord = meanJobsOf(due)) {
    const before = due.length;
    const limit = Math.min(Math.max(Math.ceil(left / jobsPerRecord), before), plan.reach - before) + 1;
    for await (const { key, value } of edit.records.scan({ prefix: prefixOf.due, start, limit })) {
      const place = key.slice(prefixOf.due.length);
      if (left <= 0 || due.length === plan.reach || place >= end) return { due, next: place };
      const record: DueRecord = { place, content: parseRecord(key, value) };
      due.push(record);
      if (!isSuspect(record, plan)) left -= jobsIn(record);
      start = `${key}\0`;
    }
    if (due.length - before < limit) return { due, next: undefined };
  }
}

/** Takes the jobs of one block out of `due/`. The caller writes them into its lease, beside those that it has `kept`. */
export async function takeJobs(
  edit: QueueEdit,
  { due, next }: HeadRecords,
  kept: readonly HeldJob[],
  lanes: Lanes,
  plan: HeadPlan,
): Promise<{ readonly chosen: HeldJob[]; readonly head: Head }> {
  const others = due.filter((record) => !isSuspect(record, plan));
  const mayTakeSuspect = plan.slots > 0 && !kept.some((job) => job.isSuspect);
  const suspect = mayTakeSuspect ? due.find((record) => isSuspect(record, plan)) : undefined;
  const block = chooseBlock(others, lanes, plan);
  const records = suspect === undefined ? block : [suspect, ...block];
  const chosen: HeldJob[] = [];
  const taken = new Set<DueRecord>();
  let bytes = 0;
  let isSplit = false;
  for (const [at, jobs] of (await edit.jobsOf(records)).entries()) {
    const record = records[at] as DueRecord;
    const cut = jobs.findIndex(({ state }, offset) => {
      const before = chosen.length + offset;
      bytes += state.bytes;
      return before >= wantedBy(plan) || bytes > (before < plan.slots ? maxTakenBytes : maxAheadBytes);
    });
    if (cut === 0) break;
    isSplit = cut > 0;
    // The rest is cut to this worker's size, so that a slow worker does not rewrite it for each job.
    if (isSplit) edit.takePart(record, jobs.splice(cut), plan.portion);
    else edit.take(record);
    const staysBundled = isBundle(record) && !isSplit;
    for (const [offset, { place, state }] of jobs.entries()) {
      const isSuspect = record === suspect || undefined;
      chosen.push({ claim: plan.nextClaim(), place, state, isSuspect, offset: staysBundled ? offset : undefined });
    }
    taken.add(record);
    if (isSplit) break;
  }
  const firstLeft = due.find((record) => !taken.has(record))?.place ?? next;
  const recent = firstPlaceAt(edit.nowMs - lateCommitMs);
  const from = firstLeft !== undefined && firstLeft < recent ? firstLeft : recent;
  const nextDueMs = next === undefined ? undefined : dueMsAt(next);
  const isNextDue = nextDueMs !== undefined && nextDueMs <= edit.nowMs;
  const hasMore = isSplit || isNextDue || others.some((record) => !taken.has(record));
  return {
    chosen,
    head: { from, hasMore, nextDueMs: hasMore ? undefined : nextDueMs, jobsPerRecord: meanJobsOf(due) },
  };
}

/** The first block of the worker's lane. If that is empty, any block by chance. */
function chooseBlock(records: readonly DueRecord[], lanes: Lanes, plan: HeadPlan): readonly DueRecord[] {
  const own =
    lanes.own === undefined || lanes.count === 1 ? records : records.filter(({ place }) => isInOwnLane(place, lanes));
  const isByChance = lanes.own === undefined || own.length === 0;
  const blocks = blocksOf(isByChance ? records : own, plan);
  return blocks[isByChance ? plan.random.integer(0, blocks.length) : 0] as DueRecord[];
}

/** Divides records into blocks of about the wanted jobs. A block is rather half full than that it ends within a bundle. */
function blocksOf(records: readonly DueRecord[], plan: HeadPlan): DueRecord[][] {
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

function wantedBy({ ahead, reach, slots }: HeadPlan): number {
  return Math.min(slots + ahead, reach);
}

function meanJobsOf(records: readonly DueRecord[]): number {
  return records.length === 0 ? 1 : records.reduce((sum, record) => sum + jobsIn(record), 0) / records.length;
}

function isSuspect({ content }: DueRecord, plan: HeadPlan): boolean {
  return 'isLost' in content && (content.attempts ?? 0) + 1 >= plan.attempts;
}
