// Gives a check the parts of a file that it asks for. What lies behind the file's end, and what the disk cannot read, is given as zeros,
// which match no checksum.

import { closeSync, openSync, readSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { hasCode } from '@flotilla/runtime';
import type { Span } from '../level-format/table-block.ts';
import type { Reading } from './table-check.ts';

/** Called after each read with the number of bytes. It may pause the reading, or end it by throwing. */
export type Pace = (bytes: number) => Promise<void> | void;

/** Memory that an earlier reading has left. A scrub would otherwise give the garbage collector a megabyte for each read. */
let spare: Buffer | undefined;
const spareBytes = 1024 * 1024;

/** Reads the first of the files that exists. Resolves with `undefined` if none does. */
export async function readTable<Result>(
  paths: readonly string[],
  reading: Reading<Result>,
  pace?: Pace,
): Promise<Result | undefined> {
  const file = await openFirst(paths);
  if (file === undefined) return undefined;
  const memory = spare ?? Buffer.allocUnsafeSlow(spareBytes);
  spare = undefined;
  try {
    for (let step = reading.next(); ;) {
      if (step.done === true) return step.value;
      const bytes = await readSpan(file, step.value, memory);
      step = reading.next(bytes);
      await pace?.(bytes.length);
    }
  } finally {
    spare = memory;
    await file.close();
  }
}

/** Like {@link readTable}, on the caller's thread. */
export function readTableSync<Result>(paths: readonly string[], reading: Reading<Result>): Result | undefined {
  const descriptor = openFirstSync(paths);
  if (descriptor === undefined) return undefined;
  try {
    for (let step = reading.next(); ;) {
      if (step.done === true) return step.value;
      const bytes = Buffer.allocUnsafe(step.value.length);
      let filled = 0;
      try {
        filled = readSync(descriptor, bytes, 0, bytes.length, step.value.offset);
      } catch (error) {
        if (!hasCode(error, 'EIO')) throw error;
      }
      step = reading.next(bytes.fill(0, filled));
    }
  } finally {
    closeSync(descriptor);
  }
}

/** Reads a part of a file, into `memory` if that is large enough. */
export async function readSpan(file: FileHandle, { offset, length }: Span, memory?: Buffer): Promise<Buffer> {
  const bytes =
    memory !== undefined && length <= memory.length ? memory.subarray(0, length) : Buffer.allocUnsafe(length);
  try {
    return bytes.fill(0, (await file.read(bytes, 0, length, offset)).bytesRead);
  } catch (error) {
    if (hasCode(error, 'EIO')) return bytes.fill(0);
    throw error;
  }
}

/** Windows refuses to open a file that was removed while somebody had it open. */
function isGone(error: unknown): boolean {
  return hasCode(error, 'ENOENT') || (process.platform === 'win32' && hasCode(error, 'EPERM'));
}

async function openFirst(paths: readonly string[]): Promise<FileHandle | undefined> {
  for (const path of paths) {
    try {
      return await open(path, 'r');
    } catch (error) {
      if (!isGone(error)) throw error;
    }
  }
  return undefined;
}

function openFirstSync(paths: readonly string[]): number | undefined {
  for (const path of paths) {
    try {
      return openSync(path, 'r');
    } catch (error) {
      if (!isGone(error)) throw error;
    }
  }
  return undefined;
}
