// A process can go on writing to a file that was deleted, and every sync succeeds. The data end with the process. So an engine remembers
// which file each important name stood for, and its owner asks now and then whether that still holds.
//
// The looks are synchronous: the kernel has the names of open files in memory, and a call of libuv's pool would wake an idle process again.
import { type BigIntStats, statSync } from 'node:fs';
import { hasCode } from '@flotilla/runtime';
import { EngineError } from './engine-error.ts';

/** A file that this process has open, so that the system cannot give the file's number to another. */
export class HeldFile {
  readonly #path: string;
  readonly #known: Pick<BigIntStats, 'dev' | 'ino'>;

  constructor(path: string) {
    const { dev, ino } = statSync(path, { bigint: true });
    this.#path = path;
    this.#known = { dev, ino };
  }

  /** The error to stop with, if the path no longer leads to the file. */
  findLoss(): EngineError | undefined {
    return findLossAt(this.#path, this.#known);
  }
}

/** The error to stop with, if a path leads to no file, or to another one than `known`. A look that fails for another reason proves nothing. */
export function findLossAt(path: string, known?: Pick<BigIntStats, 'dev' | 'ino'>): EngineError | undefined {
  try {
    const { dev, ino } = statSync(path, { bigint: true });
    return known === undefined || (dev === known.dev && ino === known.ino) ? undefined : lossOf(path, 'replaced');
  } catch (error) {
    return hasCode(error, 'ENOENT', 'ENOTDIR', 'ESTALE') ? lossOf(path, 'deleted or moved') : undefined;
  }
}

/** The error to stop with, for a file that has met this fate. */
export function lossOf(path: string, fate: string): EngineError {
  return new EngineError('filesLost', `a file of the database, or its directory, was ${fate} while in use`, path);
}
