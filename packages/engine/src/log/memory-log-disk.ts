import { hasEnd } from '../byte-order.ts';
import { EngineError } from '../engine-error.ts';
import { MemoryDisk, type PairTree } from '../memory-disk.ts';
import { OperationBatch } from '../write-batch.ts';
import {
  decodeSegmentHeader,
  encodeSegmentHeader,
  endOfRecord,
  RecordBuilder,
  replayRecord,
  sectorBytes,
} from './log-format.ts';
import { segmentName } from './segment.ts';
import type { LogDisk, SegmentFile, SegmentFiles } from './segment-files.ts';

/** A file as programs see it, and as a power cut would leave it. */
interface MemoryFile {
  current: Buffer;
  durable: Buffer;
}

interface Patch {
  readonly file: MemoryFile;
  readonly position: number;
  readonly bytes: Buffer;
}

/**
 * A simulated disk for a log: its segment files, byte by byte. A power cut may leave a part of the sectors of the write that was
 * under way, and of the names that were changed. Faults, watch and what tests look at are those of {@link MemoryDisk}, which
 * follows the records.
 */
export class MemoryLogDisk extends MemoryDisk implements LogDisk {
  readonly path = undefined;
  #names = new Map<string, MemoryFile>();
  #durableNames = new Map<string, MemoryFile>();
  #patches: Patch[] = [];
  #witness: Uint8Array | undefined;
  /** What a power cut may leave of the witness, which is never synced. */
  #olderWitness: Uint8Array | undefined;
  #salts = 0;
  #begunNameSyncs = 0;
  #latestNameSync = 0;

