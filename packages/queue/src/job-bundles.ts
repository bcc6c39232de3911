// Each key that is written costs about the same, whatever its size. So new jobs with consecutive positions share their keys, as a bundle:
// a `BundleHeader` in due/ at the place of the first job, and the states of all jobs in bundle/. The header is small, so that a worker can
// look far into the queue and read only the jobs that it takes. Every change of a bundle deletes or rewrites its header.
import { limits } from './queue-limits.ts';
import { isPlace, isSoundState, type JobState, positionAfter } from './queue-records.ts';

/** A job that waits or is delayed. */
export interface DueJob {
  readonly place: string;
  readonly state: JobState;
}

/** What `due/` holds for a bundle. */
export interface BundleHeader {
  readonly jobs: number;
}

/** A record of `due/`, with its place. */
export interface DueRecord {
  readonly place: string;
  readonly content: JobState | BundleHeader;
}

/** Whether a record is the header of a bundle. */
export function isBundle({ content }: DueRecord): boolean {
  return 'jobs' in content;
}

/** Whether a worker can act on what `due/` holds. */
export function isSoundDue({ content, place }: DueRecord): boolean {
  if (!isPlace(place)) return false;
  if (!('jobs' in content)) return isSoundState(content);
  return Number.isInteger(content.jobs) && content.jobs > 0 && content.jobs <= limits.maxBundleJobs;
}

/** The same for `bundle/`. */
export function isSoundBundle(states: readonly JobState[]): boolean {
  return Array.isArray(states) && states.every(isSoundState);
}

/** The number of jobs that a record stands for. */
export function jobsIn({ content }: DueRecord): number {
  return 'jobs' in content ? content.jobs : 1;
}

/** Divides jobs into the runs that may be bundles of up to `most` jobs. A job that has been tried or lost stays alone. */
export function runsOf(jobs: readonly DueJob[], most: number): DueJob[][] {
  const runs: DueJob[][] = [];
  let next: string | undefined;
  for (const job of jobs) {
    const isPlain = job.state.attempts === undefined && job.state.isLost === undefined && !job.place.includes('/');
    const run = runs.at(-1);
    if (run !== undefined && isPlain && job.place === next && run.length < most) run.push(job);
    else runs.push([job]);
    next = isPlain ? positionAfter(job.place, 1) : undefined;
  }
  return runs;
}
