import { readFile, stat, statfs } from 'node:fs/promises';
import { hostname } from 'node:os';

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
  readonly blocks: number;
  /** Blocks that are free for users. */
  readonly bavail: number;
  /** The size of a block. `bsize` is the best size of a transfer, which is 256 times as much where Docker Desktop mounts a directory. */
  readonly frsize: number;
}

/** Asks the system about the file system that a path is on. */
export interface FileSystemProbe {
  stats(path: string): Promise<FileSystemStats>;
  /** See `DiskRoom.diskId`. */
  diskId?(path: string): Promise<string>;
}

/** The room of the file systems that some directories are on: of the fullest. */
export class NodeDiskSpace implements DiskSpace {
  readonly #paths: readonly string[];
  readonly #probe: FileSystemProbe;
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
    if (!this.#diskIds.has(path)) this.#diskIds.set(path, await this.#probe.diskId?.(path));
    const diskId = this.#diskIds.get(path);
    return { capacityBytes: stats.blocks * stats.frsize, availableBytes: stats.bavail * stats.frsize, diskId };
  }
}

const systemProbe: FileSystemProbe = {
  stats: (path) => statfs(path),
  async diskId(path) {
    // The containers of a machine have names of their own, but share the kernel, which numbers the devices. Source: random(4).
    const kernel = await readFile('/proc/sys/kernel/random/boot_id', 'utf8').catch(() => hostname());
    return `${kernel.trim()}/${(await stat(path)).dev}`;
  },
};
