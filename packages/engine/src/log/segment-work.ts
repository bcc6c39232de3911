import { closeSync, constants, fdatasyncSync, fstatSync, openSync, rmSync, statfsSync, writeSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Slow work on a file of a log that is not a segment, or not yet. The log gives each such file a name that it never uses again, so a task may
 * be repeated, and a task that ends late cannot harm a record.
 */
export type SegmentTask =
  /** Fills the first `bytes` of the file with durable zeros, and creates it if need be. */
  | { readonly type: 'prepare'; readonly name: string; readonly bytes: number }
  | { readonly type: 'remove'; readonly name: string };

/** Has a task done elsewhere, and resolves with the result of {@link performSegmentTask}. */
export type SegmentWorker = (task: SegmentTask) => Promise<number>;

/** The most zeros that go to the disk in one sync, so that records need not wait long behind them. */
export const zerosPerSync = 1024 * 1024;

/**
 * The most zeros in one write. Linux may cache a file in pieces as large as the writes that filled it, and then accounts a whole piece to
 * each record that is written into that piece.
 */
export const zerosPerWrite = 64 * 1024;

/** A file grows ahead of its use only while the disk has room for so many like it. The last free space belongs to records and data. */
const roomInFiles = 16;

/** Does a task in the log's directory, and blocks the calling thread meanwhile. Returns how many zeros the file now begins with. */
export function performSegmentTask(directory: string, task: SegmentTask): number {
  const path = join(directory, task.name);
  if (task.type === 'remove') {
    rmSync(path, { force: true });
    return 0;
  }
  const descriptor = openSync(path, constants.O_RDWR | constants.O_CREAT, 0o644);
  try {
    const { bavail, bsize } = statfsSync(directory);
    const mayGrow = bavail * bsize >= roomInFiles * task.bytes;
    const bytes = mayGrow ? task.bytes : Math.min(task.bytes, fstatSync(descriptor).size);
    const zeros = Buffer.alloc(Math.min(bytes, zerosPerWrite));
    for (let done = 0; done < bytes;) {
      const end = Math.min(bytes, done + zerosPerSync);
      while (done < end) done += writeSync(descriptor, zeros, 0, Math.min(zeros.length, end - done), done);
      fdatasyncSync(descriptor);
    }
    return bytes;
  } finally {
    closeSync(descriptor);
  }
}
