import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { hasEnd } from './byte-order.ts';
import type { KeyRange } from './engine.ts';
import { EngineError } from './engine-error.ts';
import type { KeptPair } from './kept-values.ts';
import { readPage } from './level-page.ts';
import { type ByteLevel, openLevel } from './open-level.ts';

/** The folder, inside a database's, with the spills of its views. Nothing in it outlives the process that wrote it. */
export const spillFolder = 'kept';
const headerBytes = 5;
const sliceBytes = 1024 * 1024;

/**
 * A temporary database for kept values that are too many for memory. A record is a checksum of key and rest (4 bytes), whether the key had a
 * value (1 byte), and the value.
 */
export class ValueSpill {
  readonly #level: ByteLevel;

  private constructor(level: ByteLevel) {
    this.#level = level;
  }

  static async create(databasePath: string): Promise<ValueSpill> {
    await mkdir(join(databasePath, spillFolder), { recursive: true });
    return new ValueSpill(
      await openLevel(await mkdtemp(join(databasePath, spillFolder, 'view-')), { cacheSize: 1024 * 1024 }),
    );
  }

  has(key: Uint8Array): boolean {
    return this.#level.getSync(key) !== undefined;
  }

  async add(pairs: Iterable<KeptPair>): Promise<void> {
    const operations = [...pairs].map(([key, kept]) => {
      const value = Buffer.concat([Uint8Array.of(0, 0, 0, 0, kept === undefined ? 0 : 1), kept ?? new Uint8Array(0)]);
      value.writeUInt32BE(crc32(value.subarray(4), crc32(key)));
      return { type: 'put', key, value } as const;
    });
    await this.#level.batch(operations);
  }

  /** The first pairs of a range, about a mebibyte of them; none only if the range has none. */
  async read({ end, start }: KeyRange): Promise<KeptPair[]> {
    const options = { gte: start, ...(hasEnd(end) ? { lt: end } : {}), highWaterMarkBytes: sliceBytes };
    const { pairs } = await readPage(this.#level, options, 4_096);
    return pairs.map(([key, bytes]) => {
      const record = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
      if (record.length < headerBytes || record.readUInt32BE() !== crc32(record.subarray(4), crc32(key))) {
        throw new EngineError(
          'engineIo',
          'a value that was kept for a snapshot has changed on the disk',
          this.#level.location,
        );
      }
      return [key, record[4] === 0 ? undefined : record.subarray(headerBytes)];
    });
  }

  async remove(): Promise<void> {
    await this.#level.close();
    await rm(this.#level.location, { recursive: true, force: true });
  }
}
