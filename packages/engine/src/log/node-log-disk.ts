import { randomInt } from 'node:crypto';
import {
  close,
  closeSync,
  constants,
  fdatasync,
  fdatasyncSync,
  fstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  renameSync,
  unlink,
  unlinkSync,
  write,
  writeSync,
} from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { type Clock, makeDirectoryDurably, syncDirectory } from '@flotilla/runtime';
import { EngineError } from '../engine-error.ts';
import { HeldFile, lossOf } from '../held-file.ts';
import { toEngineError } from '../level-failure.ts';
import { witnessName } from './log-witness.ts';
import type { LogDisk, SegmentFile, SegmentFiles } from './segment-files.ts';
import { zerosPerWrite } from './segment-work.ts';
import { WriteLatency } from './write-latency.ts';

/** Directories that this thread has open. Other processes are kept out by the lock of the database beside the log. */
const ownedPaths = new Set<string>();

/**
 * On Linux a write to a file opened so is durable when it returns, in one call. Windows lacks the flag, and on macOS it
 * leaves the data in the disk's cache. There a sync follows each write, which libuv makes with `FlushFileBuffers` and `F_FULLFSYNC`.
 */
const syncFlag = process.platform === 'linux' ? constants.O_DSYNC : 0;

const writeAsync = promisify(write);
const syncAsync = promisify(fdatasync);
const closeAsync = promisify(close);
const unlinkAsync = promisify(unlink);

/** Longer writes go to the pool: switching threads costs little compared with such a write. */
const maxDirectBytes = 192 * 1024;

/** A file is open twice: with `syncFlag` for records, and without it for zeros, of which many writes share a sync. */
type Descriptors = readonly [records: number, zeros: number];

class NodeSegmentFile implements SegmentFile {
  readonly #fd: number;
  readonly #zerosFd: number;
  readonly #latency: WriteLatency;
  readonly #clock: Clock;

  constructor([fd, zerosFd]: Descriptors, latency: WriteLatency, clock: Clock) {
    this.#fd = fd;
    this.#zerosFd = zerosFd;
    this.#latency = latency;
    this.#clock = clock;
  }

