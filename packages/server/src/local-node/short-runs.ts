// Periodic duties wait for their turn, and end with their process. A program that always ends soon would never see one done. So a short
// run catches up before it closes. Where runs end without that, as by a kill, the following ones catch up after they open.
import {
  type CloseOptions,
  Closing,
  Deadline,
  keepProcessAlive,
  type Runtime,
  type TimerHandle,
  untilAborted,
} from '@flotilla/runtime';
import type { UpkeepFile } from './upkeep-file.ts';

/** Does what is due, which mostly is nothing. Nobody waits for it once the signal has aborted, and a later run goes on with the work. */
type Duty = (signal: AbortSignal) => Promise<unknown>;

/** In a run of this length the duties have had their turns. */
const longRunMs = 30_000;
/** The longest wait for one duty. */
const dutyMs = 750;
/** A close with less time than this leaves the duties to later openings. */
const leastCloseMs = 5_000;
/** A single crash delays no opening. */
const toleratedCutRuns = 2;

/** Decides when a directory's periodic duties are done out of turn. */
export class ShortRuns {
  readonly notes: UpkeepFile;
  readonly #runtime: Runtime;
  readonly #isBehind: boolean;
  readonly #timer: TimerHandle;

  constructor(notes: UpkeepFile, runtime: Runtime) {
    this.notes = notes;
    this.#runtime = runtime;
    const cutRuns = notes.get('cutRuns') ?? 0;
    this.#isBehind = cutRuns >= toleratedCutRuns;
    notes.set('cutRuns', Math.min(cutRuns + 1, toleratedCutRuns));
    this.#timer = runtime.timers.after(longRunMs, () => notes.set('cutRuns', undefined));
  }

  /** Never rejects. */
  async afterOpen(duties: readonly Duty[], signal?: AbortSignal): Promise<void> {
    if (this.#isBehind) await this.#catchUp(duties, signal);
  }

  /** Never rejects. */
  async beforeClose(duties: readonly Duty[], options?: CloseOptions): Promise<void> {
    const { signal, timeoutMs } = Closing.of(this.#runtime, options);
    if (this.notes.get('cutRuns') === undefined || timeoutMs < leastCloseMs) return;
    await this.#catchUp(duties, signal);
    if (signal?.aborted !== true) this.notes.set('cutRuns', undefined);
  }

  close(): Promise<void> {
    this.#timer.cancel();
    return this.notes.close();
  }

  async #catchUp(duties: readonly Duty[], signal: AbortSignal | undefined): Promise<void> {
    const keepAlive = keepProcessAlive(this.#runtime.timers);
    for (const duty of duties) {
      if (signal?.aborted === true) break;
      using deadline = new Deadline(this.#runtime, { timeoutMs: dutyMs, signal });
      // A duty that fails is still due in the next run.
      await untilAborted(duty(deadline.signal), deadline.signal).catch(() => {});
    }
    keepAlive.cancel();
  }
}
