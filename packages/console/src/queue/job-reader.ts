import { type JobError, type JobInfo, type Queue, structuredText } from '@flotilla/transaction';
import type { JobErrorView, JobPage, JobState, JobValueView, JobView, Schedules } from '../api/queues.ts';

const jobsPerPage = 50;
/** How much of a value is sent for a row of a table, and for an opened job. */
const previewLength = 200;
const detailLength = 64 * 1024;

/** A page of jobs, in one state or in all. */
export async function readJobs(
  queue: Queue<Uint8Array>,
  state: JobState | undefined,
  after: string | undefined,
): Promise<JobPage> {
  const listed = await queue.list({ state, after, limit: jobsPerPage + 1 });
  const jobs = listed.slice(0, jobsPerPage).map((job) => {
    const errors = job.lastError === undefined ? [] : [{ ...errorViewOf(job.lastError), stack: undefined }];
    return jobViewOf(job, previewLength, errors);
  });
  return { jobs, next: listed.length > jobsPerPage ? listed[jobsPerPage - 1]?.cursor : undefined };
}

/** One job with its whole error; `null` if there is none. */
export async function readJob(queue: Queue<Uint8Array>, id: string): Promise<JobView | null> {
  const job = await queue.get(id);
  if (job === undefined) return null;
  const errors: JobErrorView[] = [];
  for (let error = job.lastError; error !== undefined; error = error.cause) errors.push(errorViewOf(error));
  return jobViewOf(job, detailLength, errors);
}

/** The schedules of a queue. */
export async function readSchedules(queue: Queue<Uint8Array>): Promise<Schedules> {
  const schedules = (await queue.schedules()).map(({ cron, lastAt, name, nextAt, timeZone, value }) => ({
    name,
    cron,
    timeZone,
    nextAtMs: nextAt?.getTime(),
    lastAtMs: lastAt?.getTime(),
    value: value && valueViewOf(value, previewLength),
  }));
  return { schedules };
}

function jobViewOf(job: JobInfo<Uint8Array>, valueLength: number, errors: readonly JobErrorView[]): JobView {
  const { attempts, dueAt, id, since, state } = job;
  const value = job.value && valueViewOf(job.value, valueLength);
  return { id, state, attempts, sinceMs: since.getTime(), dueAtMs: dueAt?.getTime(), value, errors };
}

function errorViewOf({ code, message, name, stack }: JobError): JobErrorView {
  return { name, message, code: code?.toString(), stack };
}

function valueViewOf(value: Uint8Array, length: number): JobValueView {
  const text = structuredText(value);
  return {
    beginning: Buffer.from(value.subarray(0, length)).toString('base64'),
    bytes: value.length,
    structured: text !== undefined && text.length > length ? `${text.slice(0, length)}…` : text,
  };
}
