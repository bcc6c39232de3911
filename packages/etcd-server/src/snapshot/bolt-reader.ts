import type { FileHandle } from 'node:fs/promises';
import { bucketFlag, elementBytes, fnv64, metaLayout, pageHeaderBytes, pageKind } from './bolt-page.ts';
import { SnapshotError } from './snapshot-error.ts';

/** A pair of a bucket; of a bucket within, its name and its header. */
export interface BoltPair {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly isBucket: boolean;
}

/** A page, or one within the header of a small bucket. */
interface Page {
  readonly kind: number;
  readonly count: number;
  readonly bytes: Buffer;
}

/** Trees of a real database are much lower; one of damaged pages might have no end. */
const mostLevels = 32;
/** The largest page that is read: its longest key or value is far smaller. */
const mostPageBytes = 1024 * 1024 * 1024;

/** Reads the buckets of a bbolt database. @throws {SnapshotError} for anything that bbolt cannot have written. */
export class BoltReader {
  readonly #file: FileHandle;
  readonly #pageBytes: number;
  readonly #root: bigint;
  readonly #end: bigint;
  readonly #fileBytes: number;

  private constructor(file: FileHandle, fileBytes: number, meta: Buffer) {
    this.#file = file;
    this.#fileBytes = fileBytes;
    this.#pageBytes = meta.readUInt32LE(metaLayout.pageSizeAt);
    this.#root = meta.readBigUInt64LE(metaLayout.rootAt);
    this.#end = meta.readBigUInt64LE(metaLayout.endAt);
  }

  /** Opens the database at its last complete transaction. */
  static async open(file: FileHandle): Promise<BoltReader> {
    const first = await readAt(file, 0, metaLayout.checksumAt + 8);
    const pageBytes = isMeta(first) ? first.readUInt32LE(metaLayout.pageSizeAt) : 4_096;
    const second = await readAt(file, pageBytes, metaLayout.checksumAt + 8);
    const [latest] = [first, second]
      .filter(isMeta)
      .sort((left, right) => Number(transactionOf(right) - transactionOf(left)));
    if (latest === undefined) throw new SnapshotError('notADatabase', 'the file is no database of etcd');
    return new BoltReader(file, (await file.stat()).size, latest);
  }

  /** The pairs of a bucket in the order of their keys; none when there is no such bucket. */
  async *bucket(name: string): AsyncGenerator<BoltPair> {
    const seen = new Set<bigint>();
    for await (const { key, value, isBucket } of this.#tree(this.#root, 0, seen)) {
      if (!isBucket || key.toString() !== name) continue;
      if (value.length < pageHeaderBytes) throw damaged(`the head of the bucket ${name} is too short`);
      const root = value.readBigUInt64LE();
      if (root === 0n) yield* leafPairs(pageOf(value.subarray(pageHeaderBytes)));
      else yield* this.#tree(root, 0, seen);
    }
  }

  async *#tree(number: bigint, level: number, seen: Set<bigint>): AsyncGenerator<BoltPair> {
    if (level > mostLevels) throw damaged('its tree of pages has no end');
    // Branches that share their children would make the walk exponential.
    if (seen.has(number)) throw damaged(`page ${number} has two parents`);
    seen.add(number);
    const page = await this.#read(number);
    if (page.kind === pageKind.leaf) yield* leafPairs(page);
    else if (page.kind === pageKind.branch) {
      for (const child of branchChildren(page)) yield* this.#tree(child, level + 1, seen);
    } else throw damaged(`page ${number} is of kind ${page.kind}`);
  }

  async #read(number: bigint): Promise<Page> {
    if (number < 2n || number >= this.#end) throw damaged(`there is no page ${number}`);
    const position = Number(number) * this.#pageBytes;
    const header = await readAt(this.#file, position, pageHeaderBytes);
    if (header.length < pageHeaderBytes || header.readBigUInt64LE() !== number)
      throw damaged(`page ${number} is another`);
    const length = (header.readUInt32LE(12) + 1) * this.#pageBytes;
    if (length > Math.min(mostPageBytes, this.#fileBytes - position)) throw damaged(`page ${number} is too long`);
    return pageOf(await readAt(this.#file, position, length));
  }
}

function damaged(detail: string): SnapshotError {
  return new SnapshotError('damaged', `the database is damaged: ${detail}`);
}

async function readAt(file: FileHandle, position: number, length: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, position);
  return buffer.subarray(0, bytesRead);
}

function isMeta(page: Buffer): boolean {
  const { checksumAt, magicAt, versionAt, pageSizeAt, magic, version } = metaLayout;
  if (page.length < checksumAt + 8 || page.readUInt32LE(magicAt) !== magic) return false;
  const isIntact = fnv64(page.subarray(magicAt, checksumAt)) === page.readBigUInt64LE(checksumAt);
  const pageSize = page.readUInt32LE(pageSizeAt);
  return isIntact && page.readUInt32LE(versionAt) === version && pageSize >= 512 && pageSize <= 65_536;
}

function transactionOf(meta: Buffer): bigint {
  return meta.readBigUInt64LE(metaLayout.transactionAt);
}

function pageOf(bytes: Buffer): Page {
  if (bytes.length < pageHeaderBytes) throw damaged('a page is cut short');
  return { kind: bytes.readUInt16LE(8), count: bytes.readUInt16LE(10), bytes };
}

function* leafPairs({ bytes, count }: Page): Generator<BoltPair> {
  for (const at of elementsOf(bytes, count)) {
    const keyAt = at + bytes.readUInt32LE(at + 4);
    const valueAt = keyAt + bytes.readUInt32LE(at + 8);
    const end = valueAt + bytes.readUInt32LE(at + 12);
    if (end > bytes.length) throw damaged('a value runs past the end of its page');
    const isBucket = (bytes.readUInt32LE(at) & bucketFlag) !== 0;
    yield { key: bytes.subarray(keyAt, valueAt), value: bytes.subarray(valueAt, end), isBucket };
  }
}

function* branchChildren({ bytes, count }: Page): Generator<bigint> {
  for (const at of elementsOf(bytes, count)) yield bytes.readBigUInt64LE(at + 8);
}

/** Where the elements of a page begin. */
function* elementsOf(bytes: Buffer, count: number): Generator<number> {
  if (pageHeaderBytes + count * elementBytes > bytes.length) throw damaged('a page has more elements than room');
  for (let position = 0; position < count; position += 1) yield pageHeaderBytes + position * elementBytes;
}
