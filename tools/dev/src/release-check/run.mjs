// @ts-check
/** @import { Journal } from './journal.mjs' */
/** @import { Job, Lane, Verdict } from './part.ts' */
import { isStillAt } from './checkout.mjs';
import { runProgram } from './program.mjs';
import { clock, describeFailure, say } from './report.mjs';

const progressEveryMs = 60_000;

/** @typedef {{ readonly part: string, readonly job: Job }} Task */

/** Runs jobs, shows their progress, and records each verdict at once. */
export class Run {
  /** Whether the checkout has changed under the run. What has ended since is not recorded. */
  isSpoilt = false;
  #root;
  #journal;
  #stop;
  #startedAt = performance.now();
  #counts = { all: 0, ended: 0, failed: 0 };
  /** @type {Map<Task, number>} The jobs that run, with the times of their starts. */
  #running = new Map();
  #started = 0;

  /**
   * @param {string} root
   * @param {Journal} journal
   * @param {AbortController} stop
   */
  constructor(root, journal, stop) {
    this.#root = root;
    this.#journal = journal;
    this.#stop = stop;
  }

  /**
   * Tests of real processes often wait, so there is one more of them than cores. The simulations take the time that is left.
   * @param {readonly Task[]} tasks
   * @param {number} cores
   */
  async play(tasks, cores) {
    this.#counts.all = tasks.reduce((sum, { job }) => sum + job.checks.length, 0);
    say(`${this.#counts.all} checks to run`);
    /** @type {(lane: Lane, width: number) => Promise<unknown>} */
    const inLane = (lane, width) => {
      const waiting = tasks.filter(({ job }) => job.lane === lane);
      const work = async () => {
        for (let next = waiting.shift(); next !== undefined && !this.#stop.signal.aborted; next = waiting.shift())
          await this.#runJob(next);
      };
      return Promise.all(Array.from({ length: width }, work));
    };
    const progress = setInterval(() => this.#showRunning(), progressEveryMs).unref();
    await inLane('alone', 1);
    await Promise.all([inLane('quiet', 1).then(() => inLane('shared', cores + 1)), inLane('background', cores)]);
    clearInterval(progress);
  }

  /** @param {Task} task */
  async #runJob(task) {
    const { part, job } = task;
    this.#started += 1;
    // Jobs of one part run side by side, so each line of the part's output names its job.
    const mark = `[${process.pid}.${this.#started}]`;
    this.#journal.log(part, `${mark} ${new Date().toISOString()} node ${job.args.join(' ')}`);
    const open = new Set(job.checks);
    let since = performance.now();
    this.#running.set(task, since);
    /** @type {string[]} */
    const notices = [];
    /** @param {readonly Verdict[]} verdicts */
    const settle = (verdicts) => {
      const fresh = verdicts.filter(({ check }) => open.delete(check));
      if (fresh.length === 0) return;
      const noticed = fresh.map((each) => ({ ...each, skipped: [...(each.skipped ?? []), ...notices.splice(0)] }));
      this.#record(task, noticed, (performance.now() - since) / 1_000);
      since = performance.now();
    };
    /** @param {string} line */
    const onLine = (line) => {
      this.#journal.log(part, `${mark} ${line}`);
      const [, word, json = ''] = /^(verdict|progress) (\{"check":.*\})$/.exec(line) ?? [];
      if (word === 'verdict') settle([JSON.parse(json)]);
      else if (word === 'progress' && this.#isTrusted())
        this.#journal.add([{ type: 'progress', part, ...JSON.parse(json) }]);
      else if (line.startsWith('skipped: ')) notices.push(line.slice('skipped: '.length));
    };
    const nice = job.lane === 'background' ? 19 : 0;
    const end = await runProgram(job.args, { root: this.#root, nice, stop: this.#stop.signal, onLine });
    this.#running.delete(task);
    if (this.#stop.signal.aborted) return this.#journal.log(part, `${mark} interrupted`);
    settle(job.judge?.(end) ?? []);
    settle([...open].map((check) => ({ check, failure: end.description })));
    this.#show(`ended ${nameOf(task)}`);
  }

  /** A program that is being stopped may say anything, and one in a changed checkout says nothing of the commit. */
  #isTrusted() {
    if (this.#stop.signal.aborted) return false;
    try {
      if (isStillAt(this.#root, this.#journal.commit)) return true;
      this.isSpoilt = true;
    } catch (error) {
      // Ctrl-C reaches git too.
      say(/** @type {Error} */ (error).message);
    }
    this.#stop.abort();
    return false;
  }

  /**
   * @param {Task} task
   * @param {readonly Verdict[]} verdicts
   * @param {number} seconds The time that the checks took together.
   */
  #record({ part, job }, verdicts, seconds) {
    if (!this.#isTrusted()) return;
    const results = verdicts.map((verdict) => ({
      ...verdict,
      commit: this.#journal.commit,
      seconds: Number((seconds / verdicts.length).toFixed(2)),
      repeat: verdict.failure === undefined ? undefined : job.repeat(verdict.check),
    }));
    this.#journal.add(results.map((result) => ({ type: 'result', part, ...result })));
    const failures = results.filter(({ failure }) => failure !== undefined);
    this.#counts.ended += results.length;
    this.#counts.failed += failures.length;
    for (const failure of failures) say(describeFailure(part, failure));
  }

  #showRunning() {
    const jobs = [...this.#running].map(
      ([task, since]) => `${nameOf(task)} (${clock((performance.now() - since) / 1_000)})`,
    );
    this.#show(`running ${jobs.join(', ')}`);
  }

  /** @param {string} news */
  #show(news) {
    const { all, ended, failed } = this.#counts;
    say(`${clock((performance.now() - this.#startedAt) / 1_000)}  ${ended} of ${all}, ${failed} failed; ${news}`);
  }
}

/** @param {Task} task */
function nameOf({ part, job: { checks } }) {
  return `${part}:${checks[0]}${checks.length > 1 ? ` and ${checks.length - 1} more` : ''}`;
}
