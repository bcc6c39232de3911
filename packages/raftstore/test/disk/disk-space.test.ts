import { execFileSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import { expect, test } from 'vitest';
import { type FileSystemProbe, type FileSystemStats, NodeDiskSpace } from '../../src/disk/disk-space.ts';

const gib = 2 ** 30;
/** A file system of 64 GiB, 16 of them free, in blocks of 4 KiB. */
const stats: FileSystemStats = {
  type: 0xef53,
  blocks: (64 * gib) / 4_096,
  bavail: (16 * gib) / 4_096,
  bsize: 4_096,
};
const docker = { ...stats, type: 0x65735546, bsize: 2 ** 20 };
const room = { capacityBytes: 64 * gib, availableBytes: 16 * gib };

function probe(told: FileSystemStats, capacityBytes?: number): FileSystemProbe & { asked: number } {
  return {
    asked: 0,
    stats: async () => told,
    async capacityBytes() {
      this.asked += 1;
      if (capacityBytes === undefined) throw new Error('there is no df');
      return capacityBytes;
    },
  };
}

test.each([
  ['an ordinary disk', probe(stats), 0],
  ['a disk that Docker Desktop mounts', probe(docker, 64 * gib - 1_024), 1],
  ['one without df', probe(docker), 1],
  ['one whose blocks are told', probe({ ...docker, frsize: 4_096 }), 0],
  ['a disk of large blocks', probe({ ...stats, blocks: 2 ** 20, bavail: 2 ** 18, bsize: 65_536 }, 64 * gib), 1],
  ['a disk of large blocks without df', probe({ ...stats, blocks: 2 ** 20, bavail: 2 ** 18, bsize: 65_536 }), 1],
])('tells the room of %s', async (_, system, asked) => {
  const space = new NodeDiskSpace(['/data'], system);
  expect([await space.measure(), await space.measure()]).toEqual([room, room]);
  expect(system.asked).toBe(asked);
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
