// What becomes of the jobs of a worker that has died or fallen silent. Its lease tells for which jobs the handler was called, but not what
// happened after the lease was last written. So a job uses an attempt
//
//   - if the handler is known to have been called, or the job was the very next to begin;
//   - at most once in its life if it had a slot behind other jobs, since one of those may have killed the worker first;
//   - never if it was only prefetched.
//
// A job that was lost is not prefetched again. When it has been lost several times in a row and has one attempt left, it counts as a poison job.
// Poison jobs run one at a time, which takes long if they are many. So the jobs of a large lease first use that attempt together.
import { endBundles } from './held-bundles.ts';
import { endMsOf, type Leases, mainKeyOf } from './lease-records.ts';
import type { JobError } from './queue-calls.ts';
import type { QueueEdit } from './queue-edit.ts';
import { limits } from './queue-limits.ts';
import { type HeldJob, idAt, type JobState, type Lease } from './queue-records.ts';

/** A job that a round has failed because its workers keep dying. */
export interface PoisonedJob {
  readonly id: string;
  readonly error: JobError;
}

/** What a look at the leases of other workers has found. */
export interface LeaseLook {
  /** When the first of the living leases ends. */
  readonly leaseEndMs: number | undefined;
  readonly poisoned: readonly PoisonedJob[];
}

/** Ends the leases whose time is over. `attempts` is the option of the worker that does so. */
export async function returnLostJobs(edit: QueueEdit, leases: Leases, attempts: number): Promise<LeaseLook> {
  let leaseEndMs: number | undefined;
  const poisoned: PoisonedJob[] = [];
  const crowds = new Map<string, number>();
  for (const [key, { jobs }] of leases) crowds.set(mainKeyOf(key), (crowds.get(mainKeyOf(key)) ?? 0) + jobs.length);
  for (const [key, lease] of leases) {
    const untilMs = endMsOf(key, leases);
    if (untilMs > edit.nowMs) {
      leaseEndMs = Math.min(untilMs, leaseEndMs ?? untilMs);
      continue;
    }
    edit.records.delete(key);
    // This conflicts with a renewal also where the main record cannot be read, and `leases` has only the pages.
    edit.records.delete(mainKeyOf(key));
    const sharedAttempts = (crowds.get(mainKeyOf(key)) ?? 0) > limits.maxPoisonCrowd ? attempts : attempts - 1;
    for (const job of await endBundles(edit, lease.jobs, () => 'returns')) {
      if (!putReplacement(edit, job)) poisoned.push(...returnJob(edit, job, lease, sharedAttempts));
    }
  }
  return { leaseEndMs, poisoned };
}

/** Puts the job that has replaced a held one into `due/`, unless it was removed, and says whether there was one. */
export function putReplacement(edit: QueueEdit, job: HeldJob): boolean {
  const { again, againAtMs, isRemoved = false, place, state } = job;
  if (isRemoved) edit.complete(job);
  if (againAtMs === undefined) return isRemoved;
  if (again !== undefined && edit.goesOn(again)) edit.putWaiting(again, idAt(place), state);
  else edit.putAfter(edit.timeAt(againAtMs) - edit.timeMs, idAt(place), state);
  return true;
}

/** `sharedAttempts` are the attempts that a job may use beside other jobs that were lost. */
function returnJob(edit: QueueEdit, job: HeldJob, lease: Lease, sharedAttempts: number): PoisonedJob[] {
  const { isSuspect, place } = job;
  const id = idAt(place);
  const deaths = job.state.isLost ? (job.state.deaths ?? 1) + 1 : 1;
  const state: JobState = { ...charged(job, lease), isLost: true, deaths: deaths > 1 ? deaths : undefined };
  const error = {
    name: 'Error',
    message: `its worker died or fell silent, ${deaths} times in a row`,
    code: 'workerLost',
  };
  if (isSuspect) {
    edit.fail(id, state, error);
    return [{ id, error }];
  }
  const isPoison = deaths >= limits.deathsOfPoisonJob && Math.max(deaths, state.attempts ?? 0) >= sharedAttempts;
  if (isPoison) edit.putAsPoison(id, state, error);
  else edit.putAt(place, state);
  return [];
}

function charged({ claim: pickup, state }: HeldJob, { begun, slotted = begun }: Lease): JobState {
  const { attempts = 0, unproven = 0 } = state;
  if (begun !== undefined && pickup < begun) return { ...state, attempts: attempts + 1 };
  const isPrefetched = slotted !== undefined && pickup >= slotted;
  if (isPrefetched || (pickup !== begun && unproven > 0)) return state;
  return { ...state, attempts: attempts + 1, unproven: unproven + 1 };
}
