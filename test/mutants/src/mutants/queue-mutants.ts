import type { Mutant } from '../mutant.ts';

/** A bug that is one edit in a module of the package `queue`. */
function bug(id: string, description: string, module: string, find: string, replace: string): Mutant {
  return { id, description, profile: 'queues', edits: [{ module: `queue/${module}`, find, replace }] };
}

/** Bugs in queues: who holds a job, what returns it, and what is counted. */
export const queueMutants: readonly Mutant[] = [
  bug('job-taken-twice', 'a worker takes a job and leaves it in the queue', 'job-choice', 'edit.take(record);', ';'),
  {
    id: 'clear-spares-active-job',
    description: 'the clear of a queue leaves an active job, which is then tried again',
    profile: 'everything',
    edits: [{ module: 'queue/job-removal', find: '(!isRemoved)', replace: '(false)' }],
  },
  bug(
    'rest-of-bundle-dropped',
    'a worker takes a part of a bundle and drops most of the rest',
    'job-choice',
    'jobs.splice(cut)',
    'jobs.splice(cut).slice(0, 1)',
  ),
  bug(
    'bundle-left-behind',
    'the values of a bundle stay when it is cut',
    'queue-edit',
    'this.records.delete(prefixOf.bundle + record.place);',
    ';',
  ),
  bug(
    'held-bundle-left-behind',
    'the values of a bundle stay when its jobs are done',
    'held-bundles',
    "withFate((fate) => fate !== 'goesOn')",
    "withFate((fate) => fate === 'returns')",
  ),
  bug(
    'leap-runs-jobs-early',
    'a worker takes a leap of the timestamps for time that has passed',
    'early-jobs',
    'edit.goesOn(wait)',
    'false',
  ),
  bug('live-lease-ended', 'a worker takes the jobs of a living worker', 'lost-jobs', 'untilMs > edit.nowMs', 'false'),
  bug(
    'dead-workers-jobs-dropped',
    'the jobs of a dead worker do not return',
    'lost-jobs',
    'edit.putAt(place, state);',
    ';',
  ),
  bug(
    'killer-job-never-fails',
    'a job that kills its workers is tried for ever',
    'lost-jobs',
    'if (isSuspect)',
    'if (false)',
  ),
  bug(
    'lease-not-renewed',
    'a worker with a long job does not renew its lease',
    'leasing-worker',
    'leaseMs * limits.renewalShare',
    'leaseMs * 100',
  ),
  bug(
    'lost-job-not-aborted',
    'a worker that cannot renew its lease lets its handlers run on',
    'queue-limits',
    'trustedShare: 0.7',
    'trustedShare: 70',
  ),
  bug(
    'idle-worker-sleeps',
    'an idle worker does not watch for jobs',
    'job-poller',
    'if (this.#watch === undefined)',
    'if (false)',
  ),
  bug('delay-ignored', 'a worker takes jobs that are not yet due', 'job-choice', 'place >= end', 'false'),
  bug('done-id-forgotten', 'an id adds again once its job is done', 'queue-edit', 'keepIdMs !== undefined', 'false'),
  bug(
    'removed-job-counted',
    'a removed job stays in the counts',
    'queue-edit',
    'this.#tally.countQueued(-1, dueMsAt(place), delayMs);',
    '',
  ),
  {
    id: 'restarts-end-delays-early',
    description: "each start of the oracle moves the database's time ahead, so that jobs run early",
    profile: 'queues',
    edits: [
      { module: 'scheduler/timestamp-oracle', find: 'clock.monotonicMs() + unusedMs', replace: 'clock.monotonicMs()' },
    ],
  },
  bug(
    'blocked-signal-stale',
    'a signal waits for a timer, which a blocked worker does not run',
    'job-attempt',
    'this.#refresh(this);',
    ';',
  ),
  bug(
    'prefetched-job-charged',
    'a job that was only prefetched loses an attempt with its worker',
    'lost-jobs',
    'begun !== undefined && pickup < begun',
    'true',
  ),
  bug(
    'lost-jobs-run-alone',
    'the jobs of one killed worker run one at a time',
    'lost-jobs',
    'if (isPoison)',
    'if (true)',
  ),
  bug(
    'close-drops-outcomes',
    'a closing worker gives up finished jobs without a word',
    'leasing-worker',
    'isOver && !this.#mustWrite',
    'isOver',
  ),
  bug(
    'close-waits-for-its-caller',
    "a handler that awaits its worker's close hangs",
    'leasing-worker',
    '!this.#runner.isRunning(caller)',
    'true',
  ),
  bug(
    'lease-never-paged',
    'each job rewrites the lease of all running jobs',
    'own-lease',
    'job.claim >= oldBelow',
    'true',
  ),
  bug(
    'replacement-dropped',
    'a job that replaces an active one does not run',
    'worker-round',
    'if (putReplacement(edit, job))',
    'if (false)',
  ),
  bug('rate-per-round', 'a round takes no notice of the jobs that have begun', 'rate-window', 'sum + jobs', 'sum'),
  bug(
    'occurrence-repeated',
    'an occurrence stays due after it has added its job',
    'schedule-records',
    'occurrenceAfter(stored, edit.timeMs)',
    'occurrenceAfter(stored, edit.timeMs - 1000)',
  ),
];