  openFiles(): SegmentFiles {
    const generation = this.attach();
    const check = (): void => {
      if (!this.isAttached(generation)) throw new EngineError('engineClosed', 'the disk crashed, or the log is closed');
    };
    const find = (name: string): MemoryFile => {
      check();
      const file = this.#names.get(name);
      if (file === undefined) throw new EngineError('engineIo', `there is no ${name}`);
      return file;
    };
    return {
      names: () => [...this.#names.keys()],
      open: (name) => this.#handle(find(name), check),
      create: (name) => {
        check();
        const file = { current: Buffer.alloc(0), durable: Buffer.alloc(0) };
        this.#names.set(name, file);
        return this.#handle(file, check);
      },
      rename: (from, to) => {
        const file = find(from);
        this.#names.delete(from);
        this.#names.set(to, file);
      },
      remove: (name) => {
        find(name);
        this.#names.delete(name);
      },
      syncNames: async () => {
        check();
        const names = new Map(this.#names);
        this.#begunNameSyncs += 1;
        const number = this.#begunNameSyncs;
        await this.#write({
          file: { current: Buffer.alloc(0), durable: Buffer.alloc(0) },
          position: 0,
          bytes: Buffer.alloc(0),
        });
        // A slow sync takes nothing back that a later one has made durable.
        if (number < this.#latestNameSync) return;
        this.#latestNameSync = number;
        this.#durableNames = names;
      },
      newSalt: () => {
        this.#salts += 1;
        return this.#salts;
      },
      readWitness: () => this.#witness,
      writeWitness: (bytes) => {
        if (this.isAttached(generation)) this.#witness = Uint8Array.from(bytes);
      },
      close: () => this.detach(generation),
    };
  }

  /** As a power cut does; of the first write that is not kept whole, `share` of the sectors survive. */
  override crash(keep = 0, share = 0): void {
    super.crash(keep);
    for (const patch of this.#patches.slice(0, keep)) apply(patch, 'durable');
    const torn = this.#patches[keep];
    if (torn !== undefined) apply(tear(torn, share), 'durable');
    this.#patches = [];
    if (share < 0.5) this.#witness = this.#olderWitness;
    this.#olderWitness = this.#witness;
    this.#names = new Map(share === 1 ? this.#names : this.#durableNames);
    this.#durableNames = new Map(this.#names);
    for (const file of this.#names.values()) file.current = Buffer.from(file.durable);
  }

  override restore(image: PairTree): void {
    super.restore(image);
    this.#witness = undefined;
    this.#olderWitness = undefined;
    const header = { number: 1, salt: 1 };
    const builder = new RecordBuilder();
    const pairs = [...image.entries()];
    for (const [key, value] of pairs) builder.put(key, value);
    const records = pairs.length === 0 ? [] : [builder.finish(1, header.salt)];
    const current = Buffer.concat([encodeSegmentHeader(header), ...records, Buffer.alloc(sectorBytes)]);
    this.#names = new Map([[segmentName(1), { current, durable: Buffer.from(current) }]]);
    this.#durableNames = new Map(this.#names);
  }

  /** Changes the value that is stored under a key to another one of its length, or with `undefined` wipes out key and value. */
  override rot(key: Uint8Array, value: Uint8Array | undefined): void {
    const before = this.pairs.get(key);
    if (before === undefined || (value !== undefined && before.length !== value.length)) return;
    super.rot(key, value);
    const stored = Buffer.concat([key, before]);
    for (const file of this.#names.values()) {
      for (const content of [file.current, file.durable]) {
        const found = content.lastIndexOf(stored);
        if (found < 0) continue;
        if (value === undefined) content.fill(0xff, found, found + stored.length);
        else content.set(value, found + key.length);
      }
    }
  }

  #handle(file: MemoryFile, check: () => void): SegmentFile {
    return {
      get size() {
        return file.current.length;
      },
      readSync: (position, length) => {
        check();
        return Uint8Array.prototype.slice.call(file.current, position, position + length);
      },
      write: (bytes, position) => {
        check();
        return this.#write({ file, position, bytes: Buffer.from(bytes) });
      },
    };
  }

  protected override noteDurable(batches: number): void {
    for (const synced of this.#patches.splice(0, batches)) apply(synced, 'durable');
  }

  /** Every write is one of {@link MemoryDisk} too, with the batch that it carries, if any. */
  async #write(patch: Patch): Promise<void> {
    const batch = this.#batchOf(patch);
    // A power cut at the beginning finds a part of it on the disk already.
    this.#patches.push(patch);
    try {
      super.write(batch);
    } catch (error) {
      this.#patches = this.#patches.filter((one) => one !== patch);
      throw error;
    }
    apply(patch, 'current');
    await super.sync();
  }

  /** The operations of the record that is written; none for a header or for zeros. */
  #batchOf({ file, bytes }: Patch): OperationBatch {
    const batch = new OperationBatch();
    const salt = decodeSegmentHeader(file.current)?.salt;
    const sequence = bytes.length < 16 ? 0 : Number(bytes.readBigUInt64BE(8));
    const end = salt === undefined ? undefined : endOfRecord(bytes, 0, sequence, salt);
    if (end === undefined) return batch;
    replayRecord(bytes, 0, end, {
      put: (key, position, length) => batch.put(key, bytes.subarray(position, position + length)),
      delete: (key) => batch.delete(key),
      deleteRange: (range) => {
        for (const [key] of this.pairs.entries(range.start)) {
          if (hasEnd(range.end) && Buffer.compare(key, range.end) >= 0) break;
          batch.delete(key);
        }
      },
    });
    return batch;
  }
}

function apply({ file, position, bytes }: Patch, which: 'current' | 'durable'): void {
  const end = position + bytes.length;
  if (file[which].length < end) file[which] = Buffer.concat([file[which], Buffer.alloc(end - file[which].length)]);
  bytes.copy(file[which], position);
}

/** The part of a write that reached the disk: some of its sectors, the first ones or the last. */
function tear({ file, position, bytes }: Patch, share: number): Patch {
  const sectors = Math.ceil((position + bytes.length) / sectorBytes) - Math.floor(position / sectorBytes);
  const kept = Math.min(sectors - 1, Math.floor(share * sectors));
  const isFirst = Math.floor(share * 1_000) % 2 === 0;
  const border = (Math.floor(position / sectorBytes) + (isFirst ? kept : sectors - kept)) * sectorBytes - position;
  const cut = Math.max(0, Math.min(bytes.length, border));
  return isFirst
    ? { file, position, bytes: bytes.subarray(0, cut) }
    : { file, position: position + cut, bytes: bytes.subarray(cut) };
}
