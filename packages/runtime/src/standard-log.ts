// A write to the standard output blocks when a pipe or a socket is full, a terminal is paused, or a file's disk hangs.
//
// Pipes, sockets and terminals are written at once, without blocking, so that a crash loses no line. A file has no such mode, and is
// written by the thread pool, as is everything on Windows, and all but Linux's pipes in worker threads. Rejected: the thread pool for all of them, because Node
// cannot exit while a write of the pool blocks; and a thread for the log, which an idle node would have to keep.
import { constants, fstatSync, openSync, write, writeSync } from 'node:fs';
import { backoffMs } from './backoff.ts';
import { processClock } from './clock.ts';
import { hasCode } from './error-code.ts';
import { LogBacklog } from './log-backlog.ts';
import { realNextTick, realTimers } from './real-timers.ts';

/** About 25,000 lines. */
const maxBacklogLength = 4 * 1024 * 1024;
/** Up to this size a pipe keeps a write apart from those of other processes. */
const atomicWriteLength = 512;
const poolWriteLength = 256 * 1024;
const retryPauses = { backoffInitialMs: 5, backoffMaxMs: 1_000 };
/** How long an exit waits for the reader: once for all lines, and once more for the last ones. */
const exitWaitMs = 500;
const lastLinesLength = 16 * 1024;
const exitPauseMs = 10;
/** A write of the thread pool that takes longer is taken to hang. */
const hangMs = 2_000;

/** What a log needs of `process.stdout`. Node has the handle for a pipe, a socket or a terminal. */
interface StandardStream {
  readonly isTTY?: boolean;
  readonly _handle?: { setBlocking?(blocks: boolean): unknown } | null;
}

/** The standard output or error as a destination of log lines that never blocks its thread. Lines that cannot be written are dropped and counted. */
export class StandardLog {
  static readonly #logs = new Map<number, StandardLog>();
  readonly #descriptor: number;
  readonly #backlog = new LogBacklog(maxBacklogLength);
  /** Where the descriptor has a mode that does not block. */
  readonly #writeAtOnce: ((bytes: Buffer) => number) | undefined;
  #poolWrite: { readonly sinceMs: number; readonly done: Promise<void> } | undefined;
  /** The size of the file at the start, and all that this log has written since. */
  #leastFileSize: number;
  #isMoveDue = false;
  #refusals = 0;
  #exitsAtMs: number | undefined;

