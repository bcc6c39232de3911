// Reads the format that `BackupWriter` of the client describes and writes.

import { createHash } from 'node:crypto';
import { type FileHandle, open } from 'node:fs/promises';
import { backupFormat, backupFraming } from '@flotilla/client';
import { flotillapb, WireError } from '@flotilla/protocol';
import { BackupError } from '../backup-error.ts';
import { ByteSource, chunksOf } from './byte-source.ts';

const { BackupBlock } = flotillapb;
const { checksumOf, firstLine, frameBytes } = backupFraming;
/** Far more than a page has. */
const maxBlockBytes = 64 * 1024 * 1024;

/** A file that was found to be a backup. */
export interface BackupFile {
  readonly header: flotillapb.BackupHeader;
  /** The size of the whole file; `undefined` for a pipe, whose pages can be read only once. */
  readonly bytes: number | undefined;
  /**
   * Its pages, in the order in which they were written, and after each how many bytes have been read. Ends only if the file is whole
   * and as it was written.
   *
   * @throws {BackupError} that says what is wrong, and where.
   */
  pages(): AsyncIterable<{ readonly page: flotillapb.CutPage; readonly offset: number }>;
  close(): Promise<void>;
}

/** Opens a backup and reads its header. @throws {BackupError} when it cannot be read, or is none. */
export async function openBackup(path: string): Promise<BackupFile> {
  let file: FileHandle;
  try {
    file = await open(path, 'r');
  } catch (cause) {
    throw new BackupError('invalidSetting', `cannot read ${path}: ${(cause as Error).message}`, { cause });
  }
  try {
    const found = await file.stat();
    if (found.isDirectory()) throw new BackupError('invalidSetting', `cannot read ${path}: it is a directory`);
    const streamed = await streamBackup(path, chunksOf(file, !found.isFile()));
    const close = (): Promise<void> => file.close();
    if (!found.isFile()) return { ...streamed, close };
    const pages = () => pagesOf(blocksOf(path, new ByteSource(chunksOf(file, false))));
    return { header: streamed.header, bytes: found.size, pages, close };
  } catch (error) {
    await file.close();
    throw error;
  }
}

/** Reads the header of a backup that comes as a stream. `name` is for messages. @throws {BackupError} when it is none. */
export async function streamBackup(name: string, chunks: AsyncIterable<Uint8Array>): Promise<BackupFile> {
  const blocks = blocksOf(name, new ByteSource(chunks));
  const first = await blocks.next();
  const header = first.done === true ? undefined : first.value.block.header;
  if (header === undefined) throw damaged(name, firstLine.length, 'it has no header');
  if (header.format > backupFormat) {
    const text = `${name} is of a later version: its format is ${header.format}, this version reads ${backupFormat}`;
    throw new BackupError('backupDamaged', text);
  }
  return { header, bytes: undefined, pages: () => pagesOf(blocks), close: async () => {} };
}

async function* pagesOf(blocks: ReturnType<typeof blocksOf>) {
  for await (const { block, offset } of blocks) {
    if (block.page !== undefined) yield { page: block.page, offset };
  }
}

/** The blocks up to the last one, each with where it ends. */
async function* blocksOf(path: string, source: ByteSource) {
  const hash = createHash('sha256');
  const start = await source.read(firstLine.length);
  if (!start.equals(firstLine)) {
    const isGzip = start[0] === 0x1f && start[1] === 0x8b;
    const advice = isGzip ? { hint: 'the file is compressed: gunzip < FILE | flotilla restore -' } : {};
    throw new BackupError('backupDamaged', `${path} is not a backup of Flotilla`, advice);
  }
  hash.update(start);
  let checksum = 0;
  for (let offset = firstLine.length; ;) {
    const frame = await source.read(frameBytes);
    const length = frame.length < frameBytes ? 0 : frame.readUInt32BE();
    const payload = length > maxBlockBytes ? frame : await source.read(length);
    if (length > maxBlockBytes) throw damaged(path, offset, 'a block has an impossible length');
    if (frame.length < frameBytes || payload.length < length) {
      const text = `${path} is not whole: it ends at byte ${offset + frame.length + payload.length}, in the middle`;
      throw new BackupError('backupDamaged', text, { hint: 'the backup was cut off, or copied only in part' });
    }
    checksum = checksumOf(frame, payload, checksum);
    if (checksum !== frame.readUInt32BE(4)) throw damaged(path, offset, 'a checksum is wrong');
    const block = decode(path, offset, payload);
    offset += frameBytes + length;
    if (block.end !== undefined && !hash.digest().equals(block.end.sha256)) {
      throw damaged(path, offset, 'its hash is wrong');
    }
    yield { block, offset };
    if (block.end !== undefined) return;
    hash.update(frame).update(payload);
  }
}

function decode(path: string, offset: number, payload: Buffer): flotillapb.BackupBlock {
  try {
    return BackupBlock.decode(payload);
  } catch (cause) {
    if (cause instanceof WireError) throw damaged(path, offset, 'a block cannot be read');
    throw cause;
  }
}

function damaged(path: string, offset: number, what: string): BackupError {
  return new BackupError('backupDamaged', `${path} is damaged: ${what}, at byte ${offset}`, {
    hint: 'nothing can be restored from it; take another backup',
  });
}
