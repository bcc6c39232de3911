import type { FailedJob, Job } from '@flotilla/transaction';

/** What a job's handler does. */
export interface Task {
  readonly name: string;
  readonly ms: number;
  /** The first attempts that throw. */
  readonly throws: number;
  readonly killsWorker: boolean;
  /** Makes some values too large to travel with their job. */
  readonly padding: string;
}

interface Run {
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
  readonly runs: Map<number, Run>;
}

/** A job that is due this late stays in the queue to the end. */
export const farMs = 3_600_000;

/** What producers were told and what handlers did, by the name of each task, and the checks that need no more than that. */
export class JobLedger {
  readonly complaints: string[] = [];
  readonly counts = { 'added jobs': 0, runs: 0, 'repeated runs': 0, 'aborted runs': 0 };
  readonly #nowMs: () => number;
  readonly #hasTrueClocks: boolean;
  readonly #accounts = new Map<string, Account>();

  /** With wrong clocks on the nodes, delays and leases may end early. */
  constructor(nowMs: () => number, hasTrueClocks: boolean) {
    this.#nowMs = nowMs;
    this.#hasTrueClocks = hasTrueClocks;
  }

  /** Notes a call that adds a task, perhaps once more under the same id. The returned function takes the call's outcome. */
  adding(task: Task, delayMs: number): (outcome: 'added' | 'refused' | 'unknown') => void {
    const account = this.#accounts.get(task.name) ?? {
      ...{ task, dueMs: this.#nowMs() + delayMs, runs: new Map(), removedAtMs: Number.POSITIVE_INFINITY },
      ...{ isAdded: false, openAdds: 0, mayBeRemoved: false, mayBeRetried: false, isDone: false },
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

  retrying(name: string): void {
    this.#accountOf(name).mayBeRetried = true;
  }

  /** Notes that a handler begins. The returned function is called when its time is over, and says whether it has succeeded. */
  running({ attempt, signal, value: { ms, name } }: Job<Task>): (isDone: boolean) => void {
    const account = this.#accountOf(name);
    const nowMs = this.#nowMs();
    const run = { untilMs: nowMs + ms, isOvertaken: false };
    if (account.runs.has(attempt) && !account.mayBeRetried)
      this.complaints.push(`attempt ${attempt} of job ${name} ran twice`);
    if (this.#hasTrueClocks) {
      if (nowMs < account.dueMs - 2) this.complaints.push(`job ${name} ran ${account.dueMs - nowMs} ms early`);
      if (nowMs > account.removedAtMs) this.complaints.push(`job ${name} ran after it was removed`);
      for (const other of account.runs.values()) other.isOvertaken ||= other.untilMs > nowMs;
    }
    this.counts.runs += 1;
    if (account.runs.size > 0) this.counts['repeated runs'] += 1;
    account.runs.set(attempt, run);
    return (isDone) => {
      account.isDone ||= isDone;
      if (signal.aborted) this.counts['aborted runs'] += 1;
      else if (run.isOvertaken) this.complaints.push(`two workers ran job ${name} at once, and the first was not told`);
    };
  }

  /** Called when the queue has no more work. `beganMs` is when the first job was added. */
  judge(failed: readonly FailedJob<Task>[], attempts: number, beganMs: number): void {
    const failures = new Map(failed.map((job) => [job.value.name, job]));
    for (const [name, { dueMs, isAdded, isDone, mayBeRemoved, openAdds, runs }] of this.#accounts) {
      const failure = failures.get(name);
      if (openAdds === 0 && runs.size > 0)
        this.complaints.push(`job ${name} ran although it was refused or rolled back`);
      if (isAdded && !isDone && failure === undefined && !mayBeRemoved && dueMs < beganMs + farMs) {
        this.complaints.push(`job ${name} is lost: it has neither succeeded nor failed`);
      }
      if (failure !== undefined && failure.attempts < attempts) this.complaints.push(`job ${name} has failed early`);
      // Only the loss of a worker earns a job an attempt beyond its number.
      if (Math.max(0, ...runs.keys()) > attempts + 1) this.complaints.push(`job ${name} ran too often`);
    }
  }

  #accountOf(name: string): Account {
    return this.#accounts.get(name) as Account;
  }
}
