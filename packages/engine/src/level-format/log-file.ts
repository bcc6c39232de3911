// The format of LevelDB's write-ahead logs and of its manifest. Source: doc/log_format.md and db/log_reader.cc of LevelDB 1.20.
//
// A file is a row of blocks of 32 KiB. A record is cut into fragments so that none crosses a block's end:
//
//   checksum (u32)   length (u16)   type (1 whole, 2 first, 3 middle, 4 last)   data
//
// Numbers are little-endian, and the checksum covers type and data. Fewer than seven bytes at the end of a block are padding.
import { maskedChecksum } from './masked-checksum.ts';

/** Bytes of a block. Behind a fragment that it cannot read, LevelDB goes on with the next block. */
export const logBlockBytes = 32 * 1024;
const headerBytes = 7;
const sectorBytes = 512;
const fragmentType = { whole: 1, first: 2, middle: 3, last: 4 } as const;

/** How far a log file could be read. */
export interface LogExtent {
  /** The offset behind the last whole record. */
  readonly end: number;
  /** The first fragment that could not be read; `undefined` when the file ends with a whole record. */
  readonly fault: LogFault | undefined;
}

/** A fragment that is cut off, or does not match its checksum. */
export interface LogFault {
  readonly offset: number;
  /** Whether a crash explains the fault: the file ends within the record, or a sector of the fragment may never have been written. */
  readonly mayBeTorn: boolean;
}

/** Reads records up to the first fault. `bytes` begin at the offset `base` of the file, where a record begins. */
export function readLogRecords(bytes: Buffer, base = 0, onRecord?: (record: Buffer) => void): LogExtent {
  let end = 0;
  let fragments: Buffer[] = [];
  const stop = (at: number, mayBeTorn: boolean) => ({ end: base + end, fault: { offset: base + at, mayBeTorn } });
  for (let at = 0; end < bytes.length;) {
    const room = logBlockBytes - ((base + at) % logBlockBytes);
    if (room < headerBytes) at += room;
    if (at + headerBytes > bytes.length) return stop(at, true);
    const next = at + headerBytes + bytes.readUInt16LE(at + 4);
    if (next > bytes.length) return stop(at, true);
    const type = bytes[at + 6];
    const begins = type === fragmentType.whole || type === fragmentType.first;
    const isRight = bytes.readUInt32LE(at) === maskedChecksum(bytes.subarray(at + 6, next));
    if (!isRight || begins !== (fragments.length === 0)) return stop(at, hasUnwrittenSector(bytes, base, at, next));
    fragments.push(bytes.subarray(at + headerBytes, next));
    at = next;
    if (type === fragmentType.first || type === fragmentType.middle) continue;
    onRecord?.(Buffer.concat(fragments));
    fragments = [];
    end = next;
  }
  return { end: base + end, fault: undefined };
}

/** A sector that a power cut kept from the disk reads as zeros, from where the file ended before up to the sector's end. */
function hasUnwrittenSector(bytes: Buffer, base: number, from: number, to: number): boolean {
  for (let at = from; at < to;) {
    at += sectorBytes - ((base + at) % sectorBytes);
    if (bytes[Math.min(at, bytes.length) - 1] === 0) return true;
  }
  return false;
}
