import { stripVTControlCharacters } from 'node:util';
import { type IPty, spawn } from '@lydell/node-pty';

/** The width of the terminal. */
export const terminalColumns = 80;

/** The options of a {@link TerminalProcess}. */
export interface TerminalOptions {
  readonly directory: string;
  /** All that the process sees of an environment, beside `TERM`. */
  readonly environment: Readonly<Record<string, string>>;
}

/**
 * Runs the program, prints its exit code, and keeps the terminal open: Node may lose the last output of a pseudo-terminal that was closed.
 * The trap lets the shell outlive a Ctrl-C, which the program still gets.
 */
const shellLine = `trap : INT; "$0" "$@"; printf '<exit code %s>' $?; kill -STOP $$`;
const endMark = /<exit code (\d+)>$/;

/** A program of Node on a pseudo-terminal with colours, which is its standard input, output and error. Needs a POSIX shell. */
export class TerminalProcess {
  /** The exit code; 128 and the signal's number when a signal ended the program, and `undefined` after `kill`. */
  readonly ended: Promise<number | undefined>;
  readonly #terminal: IPty;
  #received = '';
  #hasEnded = false;
  #wake = (): void => {};

  constructor(args: readonly string[], { directory, environment }: TerminalOptions) {
    const size = { cols: terminalColumns, rows: 24 };
    const options = { ...size, name: 'xterm-256color', cwd: directory, env: { ...environment } };
    this.#terminal = spawn('/bin/sh', ['-c', shellLine, process.execPath, ...args], options);
    this.ended = new Promise((resolve) => {
      this.#terminal.onData((text) => {
        this.#received += text;
        if (endMark.test(this.#received)) this.#terminal.kill('SIGKILL');
        this.#wake();
      });
      this.#terminal.onExit(() => {
        this.#hasEnded = true;
        const code = endMark.exec(this.#received)?.[1];
        resolve(code === undefined ? undefined : Number(code));
        this.#wake();
      });
    });
  }

  /** All that the terminal has received, with escape sequences, and with `\n` for each line end. */
  get received(): string {
    return this.#received.replace(endMark, '').replace(/\r+\n/g, '\n');
  }

  /** The same without escape sequences. */
  get text(): string {
    return stripVTControlCharacters(this.received);
  }

  /** Resolves once the text matches; rejects with the text when the process ends before. */
  async shown(pattern: RegExp): Promise<void> {
    while (!pattern.test(this.text)) {
      if (this.#hasEnded) throw new Error(`the process ended before it showed ${pattern}:\n${this.text}`);
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  /** Presses keys: `\r` is Enter, `\x03` is Ctrl-C and `\x04` is Ctrl-D. */
  type(keys: string): void {
    this.#terminal.write(keys);
  }

  /** Ends the shell and the program, which share a process group. */
  async kill(): Promise<void> {
    if (!this.#hasEnded && !endMark.test(this.#received)) process.kill(-this.#terminal.pid, 'SIGKILL');
    await this.ended;
  }
}
