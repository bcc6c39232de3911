// A worker does everything in rounds, one at a time. A round is one transaction: it records how jobs have ended, renews the worker's lease,
// takes further jobs, and returns those of dead workers. It goes by the stored lease and not by what the worker believes. So a round
// whose outcome is unknown does no harm: the next one ignores what was recorded already, and puts back what the worker has never heard of.
import { deferEarlyJobs } from './early-jobs.ts';
import { endBundles, type Fate } from './held-bundles.ts';
import { type Backlog, type Candidates, type ChoicePlan, readCandidates, takeJobs } from './job-choice.ts';
import type { JobOffer } from './job-offer.ts';
import { scanLeases } from './lease-records.ts';
import { type LeaseLook, putReplacement, returnLostJobs } from './lost-jobs.ts';
import type { LeaseRecords, OwnLease } from './own-lease.ts';
import type { JobError, Rate } from './queue-calls.ts';
import type { QueueEdit } from './queue-edit.ts';
import { firstPlaceAt, type HeldJob, idAt, prefixOf, survived, type Whereabouts } from './queue-records.ts';
import { RateWindow } from './rate-window.ts';
import { readShards, type Shards, soleShard } from './worker-shards.ts';

/** How a pickup has ended. Without `retryInMs` a job that has thrown has failed for good. */
export type Outcome =
  | { readonly type: 'done' }
  | { readonly type: 'givenBack' }
  | { readonly type: 'postponed'; readonly delayMs: number }
  | { readonly type: 'threw'; readonly error: JobError; readonly retryInMs: number | undefined };

/** What a worker wants of a round. */
export interface RoundPlan extends ChoicePlan {
  readonly lease: OwnLease;
  readonly leaseMs: number;
  readonly rate: Rate | undefined;
  /** The pickups that the worker knows of. Those without an outcome go on. */
  readonly held: ReadonlyMap<number, unknown>;
  readonly outcomes: ReadonlyMap<number, Outcome>;
  /** The first pickup whose handler has not been called. */
  readonly begun: number;
  /** Whether the lease is written even if its jobs stay the same. */
  readonly renews: boolean;
  /** Whether an earlier round may have committed without the worker's knowledge. */
  readonly isUncertain: boolean;
  /** Whether the round returns the jobs of dead workers. */
  readonly looksAtLeases: boolean;
  /** Whether the round, after a conflict, claims the range of jobs that it has read and runs once more. */
  readonly waitsInLine: boolean;
  /** The one job that the round takes, without a look at the queue. */
  readonly offer: JobOffer | undefined;
  readonly onUnreadable: (error: Error) => void;
}

/** A job that a round has taken. `content` is `undefined` if somebody has deleted the value from the queue's collection. */
export interface TakenJob {
  readonly held: HeldJob;
  readonly content: Uint8Array | undefined;
}

/** What a round has done. */
export interface RoundResult extends LeaseLook {
  /** The round's "now". */
  readonly start: bigint;
  readonly records: LeaseRecords;
  /** The pickups that those records had before the round. */
  readonly found: ReadonlySet<number>;
  /** The ended pickups whose jobs were replaced meanwhile, and so run again whatever their outcome. */
  readonly replaced: ReadonlySet<number>;
  readonly taken: readonly TakenJob[];
  readonly isRenewed: boolean;
  /** `undefined` if the round has not looked at the queue. */
  readonly backlog: Backlog | undefined;
  /** `undefined` if the round has read a single block. */
  readonly shards: Shards | undefined;
  /** When to try again, if the rate has kept the round from taking any job. */
  readonly rateEndMs: number | undefined;
  readonly lowestPlace: string | undefined;
  readonly hasPutPoisonJob: boolean;
}