  get size(): number {
    return fstatSync(this.#fd).size;
  }

  readSync(position: number, length: number): Uint8Array {
    const bytes = Buffer.allocUnsafe(length);
    let done = 0;
    while (done < length) {
      const read = readSync(this.#fd, bytes, done, length - done, position + done);
      if (read === 0) break;
      done += read;
    }
    return bytes.subarray(0, done);
  }

  write(bytes: Uint8Array, position: number, isBusy = false): Promise<void> | undefined {
    if (isBusy || bytes.length > maxDirectBytes) return this.#writeInPool(bytes, position);
    const beganMs = this.#clock.monotonicMs();
    const notePace = (): void => this.#latency.note(this.#clock.monotonicMs() - beganMs, bytes.length);
    if (this.#latency.isSlow) return this.#writeInPool(bytes, position).then(notePace);
    for (let done = 0; done < bytes.length;) {
      done += writeSync(this.#fd, bytes, done, bytes.length - done, position + done);
    }
    if (syncFlag === 0) fdatasyncSync(this.#fd);
    notePace();
    return undefined;
  }

  async fill(bytes: Uint8Array, position: number): Promise<void> {
    if (bytes.length <= zerosPerWrite) return this.#writeInPool(bytes, position);
    for (let done = 0; done < bytes.length;) {
      const length = Math.min(zerosPerWrite, bytes.length - done);
      done += (await writeAsync(this.#zerosFd, bytes, done, length, position + done)).bytesWritten;
    }
    await syncAsync(this.#zerosFd);
  }

  async #writeInPool(bytes: Uint8Array, position: number): Promise<void> {
    for (let done = 0; done < bytes.length;) {
      done += (await writeAsync(this.#fd, bytes, done, bytes.length - done, position + done)).bytesWritten;
    }
    if (syncFlag === 0) await syncAsync(this.#fd);
  }
}

/** The segment files of a log in a directory, which is made if need be. */
export class NodeLogDisk implements LogDisk {
  readonly path: string;
  readonly #clock: Clock;

  /** `clock` tells how quick the disk is. */
  constructor(path: string, clock: Clock) {
    this.path = resolve(path);
    this.#clock = clock;
  }

  openFiles(): SegmentFiles {
    if (ownedPaths.has(this.path)) throw new EngineError('engineLocked', 'the log is already open', this.path);
    try {
      mkdirSync(this.path, { recursive: true, mode: 0o700 });
      const files = new NodeSegmentFiles(this.path, this.#clock, () => ownedPaths.delete(this.path));
      ownedPaths.add(this.path);
      return files;
    } catch (error) {
      throw toEngineError(error, 'opening the log', this.path);
    }
  }
}

class NodeSegmentFiles implements SegmentFiles {
  readonly #path: string;
  readonly #clock: Clock;
  readonly #release: () => void;
  readonly #descriptors = new Map<string, Descriptors>();
  readonly #held = new Map<string, HeldFile>();
  readonly #latency = new WriteLatency();
  #closingRemoved: Promise<unknown> = Promise.resolve();
  #isDirectoryDurable = false;
  #witnessDescriptor: number | undefined;

  constructor(path: string, clock: Clock, release: () => void) {
    this.#path = path;
    this.#clock = clock;
    this.#release = release;
  }

  names(): readonly string[] {
    return readdirSync(this.#path);
  }

  open(name: string): SegmentFile {
    return this.#open(name, constants.O_RDWR);
  }

  create(name: string): SegmentFile {
    return this.#open(name, constants.O_RDWR | constants.O_CREAT | constants.O_TRUNC);
  }

  rename(from: string, to: string): void {
    renameSync(join(this.#path, from), join(this.#path, to));
    const descriptors = this.#descriptors.get(from);
    this.#descriptors.delete(from);
    if (descriptors !== undefined) this.#descriptors.set(to, descriptors);
    // Some file systems derive a file's number from its name.
    if (this.#held.delete(from)) this.#held.set(to, new HeldFile(join(this.#path, to)));
  }

  remove(name: string): void {
    unlinkSync(join(this.#path, name));
    this.#closeRemoved(name);
  }

  async removeInPool(name: string): Promise<void> {
    await unlinkAsync(join(this.#path, name));
    this.#closeRemoved(name);
  }

  release(name: string): void {
    this.#held.delete(name);
    const descriptors = this.#descriptors.get(name);
    this.#descriptors.delete(name);
    for (const descriptor of descriptors ?? []) closeSync(descriptor);
  }

  async syncNames(): Promise<void> {
    // Windows keeps the name of a removed file until the file is closed.
    await this.#closingRemoved;
    await syncDirectory(this.#path);
    if (!this.#isDirectoryDurable) await makeDirectoryDurably(this.#path);
    this.#isDirectoryDurable = true;
  }

  findLoss(name: string, isOverwritten: boolean): EngineError | undefined {
    return isOverwritten ? lossOf(join(this.#path, name), 'overwritten') : this.#held.get(name)?.findLoss();
  }

  newSalt(): number {
    return randomInt(2 ** 32);
  }

  readWitness(): Uint8Array | undefined {
    try {
      return readFileSync(join(this.#path, witnessName));
    } catch {
      return undefined;
    }
  }

  writeWitness(bytes: Uint8Array): void {
    try {
      // In place and at the same length, so that the write reaches the page cache only, and gives the segments' syncs nothing to do.
      this.#witnessDescriptor ??= openSync(join(this.#path, witnessName), constants.O_RDWR | constants.O_CREAT, 0o644);
      writeSync(this.#witnessDescriptor, bytes, 0, bytes.length, 0);
    } catch {
      // The record is durable, so its write must not fail. The next record tries again.
    }
  }

  close(): void {
    if (this.#witnessDescriptor !== undefined) closeSync(this.#witnessDescriptor);
    this.#witnessDescriptor = undefined;
    for (const descriptor of [...this.#descriptors.values()].flat()) closeSync(descriptor);
    this.#descriptors.clear();
    this.#release();
  }

  #closeRemoved(name: string): void {
    this.#held.delete(name);
    const descriptors = this.#descriptors.get(name);
    this.#descriptors.delete(name);
    // Closing frees the file's blocks and cached pages, which takes tens of milliseconds. The file is removed, so a failure loses nothing.
    if (descriptors === undefined) return;
    const closing = Promise.allSettled(descriptors.map((descriptor) => closeAsync(descriptor)));
    this.#closingRemoved = this.#closingRemoved.then(() => closing);
  }

  #open(name: string, flags: number): SegmentFile {
    const path = join(this.#path, name);
    const forRecords = openSync(path, flags | syncFlag, 0o644);
    try {
      this.#held.set(name, new HeldFile(path));
      const descriptors: Descriptors = [forRecords, openSync(path, constants.O_RDWR)];
      this.#descriptors.set(name, descriptors);
      return new NodeSegmentFile(descriptors, this.#latency, this.#clock);
    } catch (error) {
      closeSync(forRecords);
      throw error;
    }
  }
}
