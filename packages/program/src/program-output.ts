import { type Logger, StandardLog } from '@flotilla/runtime';
import { createProgramLogger, isPrettyLog, type LogOptions, showsColour } from './program-logger.ts';

/**
 * All that a running server writes: its log, and text for the person who has started it. Nothing of it blocks. For main modules only, as it
 * installs handlers for the whole process.
 */
export class ProgramOutput {
  readonly logger: Logger;
  readonly isTerminal: boolean;
  readonly isPretty: boolean;
  readonly showsColour: boolean;
  readonly #owner: NodeJS.Process;
  readonly #out = StandardLog.of(1);
  readonly #errors = StandardLog.of(2);

  constructor(owner: NodeJS.Process, options: LogOptions, stream: 'stdout' | 'stderr' = 'stdout') {
    this.#owner = owner;
    this.isTerminal = owner[stream].isTTY === true;
    this.isPretty = isPrettyLog(options, this.isTerminal);
    this.showsColour = showsColour(this.isTerminal, owner.env);
    const destination = stream === 'stdout' ? this.#out : this.#errors;
    this.logger = createProgramLogger(options, { ...this, destination });
    this.#logWarnings();
    owner.once('exit', () => {
      // Node would wait for the write for ever. Only a signal ends the process without waiting.
      if (this.#out.hangs || this.#errors.hangs) owner.kill(owner.pid, 'SIGKILL');
    });
  }

  /** Writes to the standard output. */
  print(text: string): void {
    this.#out.write(text);
  }

  /** Writes to the standard error. */
  complain(text: string): void {
    this.#errors.write(text);
  }

  /** Resolves when a log file has all lines, or does not take them. */
  async settle(): Promise<void> {
    await Promise.all([this.#out.settle(), this.#errors.settle()]);
  }

  /** Ends the process once a log file has the last lines. */
  async exit(code: number): Promise<never> {
    await this.settle();
    return this.#owner.exit(code);
  }

  /** Node's own listener writes warnings to the standard error, which may block. With `--no-warnings` there is no such listener. */
  #logWarnings(): void {
    const own = this.#owner.listeners('warning').find(({ name }) => name === 'onWarning');
    if (own === undefined) return;
    this.#owner.removeListener('warning', own);
    this.#owner.addListener('warning', ({ code, message, name }: NodeJS.ErrnoException) => {
      this.logger.warn(message, { warning: name, code });
    });
  }
}
