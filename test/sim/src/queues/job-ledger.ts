import type { FailedJob, Job, Rate } from '@flotilla/transaction';

/** What a job's handler does. */
export interface Task {
  readonly name: string;
  readonly ms: number;
  /** The first attempts that throw. */
  readonly throws: number;
  readonly quirk?:
    | 'killsWorker'
    | 'blocksWorker'
    | 'closesWorker'
    | 'postpones'
    | 'failsForGood'
    | 'overruns'
    | undefined;
  /** Makes some values too large to travel with their job. */
  readonly padding: string;
}

/** A worker as the ledger asks it. */
export interface Witness {
  /** Whether the worker has died, or has said from this time on that it may have lost a job. */
  isExcusedSince(ms: number): boolean;
}

/** How a handler has ended. */
export type RunEnd = 'done' | 'threw' | 'failedForGood' | 'postponed';

interface Run {
  readonly worker: Witness;
  readonly attempt: number;
  readonly beganMs: number;
  /** Set when the handler has ended with a signal that had not aborted. */
  end?: { readonly kind: RunEnd; readonly atMs: number };
  readonly untilMs: number;
  /** Set when another run has begun while this one was still to go on. */
  isOvertaken: boolean;
}

interface Account {
  readonly task: Task;
  readonly dueMs: number;
  isAdded: boolean;
  /** The calls that may have added the job. */
  openAdds: number;
  mayBeRemoved: boolean;
  removedAtMs: number;
  mayBeRetried: boolean;
  isDone: boolean;
  readonly runs: Run[];
}

/** A job that is due this late stays in the queue to the end. */
export const farMs = 3_600_000;
/** The workers' first pause after an attempt that has failed. */
export const backoffMs = 300;
/** The workers' time limit for an attempt. */
export const timeoutMs = 4_000;
/** For how long a job is postponed. */
export const postponeMs = 1_500;

/** How long after each end of a handler its job must not run again. */
const pausesMs: Record<RunEnd, number> = {
  done: Number.POSITIVE_INFINITY,
  failedForGood: Number.POSITIVE_INFINITY,
  threw: backoffMs,
  postponed: postponeMs,
};
/** With three attempts, a poison job has killed so many workers when it fails, and one more is allowed for. */
const maxKills = 5;
/** The database's time has whole milliseconds. */
const roundingMs = 2;

/** What producers were told and what handlers did, by the name of each task, and the checks that need no more than that. All times are the world's true ones. */
export class JobLedger {
  readonly complaints: string[] = [];
  readonly counts = { 'added jobs': 0, runs: 0, 'repeated runs': 0, 'aborted runs': 0, occurrences: 0 };
  readonly #nowMs: () => number;
  readonly #rate: Rate | undefined;
  readonly #accounts = new Map<string, Account>();
  readonly #runsById = new Map<string, Run[]>();
  readonly #startsMs: number[] = [];
  readonly #idsOfOccurrences = new Map<string, string>();

  constructor(nowMs: () => number, rate: Rate | undefined) {
    this.#nowMs = nowMs;
    this.#rate = rate;
  }

  get nowMs(): number {
    return this.#nowMs();
  }

  isAdded(name: string): boolean {
    return this.#accounts.get(name)?.isAdded === true;
  }

  callsOf(name: string): number {
    return this.#accountOf(name).runs.length;
  }

