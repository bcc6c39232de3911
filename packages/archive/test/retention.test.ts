import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { describe, expect, it } from 'vitest';
import { ArchiveFiles } from '../src/archive-files.ts';
import { fullBackupName, partFileOf } from '../src/format/file-names.ts';
import { MemoryTarget } from '../src/target/memory-target.ts';
import { BackupShelf } from '../src/write/backup-shelf.ts';
import { removeLeftovers } from '../src/write/retention.ts';

const tip = 7;
const partWithBase = (base: number) => partFileOf(fullBackupName(base, '0123456789abcdef'), 0);

function withParts(...bases: number[]) {
  const target = new MemoryTarget();
  for (const base of bases) target.files.set(partWithBase(base), new Uint8Array(1));
  const runtime = createSystemRuntime({ logger: silentLogger });
  const files = new ArchiveFiles({ target }, runtime, new AbortController().signal);
  return {
    names: () => [...target.files.keys()],
    remove: (confirm: () => Promise<void>) => removeLeftovers(files, new BackupShelf(files), tip, confirm),
  };
}

describe('the parts of a backup without a manifest', () => {
  it('are removed, unless another database has begun that backup after the last file of this writer', async () => {
    const { names, remove } = withParts(tip - 1, tip, tip + 1);
    await remove(async () => {});
    expect(names()).toEqual([partWithBase(tip + 1)]);
  });

  it('stay if the writer turns out to be deposed', async () => {
    const { names, remove } = withParts(tip);
    await expect(remove(() => Promise.reject(new Error('deposed')))).rejects.toThrow('deposed');
    expect(names()).toEqual([partWithBase(tip)]);
  });
});