/** Plays a round in the transaction of `edit`. */
export async function playRound(edit: QueueEdit, wish: RoundPlan): Promise<RoundResult> {
  edit.onUnreadable = wish.onUnreadable;
  const mainKey = wish.lease.mainKey(edit);
  const window = wish.rate && (await RateWindow.read(edit, wish.rate, mainKey));
  const plan = window === undefined ? wish : { ...wish, slots: Math.min(wish.slots, window.room) };
  const [{ others, own }, candidates, shards] = await Promise.all([
    readRoundLeases(edit, plan),
    candidatesOf(edit, plan),
    plan.blocks > 1 ? readShards(edit, mainKey) : undefined,
  ]);
  const { found, hasChanged, kept, replaced } = await settlePickups(edit, own, plan);
  const look = await returnLostJobs(edit, others, plan.attempts);
  const choice = candidates && (await takeJobs(edit, candidates, shards ?? soleShard, plan));
  const chosen = choice?.chosen ?? [];
  const contents = await edit.valuesOf(chosen.map(({ place, state }) => ({ id: idAt(place), state })));
  window?.write(chosen.length, edit.nowMs + plan.leaseMs);
  const { begun, leaseMs, slots } = plan;
  const isRenewed = plan.renews || hasChanged || chosen.length > 0;
  return {
    start: plan.offer?.commit ?? edit.start,
    records: isRenewed ? plan.lease.write(edit, { kept, chosen, begun, leaseMs, slots }) : own,
    found,
    replaced,
    taken: chosen.map((held, at) => ({ held, content: contents[at] })),
    isRenewed,
    backlog: plan.offer === undefined ? choice?.backlog : undefined,
    shards,
    rateEndMs: window?.room === 0 ? window.growsAtMs : undefined,
    leaseEndMs: look.leaseEndMs,
    poisoned: look.poisoned,
    lowestPlace: edit.lowestPlace,
    hasPutPoisonJob: edit.hasPutPoisonJob,
  };
}

async function candidatesOf(edit: QueueEdit, plan: RoundPlan): Promise<Candidates | undefined> {
  if (plan.offer !== undefined) return { due: [plan.offer.record], next: undefined, poison: undefined };
  if (plan.slots + plan.prefetch <= 0) return undefined;
  const candidates = await readCandidates(edit, plan);
  if (plan.waitsInLine) edit.noteChoice(plan.from, candidates.next ?? firstPlaceAt(edit.nowMs + 1));
  return { ...candidates, due: await deferEarlyJobs(edit, candidates.due, plan.scanLimit) };
}

async function readRoundLeases(edit: QueueEdit, plan: RoundPlan) {
  const all = plan.looksAtLeases ? await scanLeases(edit) : undefined;
  const own = await plan.lease.read(edit, plan.outcomes.keys(), plan.isUncertain, all);
  return { own, others: all ?? new Map() };
}

/** Records the outcomes, and puts back the jobs of which the worker does not know. */
async function settlePickups(edit: QueueEdit, records: LeaseRecords, plan: RoundPlan) {
  const fateOf = ({ claim: pickup }: HeldJob): Fate => {
    const outcome = plan.outcomes.get(pickup);
    if (outcome === undefined && plan.held.has(pickup)) return 'goesOn';
    return outcome?.type === 'done' ? 'done' : 'returns';
  };
  const found = new Set<number>();
  const kept = new Map<string, HeldJob[]>();
  const ended: HeldJob[] = [];
  for (const [key, lease] of records) {
    const goingOn: HeldJob[] = [];
    for (const job of await endBundles(edit, lease?.jobs ?? [], fateOf)) {
      found.add(job.claim);
      (fateOf(job) === 'goesOn' ? goingOn : ended).push(job);
    }
    kept.set(key, goingOn);
  }
  // A postponed job keeps its last error.
  const postponed = ended.filter(
    ({ claim: pickup, state }) => state.attempts && plan.outcomes.get(pickup)?.type === 'postponed',
  );
  const whereabouts = await edit.readMany<Whereabouts>(postponed.map(({ place }) => prefixOf.id + idAt(place)));
  const replaced = new Set<number>();
  for (const job of ended) {
    if (putReplacement(edit, job)) replaced.add(job.claim);
    else settle(edit, job, plan.outcomes.get(job.claim), whereabouts);
  }
  // Pages outlive their main record only if that cannot be read. The round then writes it again.
  const lacksMainRecord = found.size > 0 && records.get(plan.lease.mainKey(edit)) === undefined;
  return { found, kept, replaced, hasChanged: ended.length > 0 || lacksMainRecord };
}

function settle(
  edit: QueueEdit,
  job: HeldJob,
  outcome: Outcome | undefined,
  whereabouts: ReadonlyMap<string, Whereabouts>,
): void {
  const { place, state } = job;
  const id = idAt(place);
  if (outcome === undefined || outcome.type === 'givenBack') edit.putAt(place, state);
  else if (outcome.type === 'done') edit.complete(job);
  else if (outcome.type === 'postponed') {
    edit.putAfter(outcome.delayMs, id, survived(state, 0), whereabouts.get(prefixOf.id + id)?.error);
  } else if (outcome.retryInMs === undefined) edit.fail(id, survived(state, 1), outcome.error);
  else edit.putAfter(outcome.retryInMs, id, survived(state, 1), outcome.error);
}