  /** Notes a call that adds a task, perhaps once more under the same id. The returned function takes the call's outcome. */
  adding(task: Task, delayMs: number): (outcome: 'added' | 'refused' | 'unknown') => void {
    const account = this.#accounts.get(task.name) ?? {
      task,
      dueMs: this.#nowMs() + delayMs,
      runs: [],
      removedAtMs: Number.POSITIVE_INFINITY,
      isAdded: false,
      openAdds: 0,
      mayBeRemoved: false,
      mayBeRetried: false,
      isDone: false,
    };
    this.#accounts.set(task.name, account);
    account.openAdds += 1;
    return (outcome) => {
      if (outcome === 'refused') account.openAdds -= 1;
      if (outcome !== 'added' || account.isAdded) return;
      account.isAdded = true;
      this.counts['added jobs'] += 1;
    };
  }

  /** The returned function takes the call's answer. */
  removing(name: string): (isRemoved: boolean) => void {
    const account = this.#accountOf(name);
    account.mayBeRemoved = true;
    return (isRemoved) => {
      if (isRemoved) account.removedAtMs = this.#nowMs();
      else account.mayBeRemoved = false;
    };
  }

  replacing(name: string): void {
    this.#accountOf(name).mayBeRemoved = true;
  }

  retrying(name: string): void {
    this.#accountOf(name).mayBeRetried = true;
  }

  /** The number of a schedule's occurrences whose jobs have begun. */
  occurrencesOf(schedule: string): number {
    return [...this.#idsOfOccurrences.keys()].filter((occurrence) => occurrence.startsWith(`${schedule} `)).length;
  }

  /** Notes that the job of a schedule's occurrence begins. */
  occurring(schedule: string, time: number, id: string): void {
    this.#noteStart();
    const occurrence = `${schedule} ${time}`;
    if ((this.#idsOfOccurrences.get(occurrence) ?? id) !== id) this.complaints.push('an occurrence has added two jobs');
    this.counts.occurrences = this.#idsOfOccurrences.set(occurrence, id).size;
  }

  /** Notes that a handler begins. The returned function is called when its time is over. */
  running({ attempt, id, signal, value: { ms, name, quirk } }: Job<Task>, worker: Witness): (kind: RunEnd) => void {
    const account = this.#accountOf(name);
    const nowMs = this.#nowMs();
    const run: Run = { worker, attempt, beganMs: nowMs, untilMs: nowMs + ms, isOvertaken: false };
    const others = this.#runsById.get(id) ?? [];
    this.#noteStart();
    if (nowMs < account.dueMs - roundingMs) this.complaints.push(`job ${name} ran ${account.dueMs - nowMs} ms early`);
    if (nowMs > account.removedAtMs) this.complaints.push(`job ${name} ran after it was removed`);
    for (const other of others) other.isOvertaken ||= other.untilMs > nowMs;
    this.#runsById.set(id, [...others, run]);
    if (quirk === 'killsWorker' && account.runs.length >= maxKills) {
      this.complaints.push(`job ${name} kills one worker after the other`);
    }
    this.counts.runs += 1;
    if (account.runs.push(run) > 1) this.counts['repeated runs'] += 1;
    return (kind) => {
      account.isDone ||= kind === 'done';
      if (signal.aborted) this.counts['aborted runs'] += 1;
      else if (run.isOvertaken) this.complaints.push(`two workers ran job ${name} at once, and the first was not told`);
      else if (quirk === 'overruns') this.complaints.push(`job ${name} ran over its time, and was not told`);
      else run.end = { kind, atMs: this.#nowMs() };
    };
  }

  /** Called when the queue has no more work. `beganMs` is when the first job was added. */
  judge(failed: readonly FailedJob<Task>[], attempts: number, beganMs: number): void {
    const failures = new Map(failed.map((job) => [job.value.name, job]));
    for (const [name, account] of this.#accounts) {
      const { dueMs, isAdded, isDone, mayBeRemoved, mayBeRetried, openAdds, runs, task } = account;
      const failure = failures.get(name);
      const complain = (text: string) => this.complaints.push(`job ${name} ${text}`);
      const lastAttempt = Math.max(0, ...runs.map(({ attempt }) => attempt));
      if (openAdds === 0 && runs.length > 0) complain('ran although it was refused or rolled back');
      if (isAdded && !isDone && failure === undefined && !mayBeRemoved && dueMs < beganMs + farMs) {
        complain('is lost: it has neither succeeded nor failed');
      }
      const mayFailEarly = failure?.lastError.code === 'workerLost' || failure?.lastError.name === 'PermanentError';
      if (failure !== undefined && !mayFailEarly && lastAttempt < attempts) complain('has failed early');
      if (failure !== undefined && failure.attempts > runs.length + 1) {
        complain(`has failed with ${failure.attempts} attempts after ${runs.length} calls`);
      }
      // Only the loss of workers earns a job attempts beyond its number. Postponing begins the count of those losses anew.
      if (lastAttempt > attempts + (task.quirk === 'postpones' ? 4 : 2)) complain('ran too often');
      if (!mayBeRetried && runs.some((run, at) => isRepeatedEarly(run, runs[at + 1]))) {
        complain('ran again after its end or before its pause was over, and its worker has not said why');
      }
    }
  }

  #noteStart(): void {
    const nowMs = this.#nowMs();
    const { jobs = Number.POSITIVE_INFINITY, perMs = 0 } = this.#rate ?? {};
    const earlierMs = this.#startsMs[this.#startsMs.length - jobs] ?? Number.NEGATIVE_INFINITY;
    if (nowMs - earlierMs < perMs) this.complaints.push(`more than ${jobs} jobs began within ${perMs} ms`);
    this.#startsMs.push(nowMs);
  }

  #accountOf(name: string): Account {
    return this.#accounts.get(name) as Account;
  }
}

function isRepeatedEarly({ beganMs, end, worker }: Run, next: Run | undefined): boolean {
  if (end === undefined || next === undefined) return false;
  return next.beganMs < end.atMs + pausesMs[end.kind] - roundingMs && !worker.isExcusedSince(beganMs);
}
