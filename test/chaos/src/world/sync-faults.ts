import { closeSync, openSync, readSync, writeFileSync, writeSync } from 'node:fs';
import { endianness } from 'node:os';
import { compileNative } from './native-code.ts';

const wordBytes = 4;
const word = { fails: 0, delayMs: 1, failed: 2, called: 3 } as const;

/** Controls the delays and failures of one process's syncs. Its library is `native/sync-faults.c`, and `native/sync-delay.h` describes the words. */
export class SyncFaults {
  /** The environment variables that the process needs. */
  readonly environment: Readonly<Record<string, string>>;
  readonly #path: string;

  constructor(library: string, path: string) {
    this.#path = path;
    this.environment = { LD_PRELOAD: library, SYNC_FAULTS: path };
    writeFileSync(path, Buffer.alloc(wordBytes * 4));
  }

  /** Syncs that failed on purpose, since the process was first started. */
  get failed(): number {
    return this.#read(word.failed);
  }

  /** Syncs that were asked for, since the process was first started. */
  get called(): number {
    return this.#read(word.called);
  }

  /** Lets every sync fail from now on, or no longer. */
  setFailing(isFailing: boolean): void {
    this.#write(word.fails, isFailing ? 1 : 0);
  }

  /** Makes every sync take longer from now on: 0 for no longer, and infinite for a disk that hangs until the next call. */
  setDelay(delayMs: number): void {
    this.#write(word.delayMs, Number.isFinite(delayMs) ? delayMs : -1);
  }

  #read(position: number): number {
    const buffer = Buffer.alloc(wordBytes);
    const file = openSync(this.#path, 'r');
    try {
      readSync(file, buffer, 0, wordBytes, position * wordBytes);
    } finally {
      closeSync(file);
    }
    return endianness() === 'LE' ? buffer.readInt32LE() : buffer.readInt32BE();
  }

  /** In place: the file is mapped into a process. */
  #write(position: number, value: number): void {
    const buffer = Buffer.alloc(wordBytes);
    if (endianness() === 'LE') buffer.writeInt32LE(value);
    else buffer.writeInt32BE(value);
    const file = openSync(this.#path, 'r+');
    try {
      writeSync(file, buffer, 0, wordBytes, position * wordBytes);
    } finally {
      closeSync(file);
    }
  }
}

/** Compiles the library into a directory, or says why that cannot be. */
export function compileSyncFaults(directory: string): { readonly library: string } | { readonly problem: string } {
  if (process.platform !== 'linux') return { problem: 'this is not Linux' };
  try {
    return { library: compileNative('sync-faults', 'library', directory) };
  } catch (error) {
    const { message } = error as Error;
    return { problem: message.endsWith('ENOENT') ? 'there is no gcc' : message };
  }
}
