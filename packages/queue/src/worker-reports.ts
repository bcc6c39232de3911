import { shown } from '@flotilla/collection';
import { jobErrorOf } from './job-errors.ts';
import type { PoisonedJob } from './lost-jobs.ts';
import type { Job, JobError, WorkOptions } from './queue-calls.ts';

/** Tells a program of a worker's troubles: through its `onError`, or else by warnings of the process. */
export class WorkerReports<Value> {
  readonly #queue: string;
  readonly #onError: WorkOptions<Value>['onError'];
  readonly #passedOver = new Set<string>();
  #hasWarned = false;

  constructor(queue: string, onError: WorkOptions<Value>['onError']) {
    this.#queue = shown(queue);
    this.#onError = onError;
  }

  /** An error that may repeat, as in an outage. It is a warning once, until `recovered` is called. */
  trouble(error: unknown): void {
    if (!this.#tell(error)) this.#warnOnce(error);
  }

  recovered(): void {
    this.#hasWarned = false;
  }

  /** Jobs will run again although this worker has begun or finished them, or will not run. */
  loss(error: Error): void {
    if (!this.#tell(error))
      warn(`A worker of the queue ${this.#queue} reports: ${error.message}`, 'FLOTILLA_WORKER_ERROR');
  }

  /** The worker passes over a record that it cannot act on. It comes across the record again and again, and tells of it once. */
  passedOver(error: Error): void {
    if (this.#passedOver.has(error.message)) return;
    this.#passedOver.add(error.message);
    this.loss(error);
  }

  /** An attempt has failed. `job` is `undefined` if the value could not be read. */
  attemptFailed(thrown: unknown, job: Job<Value> | undefined): void {
    if (!this.#tell(thrown, job) && job === undefined) this.#warnOnce(thrown);
  }

  /** A round has recorded that a job has failed for good. An `onError` has heard of its last attempt already. */
  jobFailed(id: string, error: JobError): void {
    if (this.#onError === undefined) this.#warnOfFailure(id, error);
  }

  poisoned({ error, id }: PoisonedJob): void {
    const told = Object.assign(new Error(`the job ${shown(id)} has failed: ${error.message}`), { code: error.code });
    if (!this.#tell(told)) this.#warnOfFailure(id, error);
  }

  /** Says whether there is an `onError`. */
  #tell(error: unknown, job?: Job<Value>): boolean {
    const onError = this.#onError;
    if (onError !== undefined) (async () => onError(error, job))().catch((mistake: unknown) => this.#warnOnce(mistake));
    return onError !== undefined;
  }

  #warnOfFailure(id: string, error: JobError): void {
    // A handler's message may hold any text, so its control characters are escaped.
    const reason = JSON.stringify(
      `${error.name}: ${shownMessage(error.message === '' ? (error.cause ?? error) : error)}`,
    );
    warn(`The job ${shown(id)} of the queue ${this.#queue} has failed for good: ${reason}`, 'FLOTILLA_JOB_FAILED');
  }

  #warnOnce(error: unknown): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    warn(
      `A worker of the queue ${this.#queue} goes on after an error: ${shownMessage(jobErrorOf(error))}`,
      'FLOTILLA_WORKER_ERROR',
    );
  }
}

/** A parser's error quotes its input, which may be the job's value. */
function shownMessage({ message, name }: JobError): string {
  return name === 'SyntaxError' ? 'a text could not be parsed' : message;
}

function warn(text: string, code: string): void {
  process.emitWarning(text, { type: 'FlotillaWarning', code });
}
