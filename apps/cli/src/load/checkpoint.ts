import { rm, writeFile } from 'node:fs/promises';
import { readIfThere, renameFile } from '@flotilla/runtime';

/** Where a load writes, and how it reads. */
export interface LoadTarget {
  readonly clusterId: number;
  /** The name of the collection; absent for raw keys. */
  readonly collection?: string | undefined;
  /** The options that decide which records the lines give, in words for the user. The checkpoints of releases up to 0.4 lack them. */
  readonly reading?: string | undefined;
  /** What the keys of `--generate-keys` begin with. */
  readonly keyPrefix?: string | undefined;
}

/** How far a file has been loaded into a cluster: everything before `offset` is acknowledged. */
export interface LoadCheckpoint extends LoadTarget {
  readonly version: 1;
  /** Lines before `offset`. */
  readonly line: number;
  /** Bytes from the start of the file. */
  readonly offset: number;
  /** SHA-256 of the file's first `offset` bytes, in hexadecimal. */
  readonly fingerprint: string;
  /** Records written and lines skipped so far, over all runs. */
  readonly records: number;
  readonly skipped: number;
}

/** Where the checkpoint of `inputPath` is kept: beside it. */
export function checkpointPath(inputPath: string): string {
  return `${inputPath}.flotilla-load.json`;
}

/** The checkpoint of an input; `undefined` when there is none, or none that can be used. */
export async function readCheckpoint(inputPath: string): Promise<LoadCheckpoint | undefined> {
  const bytes = await readIfThere(checkpointPath(inputPath));
  if (bytes === undefined) return undefined;
  try {
    const parsed = JSON.parse(bytes.toString()) as unknown;
    return isCheckpoint(parsed) ? parsed : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Replaces the checkpoint. It need not be durable: losing it costs a repetition, never a record. It must never be ahead of
 * what is acknowledged, hence the rename, which shows either the old one or the new one.
 */
export async function writeCheckpoint(inputPath: string, checkpoint: LoadCheckpoint): Promise<void> {
  const path = checkpointPath(inputPath);
  const temporary = `${path}.${process.pid}.tmp`;
  await writeFile(temporary, `${JSON.stringify(checkpoint)}\n`);
  await renameFile(temporary, path);
}

/** Forgets the checkpoint, if there is one. */
export async function removeCheckpoint(inputPath: string): Promise<void> {
  await rm(checkpointPath(inputPath), { force: true });
}

function isCheckpoint(value: unknown): value is LoadCheckpoint {
  if (typeof value !== 'object' || value === null) return false;
  const fields = value as Readonly<Record<string, unknown>>;
  const counts = ['clusterId', 'line', 'offset', 'records', 'skipped'];
  return (
    fields['version'] === 1 &&
    typeof fields['fingerprint'] === 'string' &&
    (fields['keyPrefix'] === undefined || /^[\da-f-]{24}$/.test(String(fields['keyPrefix']))) &&
    counts.every((name) => Number.isSafeInteger(fields[name]) && (fields[name] as number) >= 0)
  );
}
