// Verifies a table against the checksums that LevelDB writes, and that classic-level never has it compare.
//
// A check is a generator that asks for parts of the file, so that the same code runs within a synchronous read and in the background
// (`table-reads.ts`).
import { compareKeys } from '@flotilla/region';
import { hasEnd } from '../byte-order.ts';
import type { KeyRange } from '../key-range.ts';
import { FormatError, keyTagBytes } from '../level-format/byte-reader.ts';
import { isBlockWhole, type Span, taggedKeysOf } from '../level-format/table-block.ts';
import { decodeFooter, footerBytes, TableIndex } from '../level-format/table-index.ts';

/** Yields the parts of a file that it needs, and is given their bytes, which are valid until it yields again. */
export type Reading<Result> = Generator<Span, Result, Buffer>;

/** What is wrong with a table, and the keys that this may affect. */
export type TableFault = { readonly reason: string; readonly range: KeyRange } & (
  | {
      /** The block's pairs are lost. */
      readonly part: 'data';
      readonly span: Span;
      /** Whether a compaction that takes the block in leaves all keys outside `range` as they should be. */
      readonly isContained: boolean;
    }
  /** No pair is lost, but a lookup may miss one. `span` is all between the data and the index. */
  | { readonly part: 'filter'; readonly span: Span; readonly index: Span }
  /** No block can be found. */
  | { readonly part: 'index' }
);

/** What a check has to know of a table. */
export interface CheckedTable {
  readonly size: number;
  readonly range: KeyRange;
}

/** The parts of a table that are not data. `index` is `undefined` when it is damaged. */
export interface TableFrame {
  readonly index: TableIndex | undefined;
  readonly faults: readonly TableFault[];
}

/** Bytes of data blocks that are read at once. */
const chunkBytes = 1024 * 1024;

/** Verifies a whole table, or the parts that a read of some ranges depends on. */
export function* checkTable(
  table: CheckedTable,
  lastSequence: number,
  ranges: readonly KeyRange[] = [table.range],
): Reading<TableFault[]> {
  const { index, faults } = yield* checkFrame(table);
  const found = [...faults];
  if (index === undefined) return found;
  for (const range of ranges) found.push(...(yield* checkBlocks(index, index.blocksOf(range), lastSequence)));
  return found;
}

/** Verifies footer, index and filter, on which every read of the table depends. */
export function* checkFrame({ size, range }: CheckedTable): Reading<TableFrame> {
  try {
    const footer = decodeFooter(yield { offset: size - footerBytes, length: footerBytes });
    if (endOf(footer.index) !== size - footerBytes) throw new FormatError('the footer does not point at the index');
    const indexBlock = Buffer.from(yield footer.index);
    if (!isBlockWhole(indexBlock)) throw new FormatError("the table's index does not match its checksum");
    const index = new TableIndex(indexBlock, range);
    const offset = index.blockCount === 0 ? 0 : endOf(index.spanOf(index.blockCount - 1));
    const span = { offset, length: footer.index.offset - offset };
    const filterBytes = footer.meta.offset - offset;
    if (filterBytes >= 0 && endOf(footer.meta) === endOf(span)) {
      const blocks = yield span;
      const isFilterWhole = filterBytes === 0 || isBlockWhole(blocks.subarray(0, filterBytes));
      if (isFilterWhole && isBlockWhole(blocks.subarray(filterBytes))) return { index, faults: [] };
    }
    const reason = "the table's Bloom filter does not match its checksum, which the next opening repairs without loss";
    return { index, faults: [{ part: 'filter', span, index: footer.index, reason, range }] };
  } catch (error) {
    if (!(error instanceof FormatError)) throw error;
    return { index: undefined, faults: [{ part: 'index', reason: error.message, range }] };
  }
}

/** Verifies the data blocks from `first` to just before `end`. */
export function* checkBlocks(
  index: TableIndex,
  [first, end]: readonly [number, number],
  lastSequence: number,
): Reading<TableFault[]> {
  const faults: TableFault[] = [];
  if (first >= end) return faults;
  const limit = endOf(index.spanOf(end - 1));
  let chunk: Buffer = Buffer.alloc(0);
  let chunkOffset = 0;
  for (let block = first; block < end; block += 1) {
    const span = index.spanOf(block);
    if (endOf(span) > chunkOffset + chunk.length) {
      chunkOffset = span.offset;
      chunk = yield { offset: span.offset, length: Math.max(span.length, Math.min(chunkBytes, limit - span.offset)) };
    }
    const bytes = chunk.subarray(span.offset - chunkOffset, endOf(span) - chunkOffset);
    if (isBlockWhole(bytes)) continue;
    const range = index.rangeOf(block);
    const reason = `the block at byte ${span.offset} does not match its checksum`;
    faults.push({ part: 'data', span, range, reason, isContained: isContained(bytes, range, lastSequence) });
  }
  return faults;
}

/**
 * A compaction trusts that its input is sorted. A key outside the block's range may hide keys of others, and a sequence number from the
 * future would override later writes. A block that cannot be decoded at all stops the compaction before it has any effect.
 */
function isContained(block: Buffer, { start, end }: KeyRange, lastSequence: number): boolean {
  let before = start;
  try {
    return taggedKeysOf(block).every((tagged) => {
      if (tagged.length < keyTagBytes) return false;
      const key = tagged.subarray(0, -keyTagBytes);
      const tag = tagged.readBigUInt64LE(key.length);
      const isInOrder = compareKeys(before, key) <= 0 && (!hasEnd(end) || compareKeys(key, end) < 0);
      before = key;
      return isInOrder && (tag & 0xffn) <= 1n && tag >> 8n <= BigInt(lastSequence);
    });
  } catch (error) {
    if (error instanceof FormatError) return true;
    throw error;
  }
}

function endOf({ offset, length }: Span): number {
  return offset + length;
}
