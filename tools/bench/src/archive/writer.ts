import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { fileURLToPath } from 'node:url';

/** The database of a writer. */
export interface WriterPlan {
  readonly directory: string;
  readonly archive?: string | undefined;
  /** A project that has better-sqlite3, for a writer to SQLite. */
  readonly sqliteProject?: string | undefined;
}

/** `cpu` is answered with the microseconds that the process has used, and each other with a number of entries. */
export type WriterOrder =
  | { readonly type: 'count' }
  | { readonly type: 'cpu' }
  | { readonly type: 'fill'; readonly mib: number }
  | {
      readonly type: 'write';
      readonly ms: number;
      readonly callers?: number;
      readonly pauseMs?: number;
      /** Also answers after each write, with the number of all writes. */
      readonly isEachTold?: boolean;
    };

const program = fileURLToPath(new URL('./writer-main.js', import.meta.url));

/** A process that has a database open, and writes to it when it is told to. */
export class Writer {
  readonly #child: ChildProcessByStdio<Writable, Readable, null>;
  readonly #lines: AsyncIterator<string>;
  readonly #ended: Promise<unknown>;

  private constructor(plan: WriterPlan) {
    this.#child = spawn(process.execPath, [program, JSON.stringify(plan)], { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#lines = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
    this.#ended = once(this.#child, 'close');
  }

  static async start(plan: WriterPlan): Promise<Writer> {
    const writer = new Writer(plan);
    if ((await writer.next()) === undefined) throw new Error('the writer has not started');
    return writer;
  }

  async ask(order: WriterOrder): Promise<number> {
    this.#child.stdin.write(`${JSON.stringify(order)}\n`);
    const answer = await this.next();
    if (answer === undefined) throw new Error('the writer has ended');
    return answer;
  }

  /** The next answer; `undefined` once the process has ended. */
  async next(): Promise<number | undefined> {
    const { done, value } = await this.#lines.next();
    return done ? undefined : Number(value);
  }

  async end(how: 'close' | 'kill'): Promise<void> {
    if (how === 'kill') this.#child.kill('SIGKILL');
    else this.#child.stdin.end();
    await this.#ended;
  }
}
