import { execFile } from 'node:child_process';
import { readFile, stat, statfs } from 'node:fs/promises';
import { hostname } from 'node:os';
import { promisify } from 'node:util';

/** How much room the disks of a store have. */
export interface DiskRoom {
  readonly capacityBytes: number;
  /** The bytes that this process may still write. */
  readonly availableBytes: number;
  /** Equal for all directories on one file system, and for no others; unset where that is unknown. */
  readonly diskId?: string | undefined;
}

/** Measures a store's disk space; rejects when it cannot be determined. */
export interface DiskSpace {
  measure(): Promise<DiskRoom>;
}

/** The stats that Node gives for a file system. */
export interface FileSystemStats {
  /** The kind of file system, a number of the system's. */
  readonly type: number;
  readonly blocks: number;
  /** Blocks that are free for users. */
  readonly bavail: number;
  /** The best size of a transfer. On most file systems that is also the size of a block. */
  readonly bsize: number;
  /** The size of a block; Node 20 does not have it. */
  readonly frsize?: number;
}

/** Asks the system about the file system that a path is on. */
export interface FileSystemProbe {
  stats(path: string): Promise<FileSystemStats>;
  /** The file system's capacity in bytes, found by running a process; rejects where that is not possible. */
  capacityBytes(path: string): Promise<number>;
  /** See `DiskRoom.diskId`. */
  diskId?(path: string): Promise<string>;
}

/** The room of the file systems that some directories are on: of the fullest. */
export class NodeDiskSpace implements DiskSpace {
  readonly #paths: readonly string[];
  readonly #probe: FileSystemProbe;
  /** The size of a block by path; it does not change while a disk is mounted. */
  readonly #blockBytes = new Map<string, number>();
  readonly #diskIds = new Map<string, string | undefined>();

  constructor(paths: readonly string[], probe: FileSystemProbe = systemProbe) {
    this.#paths = paths;
    this.#probe = probe;
  }

  async measure(): Promise<DiskRoom> {
    const rooms = await Promise.all(this.#paths.map((path) => this.#roomOf(path)));
    return rooms.reduce((least, room) => (room.availableBytes < least.availableBytes ? room : least));
  }

  async #roomOf(path: string): Promise<DiskRoom> {
    const stats = await this.#probe.stats(path);
    const blockBytes = this.#blockBytes.get(path) ?? (await this.#findBlockBytes(path, stats));
    this.#blockBytes.set(path, blockBytes);
    if (!this.#diskIds.has(path)) this.#diskIds.set(path, await this.#probe.diskId?.(path));
    const diskId = this.#diskIds.get(path);
    return { capacityBytes: stats.blocks * blockBytes, availableBytes: stats.bavail * blockBytes, diskId };
  }

  /**
   * Blocks are counted in `frsize`. Where that is not told, the capacity tells it: the directories that Docker Desktop mounts have
   * a `bsize` of 1 MiB and blocks of 4 KiB, and would seem 256 times as large as they are. Source: statvfs(3).
   */
  async #findBlockBytes(path: string, { blocks, bsize, frsize, type }: FileSystemStats): Promise<number> {
    if (frsize !== undefined) return frsize;
    if (bsize <= commonBlockBytes || blocks === 0) return bsize;
    try {
      const exact = (await this.#probe.capacityBytes(path)) / blocks;
      // Blocks are powers of two; what `df` tells is rounded to KiB.
      return 2 ** Math.round(Math.log2(exact));
    } catch {
      return type === fuseType ? commonBlockBytes : bsize;
    }
  }
}

const commonBlockBytes = 4_096;
/** `FUSE_SUPER_MAGIC`, of virtiofs too. */
const fuseType = 0x65735546;
const patienceMs = 5_000;

const systemProbe: FileSystemProbe = {
  stats: (path) => statfs(path),
  async diskId(path) {
    // The containers of a machine have names of their own, but share the kernel, which numbers the devices. Source: random(4).
    const kernel = await readFile('/proc/sys/kernel/random/boot_id', 'utf8').catch(() => hostname());
    return `${kernel.trim()}/${(await stat(path)).dev}`;
  },
  async capacityBytes(path) {
    // POSIX: one line of headings, then name, size, used, available, share and place, in KiB.
    const { stdout } = await promisify(execFile)('df', ['-P', '-k', '--', path], { timeout: patienceMs });
    const size = /\s(\d+)\s+\d+\s+-?\d+\s+\S+\s+\/.*\n?$/.exec(stdout)?.[1];
    if (size === undefined) throw new Error('the output of df holds no size');
    return Number(size) * 1_024;
  },
};
