import { createInterface } from 'node:readline/promises';
import { Writable } from 'node:stream';
import { styleText } from 'node:util';
import { ownSequences, TerminalFilter } from './terminal-filter.ts';

/** Styles used in output; each is a format of `util.styleText`. */
export type TextStyle = Parameters<typeof styleText>[0];

/** Where a command reads from and writes to: the process's streams, or a test's. */
export interface Terminal {
  readonly input: AsyncIterable<Uint8Array>;
  /** Whether standard input is a terminal. */
  readonly isInputTty: boolean;
  /** Whether standard output and standard error are terminals rather than pipes or files. */
  readonly isOutputTty: boolean;
  readonly isErrorTty: boolean;
  /** Width of the terminal in characters. */
  readonly columns: number;
  /** Its height in lines. */
  readonly rows: number;
  /** Calls `listener` whenever the terminal gets another size, until the returned function is called. */
  onResize(listener: () => void): () => void;
  /** Writes results. Resolves when there is room for more. @throws {OutputClosedError} when the reader has gone. */
  write(chunk: string | Uint8Array): Promise<void>;
  /** Resolves once all that was written has been taken. @throws {OutputClosedError} as `write` does. */
  flush(): Promise<void>;
  /** Writes messages, progress and errors: everything that is not a result. */
  writeError(text: string): void;
  /** `text` in a style, where the stream shows colours and the user has not refused them. Measure, cut and pad text before this. */
  style(stream: 'output' | 'error', style: TextStyle, text: string): string;
  /** Prompts for a secret without echoing it. Resolves with `undefined` if there is no terminal. @throws {PromptAbandonedError} */
  askSecret(question: string): Promise<string | undefined>;
  /** The escape sequence that erases the line or the screen. */
  erase(what: 'line' | 'screen'): string;
}

/** To the first column, and the line is empty; or the screen is, and the cursor at its top. */
const eraseSequences = { line: '\u001b[1G\u001b[2K', screen: '\u001b[2J\u001b[1;1H' } as const;

/** Standard output takes no more, for instance because its disk is full. */
export class OutputFailedError extends Error {
  readonly code = 'outputFailed';

  constructor(cause: Error) {
    super(`cannot write the output: ${cause.message}`, { cause });
    this.name = 'OutputFailedError';
  }
}

/** The reader of standard output has closed it, as `head` does. The command stops without failing. */
export class OutputClosedError extends Error {
  readonly code = 'outputClosed';

  constructor(cause: unknown) {
    super('standard output was closed', { cause });
    this.name = 'OutputClosedError';
  }
}

/** The user has pressed Ctrl-C or Ctrl-D instead of answering a prompt. The command ends as an interrupted one does. */
export class PromptAbandonedError extends Error {
  readonly code = 'promptAbandoned';

  constructor() {
    super('the prompt was not answered');
    this.name = 'PromptAbandonedError';
  }
}

/** The terminal of this process. */
export interface ProcessTerminal extends Terminal {
  /** Reads no more. Standard input that is open would hold the process; it is opened only on first use. */
  closeInput(): void;
}

/**
 * The process's streams as a terminal. Output to a terminal goes through one filter; pipes and files get every byte. Call once: it
 * listens for errors on standard output.
 */
export function processTerminal(process: NodeJS.Process): ProcessTerminal {
  const { stdout, stderr, env } = process;
  let input: NodeJS.Process['stdin'] | undefined;
  const openInput = (): NodeJS.Process['stdin'] => {
    input ??= process.stdin;
    return input;
  };
  let failure: Error | undefined;
  const wakers = new Set<() => void>();
  const wakeAll = (): void => {
    for (const wake of wakers) wake();
    wakers.clear();
  };
  stdout.on('error', (error: NodeJS.ErrnoException) => {
    failure = error.code === 'EPIPE' ? new OutputClosedError(error) : new OutputFailedError(error);
    wakeAll();
  });
  stdout.on('drain', wakeAll);
  // Messages that nobody reads any more are lost with their reader.
  stderr.on('error', () => {});
  const colours = {
    output: showsColour(stdout.isTTY === true, env),
    error: showsColour(stderr.isTTY === true, env),
  };
  const isOutputTty = stdout.isTTY === true;
  const isErrorTty = stderr.isTTY === true;
  const outputFilter = new TerminalFilter();
  const errorFilter = new TerminalFilter();
  return {
    get input() {
      return openInput();
    },
    closeInput: () => void input?.destroy(),
    isOutputTty,
    get isInputTty() {
      return openInput().isTTY === true;
    },
    isErrorTty,
    get columns() {
      // A pseudo-terminal whose size was never set reports 0.
      return (isOutputTty ? stdout.columns : stderr.columns) || 80;
    },
    get rows() {
      return stdout.rows || 24;
    },
    onResize(listener) {
      stdout.on('resize', listener);
      return () => void stdout.off('resize', listener);
    },
    async write(chunk) {
      if (failure !== undefined) throw failure;
      if (stdout.write(isOutputTty ? outputFilter.clean(chunk) : chunk)) return;
      await new Promise<void>((resolve) => wakers.add(resolve));
      if (failure !== undefined) throw failure;
    },
    async flush() {
      if (failure === undefined) await new Promise<void>((resolve) => stdout.write('', () => resolve()));
      if (failure !== undefined) throw failure;
    },
    writeError: (text) => {
      stderr.write(isErrorTty ? errorFilter.clean(text) : text);
    },
    style: (stream, style, text) => {
      if (!colours[stream]) return text;
      const isTty = stream === 'output' ? isOutputTty : isErrorTty;
      if (!isTty) return styleText(style, text, { validateStream: false });
      // The text itself is not marked: it may be a stored one.
      const [before = '', after = ''] = ownSequences(styleText(style, ' ', { validateStream: false })).split(' ');
      return `${before}${text}${after}`;
    },
    askSecret: async (question) => {
      const stdin = openInput();
      if (stdin.isTTY !== true || !isErrorTty) return undefined;
      const silent = new Writable({ write: (_chunk, _encoding, done) => done() });
      // This turns the echo off, so it comes before the question.
      const reader = createInterface({ input: stdin, output: silent, terminal: true });
      stderr.write(question);
      try {
        return await new Promise<string>((resolve, reject) => {
          // Without the echo, Ctrl-C and Ctrl-D arrive as keys, at which the reader closes.
          reader.once('line', resolve).once('close', () => reject(new PromptAbandonedError()));
        });
      } finally {
        reader.close();
        stderr.write('\n');
      }
    },
    erase: (what) => ownSequences(eraseSequences[what]),
  };
}

/** NO_COLOR, then FORCE_COLOR, then whether a capable terminal is there. Source: no-color.org. */
export function showsColour(isTty: boolean, env: Readonly<Record<string, string | undefined>>): boolean {
  if ((env['NO_COLOR'] ?? '') !== '') return false;
  if ((env['FORCE_COLOR'] ?? '') !== '') return env['FORCE_COLOR'] !== '0';
  return isTty && env['TERM'] !== 'dumb';
}
