import { appendFileSync, mkdtempSync, readdirSync, readlinkSync, realpathSync, rmSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { EarlySyncs } from '../src/flow/early-syncs.ts';
import { DatabasePaths } from '../src/integrity/database-paths.ts';

describe.runIf(process.platform === 'linux')('early syncs', () => {
  const step = Buffer.alloc(4 * 1024 * 1024);
  let paths: DatabasePaths;
  let syncs: EarlySyncs;
  let synced: string[];
  let failure: Error | undefined;

  const fileOf = (descriptor: number | string): string => {
    try {
      return readlinkSync(`/proc/self/fd/${descriptor}`);
    } catch {
      return '';
    }
  };
  const openFiles = () =>
    readdirSync('/proc/self/fd')
      .map(fileOf)
      .filter((file) => file.startsWith(paths.directory));
  const write = (log: number, bytes: Buffer) => {
    appendFileSync(paths.log(log), bytes);
    syncs.noteWritten(bytes.length);
  };
  const lookUntil = (check: () => void) =>
    vi.waitFor(() => {
      syncs.look();
      check();
    }, 30_000);

  beforeEach(async () => {
    paths = new DatabasePaths(realpathSync(mkdtempSync(join(tmpdir(), 'flotilla-early-syncs-'))));
    syncs = new EarlySyncs(paths);
    syncs.look();
    [synced, failure] = [[], undefined];
    const handle = await open(paths.directory);
    await handle.close();
    vi.spyOn(Object.getPrototypeOf(handle), 'sync').mockImplementation(async function (this: unknown) {
      synced.push(basename(fileOf((this as FileHandle).fd)));
      if (failure !== undefined) throw failure;
    });
  });
  afterEach(async () => {
    vi.restoreAllMocks();
    await syncs.close();
    expect(openFiles()).toEqual([]);
    rmSync(paths.directory, { recursive: true });
  });

  test('follow the log and the table of a full buffer, and let go of a removed log without a further write', async () => {
    write(3, step);
    await lookUntil(() => expect(synced).toEqual(['000003.log']));
    write(3, Buffer.of(1));
    write(4, Buffer.of(1));
    for (const count of [2, 3]) {
      appendFileSync(paths.table(5), step);
      await lookUntil(() => expect(synced).toHaveLength(count));
    }
    expect(synced).toEqual(['000003.log', '000005.ldb', '000005.ldb']);
    rmSync(paths.log(3));
    await lookUntil(() => expect(openFiles()).toEqual([paths.log(4)]));
  });

  test('keep the error of a sync for the next write that claims durability', async () => {
    failure = new Error('EIO');
    write(3, step);
    await lookUntil(() => expect(synced).toHaveLength(1));
    await expect(syncs.checkFailure()).rejects.toBe(failure);
  });
});
