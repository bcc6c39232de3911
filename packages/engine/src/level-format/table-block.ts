// The blocks of LevelDB's tables. Source: doc/table_format.md, table/format.cc and table/block.cc of LevelDB 1.20.
//
//   block      contents   compression (0 none, 1 snappy)   checksum of both (u32)
//   contents   entries    offsets of the entries that share nothing with the one before (u32 each)   their count (u32)
//   entry      bytes shared with the key before, further bytes of the key, bytes of the value (varints)   key's rest   value
// @ts-expect-error The package has no types.
import snappy from 'snappyjs';
import { ByteReader, FormatError } from './byte-reader.ts';
import { maskedChecksum } from './masked-checksum.ts';

/** Where a block lies in its table. `length` includes the compression's byte and the checksum. */
export interface Span {
  readonly offset: number;
  readonly length: number;
}

/** Throws if the data are not Snappy's, or would be longer than `maxLength`. */
const uncompress: (compressed: Buffer, maxLength: number) => Buffer = snappy.uncompress;

/** Bytes behind the contents of a block. */
export const blockTrailerBytes = 5;
/** Snappy cannot make data smaller than a twenty-second of their size, so a block that claims more is damaged. */
const maxCompressionRatio = 32;

/** Whether a block matches its checksum. */
export function isBlockWhole(block: Buffer): boolean {
  const covered = block.length - 4;
  return covered > 0 && block.readUInt32LE(covered) === maskedChecksum(block.subarray(0, covered));
}

/** A valid block of the given length that has no entries: LevelDB ignores the contents when the count at their end is 0. */
export function emptyBlock(length: number): Buffer {
  const block = Buffer.alloc(length);
  block.writeUInt32LE(maskedChecksum(block.subarray(0, -4)), length - 4);
  return block;
}

/** The contents of a block, uncompressed. @throws {FormatError} */
export function contentsOf(block: Buffer): Buffer {
  const stored = block.subarray(0, -blockTrailerBytes);
  const compression = block[stored.length];
  if (compression === 0) return stored;
  if (compression !== 1) throw new FormatError('a block has an unknown compression');
  try {
    return uncompress(stored, stored.length * maxCompressionRatio);
  } catch (cause) {
    throw new FormatError('a block cannot be uncompressed', { cause });
  }
}

/** How many offsets the contents of a block list, and where that list begins. @throws {FormatError} */
export function offsetListOf(contents: Buffer): { readonly count: number; readonly offset: number } {
  const count = contents.length < 4 ? 1 : contents.readUInt32LE(contents.length - 4);
  const offset = contents.length - 4 * (count + 1);
  if (offset < 0) throw new FormatError('a block is shorter than its list of entries');
  return { count, offset };
}

/** The keys of a block with their tags, as a compaction meets them. @throws {FormatError} where LevelDB reports an error too. */
export function taggedKeysOf(block: Buffer): Buffer[] {
  const contents = contentsOf(block);
  const list = offsetListOf(contents);
  const keys: Buffer[] = [];
  if (list.count === 0) return keys;
  const reader = new ByteReader(contents, contents.readUInt32LE(list.offset), list.offset);
  for (let key = Buffer.alloc(0); !reader.isAtEnd; keys.push(key)) {
    const [shared, further, valueBytes] = [reader.varint(), reader.varint(), reader.varint()];
    if (shared > key.length) throw new FormatError('a key shares more bytes than the key before it has');
    key = Buffer.concat([key.subarray(0, shared), reader.bytes(further)]);
    reader.skip(valueBytes);
  }
  return keys;
}
