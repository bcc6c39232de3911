/** The states of the jobs that a queue holds. */
export type JobState = 'waiting' | 'delayed' | 'active' | 'failed';

/** The topic `queues`: the jobs of each queue by their state, or why they could not be counted. */
export interface Queues {
  readonly queues: readonly ({ readonly name: string } & (
    | (Readonly<Record<JobState, number>> & {
        /** For how long the oldest waiting job has been due; 0 if no job waits. */
        readonly oldestWaitingMs?: number;
      })
    | { readonly error: string }
  ))[];
}

/** The value of a job or a schedule. */
export interface JobValueView {
  /** The beginning of the stored bytes, as base64. */
  readonly beginning: string;
  readonly bytes: number;
  /** The beginning of a structured value, as Node prints it. */
  readonly structured?: string | undefined;
}

/** An error of a job, or one of its causes. */
export interface JobErrorView {
  readonly name: string;
  readonly message: string;
  readonly code?: string | undefined;
  readonly stack?: string | undefined;
}

/** A job at one moment. */
export interface JobView {
  readonly id: string;
  /** A job is `done` for as long as its id is remembered, and has no value then. */
  readonly state: JobState | 'done';
  /** The attempts that have ended. */
  readonly attempts: number;
  readonly sinceMs: number;
  /** When a delayed job is due. */
  readonly dueAtMs?: number | undefined;
  readonly value?: JobValueView | undefined;
  /** The last error, followed by its causes. A list has neither causes nor stacks. */
  readonly errors: readonly JobErrorView[];
}

/** `/api/queues/jobs`: a page of a queue's jobs. */
export interface JobPage {
  readonly jobs: readonly JobView[];
  /** As `after`, this gives the next page. The last page has none. */
  readonly next?: string | undefined;
}

/** `/api/queues/job`. */
export interface JobDetail {
  /** `null` if the queue neither has nor remembers the id. */
  readonly job: JobView | null;
  /** Whether the console and the user's permissions allow a retry or a removal. */
  readonly isEditable: boolean;
}

/** The answer of `POST /api/queues/remove`. */
export interface JobRemoved {
  /** Says that a worker runs a job of this id. What was removed is the job that was to replace it. */
  readonly isStillRunning?: true;
}

/** A schedule of a queue. */
export interface ScheduleView {
  readonly name: string;
  readonly cron: string;
  readonly timeZone: string;
  /** It lies in the past while no worker runs, and is absent if the pattern has no more occurrences. */
  readonly nextAtMs?: number | undefined;
  readonly lastAtMs?: number | undefined;
  readonly value?: JobValueView | undefined;
}

/** `/api/queues/schedules`. */
export interface Schedules {
  readonly schedules: readonly ScheduleView[];
}
