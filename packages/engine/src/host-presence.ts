// The end of a thread is announced by its parent's event loop. A guest that is that parent, and blocks while it waits for an answer, would
// never hear of it. But Node closes the files of a thread that ends, and any thread can see that without an event.
import { fstatSync, openSync } from 'node:fs';
import { hasCode } from '@flotilla/runtime';

/** A file that the host of a database keeps open. The inode tells it from another file that has got the same descriptor since. */
export interface HostPresence {
  readonly descriptor: number;
  readonly inode: bigint;
}

/** Opens a file until the caller closes the descriptor, or its thread ends. */
export function showPresence(file: string): HostPresence {
  const descriptor = openSync(file, 'r');
  return { descriptor, inode: fstatSync(descriptor, { bigint: true }).ino };
}

/** Whether the file is still open. */
export function isPresent({ descriptor, inode }: HostPresence): boolean {
  try {
    return fstatSync(descriptor, { bigint: true }).ino === inode;
  } catch (error) {
    if (hasCode(error, 'EBADF')) return false;
    throw error;
  }
}
