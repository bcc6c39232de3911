import type { FileHandle } from 'node:fs/promises';
import { bucketFlag, elementBytes, fnv64, metaLayout, pageBytes, pageHeaderBytes, pageKind } from './bolt-page.ts';

/** A pair of a bucket, or a key of a branch with the page that it leads to. */
interface Element {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** Of a branch. */
  readonly page?: number;
  readonly isBucket?: boolean;
}

/** Pages are written in pieces of about this size. */
const flushBytes = 1024 * 1024;
/** Two copies of the meta page, and the list of free pages, of which there are none. */
const firstFreePage = 3;

/**
 * Writes a bbolt database from its beginning to its end: the pairs of each bucket in the order of their keys, then the buckets in
 * the order of their names. Nothing is held in memory but what is being written, and one key for each page.
 */
export class BoltWriter {
  readonly #file: FileHandle;
  readonly #buckets: Element[] = [];
  #pending: Buffer[] = [];
  #pendingBytes = 0;
  #nextPage = firstFreePage;
  #written = firstFreePage;

  constructor(file: FileHandle) {
    this.#file = file;
  }

  /** Begins a bucket; the one before has to be ended. */
  bucket(name: string): BoltBucket {
    return new BoltBucket(this, (root) => {
      const value = Buffer.alloc(root === undefined ? 2 * pageHeaderBytes : pageHeaderBytes);
      // An empty bucket has no page of its own: an empty one stands behind its header.
      if (root === undefined) value.writeUInt16LE(pageKind.leaf, pageHeaderBytes + 8);
      else value.writeBigUInt64LE(BigInt(root));
      this.#buckets.push({ key: Buffer.from(name), value, isBucket: true });
    });
  }

