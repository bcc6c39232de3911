// @ts-check
/** @import { Context, Job, JobEnd, Task, Timing, Verdict } from './terms.ts' */
import { playLanes } from './lanes.mjs';
import { clock, describeFailure, describeSlowest, describeTimes, say, section } from './words.mjs';

const progressEveryMs = 60_000;

/**
 * Runs a job's program until it ends or `stop` aborts, and passes on the lines of its output unless the program prints them itself.
 * @typedef {(job: Job, stop: AbortSignal, onLine: (line: string) => void) => Promise<JobEnd>} Launch
 */

/** Runs jobs, shows their progress, records each verdict at once, and keeps the table of times. */
export class Run {
  /** @type {string | undefined} A file that has changed under the run. What has ended since is not recorded. */
  changedFile;
  #context;
  #options;
  #counts = { all: 0, ended: 0, failed: 0 };
  /** @type {Map<Task, number>} The jobs that run, with the times of their starts. */
  #running = new Map();
  #started = 0;

  /**
   * @param {Context} context
   * @param {object} options
   * @param {Launch} options.launch
   * @param {AbortSignal} options.stop
   * @param {Timing[]} options.timings What came before the jobs. The run adds a line for each job.
   * @param {() => number} options.nowSeconds
   * @param {() => void} [options.onChange] Called when the checkout is found to have changed.
   */
  constructor(context, options) {
    this.#context = context;
    this.#options = options;
  }

  /**
   * Resolves with whether the certain checks have passed. If not, no other check has run.
   * @param {readonly Task[]} tasks
   * @param {number} cores
   */
  async play(tasks, cores) {
    this.#counts.all = tasks.reduce((sum, { job }) => sum + job.checks.length, 0);
    say(`${this.#counts.all} checks to run`);
    this.#context.journal.forgetOldRuns();
    this.#keepTimes();
    const progress = setInterval(() => this.#showRunning(), progressEveryMs).unref();
    return playLanes(tasks, cores, (task, stop) => this.#runJob(task, stop), this.#options.stop).finally(() =>
      clearInterval(progress),
    );
  }

  /**
   * @param {Task} task
   * @param {AbortSignal} stop
   */
  async #runJob(task, stop) {
    const { part, job } = task;
    const { journal } = this.#context;
    const { launch, timings, nowSeconds } = this.#options;
    this.#started += 1;
    // Jobs of one part run side by side, so each line of the part's output names its job.
    const mark = `[${this.#started}]`;
    journal.log(part, `${mark} ${new Date().toISOString()} node ${job.args.join(' ')}`);
    this.#show(`began ${nameOf(task)}`);
    const open = new Set(job.checks);
    const fromSeconds = nowSeconds();
    let sinceSeconds = fromSeconds;
    this.#running.set(task, fromSeconds);
    /** @type {string[]} */
    const notices = [];
    /** @type {Verdict[]} */
    const results = [];
    /** @param {readonly Verdict[]} verdicts */
    const settle = (verdicts) => {
      const fresh = verdicts.filter(({ check }) => open.delete(check));
      // A program that is being stopped may say anything.
      if (fresh.length === 0 || stop.aborted) return;
      const noticed = fresh.map((each) => ({ ...each, skipped: [...(each.skipped ?? []), ...notices.splice(0)] }));
      results.push(...this.#record(task, noticed, nowSeconds() - sinceSeconds));
      sinceSeconds = nowSeconds();
    };
    const end = await launch(job, stop, (line) => {
      journal.log(part, `${mark} ${line}`);
      const [, verdict] = /^verdict (\{"check":.*\})$/.exec(line) ?? [];
      if (verdict !== undefined) settle([JSON.parse(verdict)]);
      else if (line.startsWith('skipped: ')) notices.push(line.slice('skipped: '.length));
    });
    this.#running.delete(task);
    if (stop.aborted) journal.log(part, `${mark} interrupted`);
    else {
      settle(job.judge?.(end) ?? []);
      settle([...open].map((check) => ({ check, failure: end.description })));
      this.#show(`ended ${nameOf(task)}`);
    }
    timings.push({ name: nameOf(task), lane: job.lane, fromSeconds, toSeconds: nowSeconds(), results });
    this.#keepTimes();
    return results.every(({ failure }) => failure === undefined);
  }

  /** A program in a changed checkout says nothing of the tree that the key stands for. */
  #isTrusted() {
    if (this.changedFile !== undefined) return false;
    this.changedFile = this.#context.sources.findChange();
    if (this.changedFile !== undefined) this.#options.onChange?.();
    return this.changedFile === undefined;
  }

  /**
   * @param {Task} task
   * @param {readonly Verdict[]} verdicts
   * @param {number} seconds The time that the checks took together.
   */
  #record({ part, job }, verdicts, seconds) {
    const isTrusted = this.#isTrusted();
    // `onChange` may have stopped the run.
    if (this.#options.stop.aborted) return [];
    const results = verdicts.map((verdict) => ({
      ...verdict,
      key: this.#context.key,
      seed: job.seed,
      seconds: Number((verdict.seconds ?? seconds / verdicts.length).toFixed(2)),
      repeat: verdict.failure === undefined ? undefined : job.repeat(verdict.check),
    }));
    if (isTrusted) for (const result of results) this.#context.journal.addResult(part, result);
    const failures = results.filter(({ failure }) => failure !== undefined);
    this.#counts.ended += results.length;
    this.#counts.failed += failures.length;
    for (const failure of failures) if (failure.failed !== 0) say(describeFailure(part, failure));
    return results;
  }

  /** The file is written after each job, so a run that is killed leaves one too. */
  #keepTimes() {
    const { timings } = this.#options;
    this.#context.journal.keepTimes([...describeTimes(timings), ...section('each check', describeSlowest(timings))]);
  }

  #showRunning() {
    const jobs = [...this.#running].map(
      ([task, since]) => `${nameOf(task)} (${clock(this.#options.nowSeconds() - since)})`,
    );
    this.#show(`running ${jobs.join(', ')}`);
  }

  /** @param {string} news */
  #show(news) {
    const { all, ended, failed } = this.#counts;
    say(`${clock(this.#options.nowSeconds())}  ${ended} of ${all}, ${failed} failed; ${news}`);
  }
}

/** @param {Task} task */
function nameOf({ part, job: { checks } }) {
  return `${part}:${checks[0]}${checks.length > 1 ? ` and ${checks.length - 1} more` : ''}`;
}
