import { open, rm } from 'node:fs/promises';
import { renameDurably } from '@flotilla/runtime';
import { CommandError } from './command-context.ts';
import { exitCode } from './exit-code.ts';
import { describeFailure } from './failure.ts';

/** Adds to a file. @throws {CommandError} when the file takes no more. */
export type FileWrite = (chunk: string | Uint8Array) => Promise<void>;

/** Writes a file that appears under its name once `work` has resolved and all of it is on the disk; otherwise nothing is left of it. */
export async function writeWholeFile<T>(path: string, work: (write: FileWrite) => Promise<T>): Promise<T> {
  const temporary = `${path}.${process.pid}.tmp`;
  const attempt = async <Result>(action: Promise<Result>): Promise<Result> => {
    try {
      return await action;
    } catch (cause) {
      throw new CommandError(`cannot write ${path}: ${describeFailure(cause).message}`, exitCode.outputFailed, {
        cause,
      });
    }
  };
  const file = await attempt(open(temporary, 'wx'));
  try {
    const result = await work((chunk) => attempt(file.appendFile(chunk)));
    await attempt(file.sync());
    await attempt(file.close());
    await attempt(renameDurably(temporary, path));
    return result;
  } catch (error) {
    await file.close().catch(() => {});
    await rm(temporary, { force: true });
    throw error;
  }
}
