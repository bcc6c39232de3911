import type { TimerHandle } from '@flotilla/runtime';
import type { CommandContext } from '../command-context.ts';
import type { Terminal } from '../terminal.ts';
import { ProgressRate, type ProgressSample, progressLine } from './progress.ts';

const redrawMs = 200;
const plainMs = 5_000;
const nothingDone = { records: 0, skipped: 0, waiting: 0, bytes: 0, totalBytes: undefined };

/** Shows a command's progress on standard error: a bar that redraws itself on a terminal, now and then a line elsewhere. */
export class ProgressDisplay {
  readonly #terminal: Terminal;
  readonly #sample: () => ProgressSample;
  readonly #rate = new ProgressRate();
  readonly #timer: TimerHandle;
  #drawn = false;

  /** @param stats Returns the stats that the work counts, as they are now. */
  constructor({ runtime, terminal }: CommandContext, stats: () => Partial<ProgressSample>) {
    this.#terminal = terminal;
    this.#sample = () => ({ ...nothingDone, ...stats(), atMs: runtime.clock.monotonicMs() });
    this.#rate.add(this.#sample());
    this.#timer = runtime.timers.every(terminal.isErrorTty ? redrawMs : plainMs, () => this.#draw());
  }

  /** Writes a message above the bar. */
  note(text: string): void {
    this.#erase();
    this.#terminal.writeError(`${text}\n`);
  }

  /** Ends the display and leaves no bar behind. */
  [Symbol.dispose](): void {
    this.#timer.cancel();
    this.#erase();
  }

  #draw(): void {
    const sample = this.#sample();
    this.#rate.add(sample);
    const line = progressLine(sample, this.#rate, this.#terminal.columns - 1);
    if (!this.#terminal.isErrorTty) {
      this.#terminal.writeError(`${line}\n`);
      return;
    }
    this.#terminal.writeError(`${this.#terminal.erase('line')}${this.#terminal.style('error', 'cyan', line)}`);
    this.#drawn = true;
  }

  #erase(): void {
    if (this.#drawn) this.#terminal.writeError(this.#terminal.erase('line'));
    this.#drawn = false;
  }
}
