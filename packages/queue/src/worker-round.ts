// A worker does everything in rounds, one at a time. A round is one transaction: it records how jobs have ended, renews the worker's lease,
// takes further jobs, and returns those of dead workers. It goes by the stored lease and not by what the worker believes. So a round
// whose outcome is unknown does no harm: the next one ignores what was recorded already, and puts back what the worker has never heard of.
import { endBundles, listed } from './held-bundles.ts';
import type { QueueEdit } from './queue-edit.ts';
import { type Head, type HeadPlan, readHead, takeJobs } from './queue-head.ts';
import { carriesValue, type HeldJob, idAt, type JobState, type Lease } from './queue-records.ts';
import { type Lanes, readLanes, soleLane } from './worker-lanes.ts';

/** How a claim has ended. Without `retryInMs` a job that has thrown has failed for good. */
export type Outcome =
  | { readonly type: 'done' | 'givenBack' }
  | { readonly type: 'threw'; readonly error: string; readonly retryInMs: number | undefined };

/** What a worker wants of a round. */
export interface RoundPlan extends HeadPlan {
  readonly leaseKey: string;
  readonly leaseMs: number;
  /** The claims that go on. */
  readonly kept: ReadonlySet<number>;
  readonly outcomes: ReadonlyMap<number, Outcome>;
  /** Whether the lease is written even if its jobs stay the same. */
  readonly renews: boolean;
  /** Whether the round returns the jobs of dead workers. */
  readonly looksAtLeases: boolean;
}

/** A job that a round has taken. `content` is `undefined` if somebody has deleted the value from the queue's collection. */
export interface TakenJob {
  readonly held: HeldJob;
  readonly content: Uint8Array | undefined;
}

/** What a round has done. */
export interface RoundResult {
  readonly start: bigint;
  /** The claims that the stored lease had before the round. */
  readonly found: ReadonlySet<number>;
  readonly taken: readonly TakenJob[];
  readonly isRenewed: boolean;
  /** `undefined` if the round was to take nothing. */
  readonly head: Head | undefined;
  /** `undefined` if the round has read a single block. */
  readonly lanes: Lanes | undefined;
  /** When the first lease of another worker ends. */
  readonly leaseEndMs: number | undefined;
  readonly lowestPlace: string | undefined;
}

/**
 * To write a small value with its lease costs far less than a key of its own. So values move to `job/` only after so many rounds, or
 * when the lease goes on with so many jobs.
 */
const maxCarriedRounds = 4;
const maxCarriedJobs = 512;

/** Plays a round in the transaction of `edit`. */
export async function playRound(edit: QueueEdit, plan: RoundPlan): Promise<RoundResult> {
  const [leases, seen, lanes] = await Promise.all([
    plan.looksAtLeases ? edit.leases() : ownLease(edit, plan.leaseKey),
    plan.slots + plan.ahead > 0 ? readHead(edit, plan) : undefined,
    plan.blocks > 1 ? readLanes(edit, plan.leaseKey) : undefined,
  ]);
  const before = await endBundles(edit, leases.get(plan.leaseKey)?.jobs ?? [], ({ claim }) => {
    if (plan.kept.has(claim)) return 'goesOn';
    return plan.outcomes.get(claim)?.type === 'done' ? 'done' : 'returns';
  });
  const kept = before.filter(({ claim }) => plan.kept.has(claim));
  for (const job of before) if (!plan.kept.has(job.claim)) settle(edit, job, plan.outcomes.get(job.claim));
  leases.delete(plan.leaseKey);
  const leaseEndMs = await returnLostJobs(edit, leases);
  const { chosen, head } =
    seen === undefined ? { chosen: [], head: seen } : await takeJobs(edit, seen, kept, lanes ?? soleLane, plan);
  const contents = await edit.valuesOf(chosen.map(({ place, state }) => ({ id: idAt(place), state })));
  const isRenewed = plan.renews || kept.length < before.length || chosen.length > 0;
  if (isRenewed && kept.length + chosen.length === 0) edit.records.delete(plan.leaseKey);
  else if (isRenewed) {
    const lease: Lease = {
      untilMs: edit.nowMs + plan.leaseMs,
      jobs: [...kept.map((job) => goingOn(edit, job, kept.length)), ...chosen.map(listed)],
    };
    edit.records.put(plan.leaseKey, JSON.stringify(lease));
  }
  return {
    start: edit.start,
    found: new Set(before.map(({ claim }) => claim)),
    taken: chosen.map((held, at) => ({ held, content: contents[at] })),
    isRenewed,
    head,
    lanes,
    leaseEndMs,
    lowestPlace: edit.lowestPlace,
  };
}

async function ownLease(edit: QueueEdit, key: string): Promise<Map<string, Lease>> {
  const lease = await edit.read<Lease>(key);
  return new Map(lease && [[key, lease]]);
}

function goingOn(edit: QueueEdit, job: HeldJob, keptJobs: number): HeldJob {
  const { claim, isSuspect, place, rounds = 1, state } = job;
  if (!carriesValue(state)) return job;
  if (rounds >= maxCarriedRounds || keptJobs > maxCarriedJobs) return edit.withValueStored(job);
  return { claim, place, state, isSuspect, rounds: rounds + 1 };
}

function settle(edit: QueueEdit, job: HeldJob, outcome: Outcome | undefined): void {
  if (outcome?.type === 'done') edit.complete(job);
  else if (outcome?.type !== 'threw') edit.putBack(job.place, job.state);
  else if (outcome.retryInMs === undefined) edit.fail(idAt(job.place), afterAttempt(job.state), outcome.error);
  else edit.schedule(idAt(job.place), afterAttempt(job.state), outcome.retryInMs);
}

function afterAttempt(state: JobState, isLost?: true): JobState {
  return { ...state, attempts: (state.attempts ?? 0) + 1, isLost };
}

/** Ends the leases whose time is over, and returns when the first of the others ends. */
async function returnLostJobs(edit: QueueEdit, leases: ReadonlyMap<string, Lease>): Promise<number | undefined> {
  let firstEndMs: number | undefined;
  for (const [key, { jobs, untilMs }] of leases) {
    if (untilMs > edit.nowMs) {
      firstEndMs = Math.min(untilMs, firstEndMs ?? untilMs);
      continue;
    }
    edit.records.delete(key);
    for (const { isSuspect, place, state } of await endBundles(edit, jobs, () => 'returns')) {
      if (isSuspect) edit.fail(idAt(place), afterAttempt(state), 'its worker died or fell silent, more than once');
      else edit.putBack(place, afterAttempt(state, true));
    }
  }
  return firstEndMs;
}
