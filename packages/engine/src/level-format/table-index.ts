// The layout of LevelDB's tables. Source: doc/table_format.md and table/table_builder.cc of LevelDB 1.20.
//
//   data blocks   Bloom filter block   meta block, which says where the filter is   index block   footer
//
// The footer has the offset and size of the meta block and of the index block (varints), zeros up to byte 40, and a magic number. The index
// has one entry for each data block: the block's offset and size, under a key that separates it from the next block. Its keys share nothing.

import { compareKeys, successorOf } from '@flotilla/region';
import { firstWhere } from '@flotilla/runtime';
import { hasEnd } from '../byte-order.ts';
import type { KeyRange } from '../key-range.ts';
import { ByteReader, FormatError, keyTagBytes } from './byte-reader.ts';
import { blockTrailerBytes, contentsOf, offsetListOf, type Span } from './table-block.ts';

/** Bytes at the end of a table. */
export const footerBytes = 48;
const magic = Buffer.from('57fb808b247547db', 'hex');

/** Where the two last blocks of a table lie. */
export interface Footer {
  readonly meta: Span;
  readonly index: Span;
}

/** @throws {FormatError} */
export function decodeFooter(bytes: Buffer): Footer {
  if (!bytes.subarray(-magic.length).equals(magic)) throw new FormatError("the footer lacks LevelDB's magic number");
  const reader = new ByteReader(bytes);
  return { meta: readSpan(reader), index: readSpan(reader) };
}

/** The inverse of {@link decodeFooter}. */
export function encodeFooter({ meta, index }: Footer): Buffer {
  const bytes = Buffer.alloc(footerBytes);
  let at = 0;
  for (let value of [meta, index].flatMap(({ offset, length }) => [offset, length - blockTrailerBytes])) {
    for (; value >= 0x80; value = Math.floor(value / 128)) bytes[at++] = (value % 128) | 0x80;
    bytes[at++] = value;
  }
  magic.copy(bytes, footerBytes - magic.length);
  return bytes;
}

/** The index of a table, read where it lies: a large table has thousands of entries, of which a read needs a few. */
export class TableIndex {
  readonly blockCount: number;
  readonly #contents: Buffer;
  readonly #listOffset: number;
  readonly #range: KeyRange;

  /** `block` matches its checksum, and `range` has all keys of the table. @throws {FormatError} */
  constructor(block: Buffer, range: KeyRange) {
    this.#contents = contentsOf(block);
    const list = offsetListOf(this.#contents);
    this.blockCount = list.offset === 0 ? 0 : list.count;
    this.#listOffset = list.offset;
    this.#range = range;
  }

  get byteLength(): number {
    return this.#contents.length;
  }

  spanOf(block: number): Span {
    const { reader, keyBytes } = this.#entry(block);
    reader.skip(keyBytes);
    return readSpan(reader);
  }

  /** The keys that a block may hold. Versions of one key may lie in two blocks, so the ranges of neighbours share a key. */
  rangeOf(block: number): KeyRange {
    const isLast = block === this.blockCount - 1 && hasEnd(this.#range.end);
    return {
      start: block === 0 ? this.#range.start : Buffer.from(this.#separator(block - 1)),
      end: isLast ? this.#range.end : successorOf(this.#separator(block)),
    };
  }

  /** The blocks that may hold keys of a range: from the first number to just before the second. */
  blocksOf({ start, end }: KeyRange): [number, number] {
    return [
      this.#firstReaching(start),
      hasEnd(end) ? Math.min(this.blockCount, this.#firstReaching(end) + 1) : this.blockCount,
    ];
  }

  /** The first block whose separator is not before `key`. */
  #firstReaching(key: Uint8Array): number {
    return firstWhere(0, this.blockCount, (block) => compareKeys(this.#separator(block), key) >= 0);
  }

  #separator(block: number): Buffer {
    const { reader, keyBytes } = this.#entry(block);
    return reader.bytes(keyBytes - keyTagBytes);
  }

  /** A reader at the key of an entry. */
  #entry(block: number): { readonly reader: ByteReader; readonly keyBytes: number } {
    const reader = new ByteReader(this.#contents, this.#contents.readUInt32LE(this.#listOffset + 4 * block));
    reader.varint();
    const keyBytes = reader.varint();
    reader.varint();
    return { reader, keyBytes };
  }
}

function readSpan(reader: ByteReader): Span {
  return { offset: reader.varint(), length: reader.varint() + blockTrailerBytes };
}