  private constructor(descriptor: 1 | 2) {
    this.#descriptor = descriptor;
    this.#writeAtOnce = writerWithoutBlocking(descriptor, descriptor === 1 ? process.stdout : process.stderr);
    this.#leastFileSize = fileSizeOf(descriptor);
    process.once('exit', () => this.#finish());
  }

  /** The one log of this thread for the standard output (1) or error (2). */
  static of(descriptor: 1 | 2): StandardLog {
    return StandardLog.#logs.getOrInsertComputed(descriptor, () => new StandardLog(descriptor));
  }

  get droppedLines(): number {
    return this.#backlog.dropped;
  }

  /** Whether a write of the thread pool does not return. Node then waits for that write when it exits. */
  get hangs(): boolean {
    return this.#poolWrite !== undefined && processClock.monotonicMs() - this.#poolWrite.sinceMs >= hangMs;
  }

  /** Sets how the line is made that tells of dropped lines. */
  tellDropsBy(noticeOf: (count: number) => string): void {
    this.#backlog.noticeOf = noticeOf;
  }

  write(line: string): void {
    this.#backlog.add(line);
    if (this.#exitsAtMs !== undefined) this.#finish();
    else if (this.#writeAtOnce !== undefined) this.#move();
    // The lines of one turn share a write, and keep their order if the process exits in that turn.
    else this.#moveLater(realNextTick);
  }

  /** Resolves when the thread pool has written all lines, or hangs. An exit that does not wait for this may itself hang on a file. */
  async settle(): Promise<void> {
    const endMs = processClock.monotonicMs() + hangMs;
    this.#move();
    while (this.#poolWrite !== undefined && !this.hangs) {
      if (processClock.monotonicMs() > endMs) this.#backlog.cutTo(lastLinesLength);
      if (processClock.monotonicMs() > endMs + hangMs) return;
      const { done } = this.#poolWrite;
      await new Promise<void>((resolve) => {
        const timer = realTimers.setTimeout(resolve, 100);
        void done.then(() => realTimers.clearTimeout(timer)).then(resolve);
      });
    }
  }

  #moveLater(schedule: (callback: () => void) => void): void {
    if (this.#isMoveDue) return;
    this.#isMoveDue = true;
    schedule(() => {
      this.#isMoveDue = false;
      this.#move();
    });
  }

  #move(): void {
    if (this.#writeAtOnce === undefined) this.#moveByPool();
    else if (!this.#drain(this.#writeAtOnce)) this.#retry();
  }

  #retry(): void {
    this.#moveLater((callback) => {
      this.#refusals += 1;
      realTimers.setTimeout(callback, backoffMs(this.#refusals, retryPauses)).unref();
    });
  }

  #moveByPool(): void {
    if (this.#poolWrite !== undefined || this.#backlog.isEmpty) return;
    const done = new Promise<void>((resolve) => {
      write(this.#descriptor, this.#backlog.next(poolWriteLength), (error, count) => {
        this.#poolWrite = undefined;
        if (this.#note(error ?? count)) this.#moveByPool();
        else this.#retry();
        resolve();
      });
    });
    this.#poolWrite = { sinceMs: processClock.monotonicMs(), done };
  }

  /** Writes until the reader takes no more. Returns whether all is written. */
  #drain(writeBytes: (bytes: Buffer) => number): boolean {
    while (!this.#backlog.isEmpty) {
      const bytes = this.#backlog.next(atomicWriteLength);
      try {
        if (!this.#note(writeBytes(bytes))) return false;
      } catch (error) {
        if (!this.#note(error as Error)) return false;
      }
    }
    return true;
  }

  /** Notes the outcome of a write. Returns false if the reader has no room. */
  #note(outcome: number | Error): boolean {
    if (outcome === 0 || hasCode(outcome, 'EAGAIN', 'EBUSY')) return false;
    if (typeof outcome === 'number') {
      this.#backlog.wrote(outcome);
      this.#leastFileSize += outcome;
    } else this.#backlog.failed();
    this.#refusals = 0;
    return true;
  }

  /** Writes what is left while the thread exits, when no callback runs any more. */
  #finish(): void {
    this.#exitsAtMs ??= processClock.monotonicMs();
    if (this.hangs) return;
    if (this.#poolWrite !== undefined) {
      // The pool finishes its write before the process ends, and the later lines have to come after that write.
      this.#poolWrite = undefined;
      this.#note(this.#backlog.next(0).length);
      if (!this.#backlog.isEmpty) this.#awaitPool(this.#exitsAtMs + hangMs);
    }
    while (!this.#drain(this.#writeAtOnce ?? ((bytes) => writeSync(this.#descriptor, bytes)))) {
      const waitedMs = processClock.monotonicMs() - this.#exitsAtMs;
      if (waitedMs >= 2 * exitWaitMs) return;
      if (waitedMs >= exitWaitMs) this.#backlog.cutTo(lastLinesLength);
      pause(exitPauseMs);
    }
  }

  /** Without a callback, only the size of a file shows that the pool has written. Any other output gets one pause. */
  #awaitPool(endMs: number): void {
    do pause(exitPauseMs);
    while (fileSizeOf(this.#descriptor) < this.#leastFileSize && processClock.monotonicMs() < endMs);
  }
}

/** `NaN` for an output that is no regular file. */
function fileSizeOf(descriptor: number): number {
  const stats = fstatSync(descriptor);
  return stats.isFile() ? stats.size : Number.NaN;
}

/**
 * The mode belongs to the open file, which other processes may share. Node takes a pipe or a socket out of blocking mode by itself, but
 * a process that shares it puts the mode back when it exits or starts a child. So the mode is set before each write. A terminal gets its
 * blocking mode back at once, since a shell may read from the same open file.
 */
function writerWithoutBlocking(descriptor: number, stream: StandardStream): ((bytes: Buffer) => number) | undefined {
  if (process.platform === 'win32') return undefined;
  if (stream._handle?.setBlocking === undefined) return writerToOwnPipe(descriptor);
  return (bytes) => {
    stream._handle?.setBlocking?.(false);
    try {
      return writeSync(descriptor, bytes);
    } finally {
      if (stream.isTTY === true) stream._handle?.setBlocking?.(true);
    }
  };
}

/**
 * A worker thread cannot set the mode, but Linux lets it open a pipe once more with a mode of its own. A write of the thread pool may fill a
 * pipe halfway through, and a thread that exits would not learn how many lines are missing.
 */
function writerToOwnPipe(descriptor: number): ((bytes: Buffer) => number) | undefined {
  try {
    if (process.platform !== 'linux' || !fstatSync(descriptor).isFIFO()) return undefined;
    const own = openSync(`/proc/self/fd/${descriptor}`, constants.O_WRONLY | constants.O_NONBLOCK);
    return (bytes) => writeSync(own, bytes);
  } catch {
    // The pipe belongs to another user, or has no reader.
    return undefined;
  }
}

function pause(delayMs: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, delayMs);
}
