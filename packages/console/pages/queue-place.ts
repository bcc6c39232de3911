// The addresses of the Queues page: `#/queues/queue=NAME&state=failed&job=ID?after=CURSOR`.
import type { JobState } from '../src/api/queues.ts';
import { field } from './address.ts';

/** The page of jobs, as the cursors of the pages that lead to it. */
export const jobPageFields = { after: field.list() };

/** The states of jobs, with their titles. */
export const jobStates: readonly (readonly [JobState, string])[] = [
  ['waiting', 'Waiting'],
  ['delayed', 'Delayed'],
  ['active', 'Active'],
  ['failed', 'Failed'],
];

/** What the Queues page shows of one queue. */
export interface QueuePlace {
  readonly queue: string;
  /** `undefined` for the jobs of all states. */
  readonly state?: JobState | undefined;
  /** The id of the opened job. */
  readonly job?: string | undefined;
}

/** The place that the rest of an address names; `undefined` for the list of queues. */
export function queuePlaceOf(rest: string): QueuePlace | undefined {
  const fields = new URLSearchParams(rest);
  const queue = fields.get('queue');
  const state = jobStates.find(([name]) => name === fields.get('state'))?.[0];
  return queue === null ? undefined : { queue, state, job: fields.get('job') ?? undefined };
}

/** The address of a place. */
export function linkToQueue({ queue, state, job }: QueuePlace): string {
  const fields = new URLSearchParams({ queue });
  if (state !== undefined) fields.set('state', state);
  if (job !== undefined) fields.set('job', job);
  // The shell decodes an address once before a page gets it.
  return `#/queues/${String(fields).replaceAll('%', '%25')}`;
}
