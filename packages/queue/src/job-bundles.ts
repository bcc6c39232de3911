// Each key that is written costs about the same, whatever its size. So new jobs with consecutive positions share their keys, as a bundle:
// a `BundleHead` in due/ at the place of the first job, and the states of all jobs in bundle/. The head is small, so that a worker can
// look far into the queue and read only the jobs that it takes. Every change of a bundle deletes or rewrites its head.
import { type JobState, positionAfter } from './queue-records.ts';

/** A job that waits or is delayed. */
export interface DueJob {
  readonly place: string;
  readonly state: JobState;
}

/** What `due/` holds for a bundle. */
export interface BundleHead {
  readonly jobs: number;
}

/** A record of `due/`, with its place. */
export interface DueRecord {
  readonly place: string;
  readonly content: JobState | BundleHead;
}

/** With more jobs a bundle saves little more, and is cut more often. */
export const maxBundleJobs = 64;
/** A bundle has two keys. */
export const minBundleJobs = 3;

/** Whether a record is the head of a bundle. */
export function isBundle({ content }: DueRecord): boolean {
  return 'jobs' in content;
}

/** The number of jobs that a record stands for. */
export function jobsIn({ content }: DueRecord): number {
  return 'jobs' in content ? content.jobs : 1;
}

/** Divides jobs into the runs that may be bundles of up to `most` jobs. A job that has been tried stays alone, as it may be a suspect. */
export function runsOf(jobs: readonly DueJob[], most: number): DueJob[][] {
  const runs: DueJob[][] = [];
  let next: string | undefined;
  for (const job of jobs) {
    const isPlain = job.state.attempts === undefined && !job.place.includes('/');
    const run = runs.at(-1);
    if (run !== undefined && isPlain && job.place === next && run.length < most) run.push(job);
    else runs.push([job]);
    next = isPlain ? positionAfter(job.place, 1) : undefined;
  }
  return runs;
}
