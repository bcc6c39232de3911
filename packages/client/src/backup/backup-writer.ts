// A backup's file: a line that says what it is, then blocks. A block is its length, a checksum and a `flotillapb.BackupBlock`. The
// checksum goes on from that of the block before, so that none can be missing or stand elsewhere. The last block has the hash of all
// bytes before it.

import { createHash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { flotillapb } from '@flotilla/protocol';
import type { FileWrite } from '@flotilla/runtime';

const { BackupBlock } = flotillapb;
const firstLine = Buffer.from('FLOTILLA BACKUP\n');
const frameBytes = 8;

/** The format that this version writes, and the latest that it reads. */
export const backupFormat = 1;

/** What a reader of the file must agree on with the writer. */
export const backupFraming: {
  readonly firstLine: Buffer;
  readonly frameBytes: number;
  readonly checksumOf: typeof checksumOf;
} = { firstLine, frameBytes, checksumOf };

/** How much of a backup has been written. */
export interface BackupSize {
  /** The records of all kinds of keys, with the versions that transactions keep. */
  readonly pairs: number;
  readonly bytes: number;
}

/** The content of a backup. `onProgress` hears the size after each page. */
export interface BackupContent {
  readonly header: flotillapb.BackupHeader;
  readonly pages: AsyncIterable<flotillapb.CutPage>;
  readonly onProgress?: ((size: BackupSize) => void) | undefined;
}

/** Writes a whole backup. */
export async function writeBackup(write: FileWrite, { header, onProgress, pages }: BackupContent): Promise<BackupSize> {
  let [pairs, bytes] = [0, 0];
  const writer = new BackupWriter(async (chunk) => {
    await write(chunk);
    bytes += chunk.length;
  });
  await writer.begin(header);
  for await (const page of pages) {
    await writer.add(page);
    pairs += page.pairs.length;
    onProgress?.({ pairs, bytes });
  }
  await writer.end();
  return { pairs, bytes };
}

/** Writes a backup block by block. */
export class BackupWriter {
  readonly #write: FileWrite;
  readonly #hash = createHash('sha256');
  #checksum = 0;

  constructor(write: FileWrite) {
    this.#write = write;
  }

  async begin(header: flotillapb.BackupHeader): Promise<void> {
    this.#hash.update(firstLine);
    await this.#write(firstLine);
    await this.#add({ header });
  }

  async add(page: flotillapb.CutPage): Promise<void> {
    await this.#add({ page });
  }

  async end(): Promise<void> {
    await this.#add({ end: { sha256: this.#hash.copy().digest() } });
  }

  async #add(block: Partial<flotillapb.BackupBlock>): Promise<void> {
    const payload = BackupBlock.encode(BackupBlock.create(block));
    const frame = Buffer.allocUnsafe(frameBytes);
    frame.writeUInt32BE(payload.length);
    this.#checksum = checksumOf(frame, payload, this.#checksum);
    frame.writeUInt32BE(this.#checksum, 4);
    const bytes = Buffer.concat([frame, payload]);
    this.#hash.update(bytes);
    await this.#write(bytes);
  }
}

/** The checksum of a block's length and content, chained from the checksum of the previous block. */
function checksumOf(frame: Buffer, payload: Uint8Array, before: number): number {
  return crc32(payload, crc32(frame.subarray(0, 4), before));
}
