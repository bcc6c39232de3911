import { execFileSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import { expect, test } from 'vitest';
import { NodeDiskSpace } from '../../src/disk/disk-space.ts';

const gib = 2 ** 30;

test('counts blocks in their own size, and not in that of a transfer', async () => {
  const docker = { blocks: (64 * gib) / 4_096, bavail: (16 * gib) / 4_096, bsize: 2 ** 20, frsize: 4_096 };
  const space = new NodeDiskSpace(['/data'], { stats: async () => docker });
  expect(await space.measure()).toEqual({ capacityBytes: 64 * gib, availableBytes: 16 * gib });
});

test('agrees with df about the disk of this machine', async () => {
  const [capacityKib] = execFileSync('df', ['-Pk', tmpdir()], { encoding: 'utf8' })
    .split('\n')[1]!
    .match(/(?<=\s)\d+/g)!;
  const { capacityBytes } = await new NodeDiskSpace([tmpdir()]).measure();
  expect(Math.abs(capacityBytes - Number(capacityKib) * 1_024)).toBeLessThan(1_048_576);
});

test('two directories on one file system name the same disk', async () => {
  const rooms = await Promise.all(
    [import.meta.dirname, `${import.meta.dirname}/..`].map((path) => new NodeDiskSpace([path]).measure()),
  );
  expect(rooms[0]?.diskId).toEqual(expect.any(String));
  expect(rooms[1]?.diskId).toBe(rooms[0]?.diskId);
});
