import type { MachineCache } from '@flotilla/raftstore';
import { writeImage } from './index-image.ts';
import type { MvccStore } from './mvcc-store.ts';
import type { Turns } from './steps.ts';

/** How much of a store its image covers. */
export interface ImageReach {
  readonly revision: number;
  /** The index's `addedBytes` at that revision. */
  readonly addedBytes: number;
}

/** The store whose index is imaged, and where the image goes. */
export interface ImageWriterOptions {
  readonly store: MvccStore;
  readonly cache: MachineCache;
  readonly turns: Turns;
  readonly imageAfterBytes: number;
  /** Resolves once the database has everything that was applied so far. */
  readonly whenWritten: () => Promise<void>;
}

/** An image has to spare a load so many bytes of records for each change in it. Small records are read as quickly as their image. */
const sparedBytesPerChange = 256;
/** The pause after an image is about a hundred times the work of writing it. */
const pauseMsPerChange = 0.1;

/** Keeps an image of the index in the replica's cache, new enough that a load has few records left to read. */
export class ImageWriter {
  readonly #options: ImageWriterOptions;
  #reach: ImageReach;
  #notBeforeMs = Number.NEGATIVE_INFINITY;
  #isWriting = false;
  #isClosed = false;

  constructor(options: ImageWriterOptions, reach: ImageReach) {
    this.#options = options;
    this.#reach = reach;
  }

  get isWriting(): boolean {
    return this.#isWriting;
  }

  tick(nowMs: number): void {
    if (this.#isWriting || nowMs < this.#notBeforeMs) return;
    const { imageAfterBytes, store } = this.#options;
    const { addedBytes, recordBytes, versions } = store.index;
    const isOvertaken = store.compactRevision > this.#reach.revision;
    const bytesToRead = isOvertaken ? recordBytes : addedBytes - this.#reach.addedBytes;
    if (bytesToRead <= Math.max(imageAfterBytes, versions * sparedBytesPerChange)) return;
    this.#notBeforeMs = nowMs + versions * pauseMsPerChange;
    this.#reach = { revision: store.revision, addedBytes };
    void this.#write();
  }

  close(): void {
    this.#isClosed = true;
  }

  async #write(): Promise<void> {
    const { cache, store, turns, whenWritten } = this.#options;
    this.#isWriting = true;
    const pieces = await turns.run(writeImage(store.index, this.#reach.revision));
    await whenWritten();
    if (!this.#isClosed) await cache.write(pieces);
    this.#isWriting = false;
  }
}