  /** Adds a page, which is as long as its elements need, and returns its number. */
  async page(kind: 'branch' | 'leaf', elements: readonly Element[]): Promise<number> {
    const page = this.#nextPage;
    const bytes = renderPage(page, kind, elements);
    this.#nextPage += bytes.length / pageBytes;
    this.#pending.push(bytes);
    this.#pendingBytes += bytes.length;
    if (this.#pendingBytes >= flushBytes) await this.#flush();
    return page;
  }

  /** Completes the file and returns its size. */
  async finish(): Promise<number> {
    const buckets = [...this.#buckets].sort((left, right) => Buffer.compare(left.key, right.key));
    const root = await this.page('leaf', buckets);
    await this.#flush();
    const header = Buffer.alloc(firstFreePage * pageBytes);
    for (const copy of [0, 1]) this.#writeMeta(header.subarray(copy * pageBytes, (copy + 1) * pageBytes), copy, root);
    header.writeUInt32LE(firstFreePage - 1, 2 * pageBytes);
    header.writeUInt16LE(pageKind.freelist, 2 * pageBytes + 8);
    await this.#file.write(header, 0, header.length, 0);
    return this.#nextPage * pageBytes;
  }

  #writeMeta(page: Buffer, copy: number, root: number): void {
    page.writeUInt32LE(copy, 0);
    page.writeUInt16LE(pageKind.meta, 8);
    page.writeUInt32LE(metaLayout.magic, metaLayout.magicAt);
    page.writeUInt32LE(metaLayout.version, metaLayout.versionAt);
    page.writeUInt32LE(pageBytes, metaLayout.pageSizeAt);
    page.writeBigUInt64LE(BigInt(root), metaLayout.rootAt);
    page.writeBigUInt64LE(BigInt(firstFreePage - 1), metaLayout.freelistAt);
    page.writeBigUInt64LE(BigInt(this.#nextPage), metaLayout.endAt);
    page.writeBigUInt64LE(BigInt(copy), metaLayout.transactionAt);
    page.writeBigUInt64LE(fnv64(page.subarray(metaLayout.magicAt, metaLayout.checksumAt)), metaLayout.checksumAt);
  }

  async #flush(): Promise<void> {
    const bytes = Buffer.concat(this.#pending);
    await this.#file.write(bytes, 0, bytes.length, this.#written * pageBytes);
    this.#written += bytes.length / pageBytes;
    this.#pending = [];
    this.#pendingBytes = 0;
  }
}

/** One bucket that is being written. */
export class BoltBucket {
  readonly #writer: BoltWriter;
  readonly #ended: (root: number | undefined) => void;
  #leaf: Element[] = [];
  #leafBytes = pageHeaderBytes;
  #pages: Element[] = [];

  /** `ended` is told the bucket's page; an empty one has none. */
  constructor(writer: BoltWriter, ended: (root: number | undefined) => void) {
    this.#writer = writer;
    this.#ended = ended;
  }

  /** Adds a pair, whose key comes after those before it. */
  async put(key: Uint8Array, value: Uint8Array): Promise<void> {
    const bytes = elementBytes + key.length + value.length;
    if (this.#leaf.length > 0 && this.#leafBytes + bytes > pageBytes) await this.#endLeaf();
    this.#leaf.push({ key, value });
    this.#leafBytes += bytes;
  }

  async end(): Promise<void> {
    if (this.#leaf.length > 0) await this.#endLeaf();
    while (this.#pages.length > 1) this.#pages = await this.#branchesOver(this.#pages);
    this.#ended(this.#pages[0]?.page);
  }

  async #endLeaf(): Promise<void> {
    const page = await this.#writer.page('leaf', this.#leaf);
    this.#pages.push({ key: (this.#leaf[0] as Element).key, value: noBytes, page });
    this.#leaf = [];
    this.#leafBytes = pageHeaderBytes;
  }

  async #branchesOver(children: readonly Element[]): Promise<Element[]> {
    const branches: Element[] = [];
    let elements: Element[] = [];
    let bytes = pageHeaderBytes;
    const endBranch = async (): Promise<void> => {
      const page = await this.#writer.page('branch', elements);
      branches.push({ key: (elements[0] as Element).key, value: noBytes, page });
      elements = [];
      bytes = pageHeaderBytes;
    };
    for (const [position, child] of children.entries()) {
      // bbolt panics when it rebalances below a branch of one child. A branch overflows its page rather than leave a child alone.
      const mayEnd = elements.length > 1 && position < children.length - 1;
      if (mayEnd && bytes + elementBytes + child.key.length > pageBytes) await endBranch();
      elements.push(child);
      bytes += elementBytes + child.key.length;
    }
    await endBranch();
    return branches;
  }
}

const noBytes = new Uint8Array(0);

function renderPage(number: number, kind: 'branch' | 'leaf', elements: readonly Element[]): Buffer {
  const used = elements.reduce(
    (sum, { key, value }) => sum + elementBytes + key.length + value.length,
    pageHeaderBytes,
  );
  const pages = Math.ceil(used / pageBytes);
  const page = Buffer.alloc(pages * pageBytes);
  page.writeBigUInt64LE(BigInt(number), 0);
  page.writeUInt16LE(pageKind[kind], 8);
  page.writeUInt16LE(elements.length, 10);
  page.writeUInt32LE(pages - 1, 12);
  let data = pageHeaderBytes + elements.length * elementBytes;
  for (const [position, { key, value, page: child, isBucket }] of elements.entries()) {
    const at = pageHeaderBytes + position * elementBytes;
    if (kind === 'branch') {
      page.writeUInt32LE(data - at, at);
      page.writeUInt32LE(key.length, at + 4);
      page.writeBigUInt64LE(BigInt(child ?? 0), at + 8);
    } else {
      page.writeUInt32LE(isBucket === true ? bucketFlag : 0, at);
      page.writeUInt32LE(data - at, at + 4);
      page.writeUInt32LE(key.length, at + 8);
      page.writeUInt32LE(value.length, at + 12);
    }
    page.set(key, data);
    page.set(value, data + key.length);
    data += key.length + value.length;
  }
  return page;
}
