import type { Space, WatchedDisk } from '@flotilla/engine';
import type { Logger } from '@flotilla/runtime';
import type { RaftStoreConfig } from '../config.ts';
import type { DiskRoom, DiskSpace } from './disk-space.ts';

/** With this many free bytes above the minimum, no compaction can come near the end of the disk. */
const plentyBytes = 2 ** 31;

/**
 * Watches the room on a store's disks. The store keeps a reserve: `minFreeDiskBytes`, or more while its database needs more for a
 * compaction. Below the reserve the disk is full, and the store takes only what frees space: see `full-disk.ts`. Below an eighth of
 * `minFreeDiskBytes` the disk is exhausted, and the store takes no writes at all. Committed entries are always applied.
 *
 * The watch is no guarantee, because other programs fill the disk too. When a write fails all the same, nobody knows how much of the write is on
 * disk, so the store stops.
 */
export class DiskWatch implements WatchedDisk {
  /** The other stores whose disks were full when they last answered a leader here. */
  readonly fullStores: Set<number> = new Set();
  readonly #space: DiskSpace | undefined;
  readonly #database: Pick<Space, 'workingBytes'> | undefined;
  readonly #minFreeBytes: number;
  readonly #logger: Logger;
  #isFull = false;
  #isMeasuring = false;
  #room: DiskRoom | undefined;
  #workingBytes = 0;
  #loggedBytes = 0;

  constructor(
    space: DiskSpace | undefined,
    config: RaftStoreConfig,
    logger: Logger,
    database?: Pick<Space, 'workingBytes'>,
  ) {
    this.#space = space;
    this.#database = database;
    this.#minFreeBytes = config.minFreeDiskBytes;
    this.#logger = logger;
  }

  /** Whether the store has to do without writes that add data. */
  get isFull(): boolean {
    return this.#isFull;
  }

  /** Whether there is no room even for deletes, which are written to the log and to the database before they free anything. */
  get isExhausted(): boolean {
    return this.#isFull && (this.availableBytes ?? 0) < this.#minFreeBytes / 8;
  }

  /** Whether deletes that copy values may go on. They leave room for the compactions and deletes that free what they have taken. */
  get hasRoomForCopies(): boolean {
    return !this.#isFull || (this.availableBytes ?? 0) >= this.#workingBytes + this.#minFreeBytes / 4;
  }

  /** The part of the reserve that a replica may spend on catching up. The rest is for deletes and compactions. */
  get spareBytes(): number {
    return (this.availableBytes ?? 0) - Math.max(this.#minFreeBytes / 2, this.#workingBytes);
  }

  /** A small snapshot is how a replica on a full disk hears of deletes that it has missed. Its files and its data both need room. */
  hasRoomForSnapshot(bytes: number): boolean {
    return !this.#isFull || 2 * bytes < this.spareBytes;
  }

  /** The room as last measured. */
  get room(): DiskRoom | undefined {
    return this.#room;
  }

  get availableBytes(): number | undefined {
    return this.#room?.availableBytes;
  }

  /** Measures ahead of time when the logs have grown quickly: a load can write more than the reserve between two regular measurements. */
  followLog(loggedBytes: number): void {
    if (loggedBytes - this.#loggedBytes < this.#minFreeBytes / 16) return;
    this.#loggedBytes = loggedBytes;
    void this.measure();
  }

  /** Measures anew, unless the last measurement is still under way. */
  async measure(): Promise<void> {
    if (this.#space === undefined || this.#minFreeBytes === 0 || this.#isMeasuring) return;
    this.#isMeasuring = true;
    try {
      const room = await this.#space.measure();
      const database = room.availableBytes < this.#minFreeBytes + plentyBytes ? this.#database : undefined;
      this.#workingBytes = database === undefined ? 0 : await database.workingBytes();
      this.#room = room;
      this.#judge(room.availableBytes);
    } catch (error) {
      this.#logger.warn('the room on the disks could not be measured', { error });
    } finally {
      this.#isMeasuring = false;
    }
  }

  /** Writes resume only at a quarter of the minimum above the reserve, so that the store does not flap. */
  #judge(availableBytes: number): void {
    const minFreeDiskBytes = this.#minFreeBytes;
    const reserveBytes = Math.max(minFreeDiskBytes, this.#workingBytes + minFreeDiskBytes / 2);
    const isFull = availableBytes < reserveBytes + (this.#isFull ? minFreeDiskBytes / 4 : 0);
    if (isFull === this.#isFull) return;
    this.#isFull = isFull;
    const room = { availableBytes, reserveBytes, minFreeDiskBytes };
    if (isFull) this.#logger.error('the disk is full: puts are refused until keys are deleted or room is made', room);
    else this.#logger.info('the disk has room again: the store takes writes', room);
  }
}
