// The bytes of a log's segment files. Numbers are unsigned and big-endian.
//
//   segment   header, zeros up to 512, then records one behind the other, then zeros
//   header    "FLOTLOG" 01, segment number (8), salt (4), CRC32C of all before (4)
//   record    CRC32C of the rest, begun with the salt (4), payload's length (4), sequence number (8), payload
//   payload   operations: kind (1), key's length (2), value's length (4), key, value
//
// Sequence numbers go up by one from record to record, across segments too. With the salt in its checksum no record counts in
// another segment: not one that a recycled file still has, and not one that a user has put into a value.
//
// A record's first operation deletes the empty key, and its value (6) is the number of the oldest segment that is still needed. So the
// loss of that segment shows. Records of earlier versions lack this operation, and those versions read it as one without effect.
import { crc32c } from '@flotilla/runtime';
import type { KeyRange } from '../engine.ts';
import { OperationBatch } from '../write-batch.ts';

/** Bytes that a disk writes as a whole or not at all. */
export const sectorBytes = 512;
/** Where the records of a segment begin. */
export const recordsStart = sectorBytes;

const magic = Buffer.from('FLOTLOG\x01', 'latin1');
const headerBytes = 24;
const recordHeaderBytes = 16;
const operationHeaderBytes = 7;
const kinds = { put: 0, delete: 1, deleteRange: 2 } as const;

const segmentNumberBytes = 6;
const noKey = new Uint8Array(0);

/** Bytes searched at once. A sequence number that spans two pieces is found in the first, which extends 7 bytes further. */
const searchedBytes = 64 * 1024;
const zeros = Buffer.alloc(searchedBytes + 7);
/** A search gives up when it has computed checksums of so many times the file's bytes. Only values made to look like records get so far. */
const searchEffort = 16;

/** The header of a segment. */
export interface SegmentHeader {
  readonly number: number;
  readonly salt: number;
}

/** The first sector of a segment. */
export function encodeSegmentHeader({ number, salt }: SegmentHeader): Buffer {
  const bytes = Buffer.alloc(sectorBytes);
  magic.copy(bytes);
  bytes.writeBigUInt64BE(BigInt(number), 8);
  bytes.writeUInt32BE(salt, 16);
  bytes.writeUInt32BE(crc32c(bytes.subarray(0, 20)), 20);
  return bytes;
}

/** The header that a segment begins with; `undefined` when it has none, or a damaged one. */
export function decodeSegmentHeader(bytes: Buffer): SegmentHeader | undefined {
  if (bytes.length < headerBytes || !bytes.subarray(0, magic.length).equals(magic)) return undefined;
  if (crc32c(bytes.subarray(0, 20)) !== bytes.readUInt32BE(20)) return undefined;
  return { number: Number(bytes.readBigUInt64BE(8)), salt: bytes.readUInt32BE(16) };
}

/** The change that one write makes: a batch, or the deletion of a range. */
export type LogChange = OperationBatch | { readonly range: KeyRange };

/** Hears of the operations of a record; `position` is where the value lies in the segment. */
export interface LogTarget {
  put(key: Uint8Array, position: number, length: number): void;
  delete(key: Uint8Array): void;
  deleteRange(range: KeyRange): void;
}

/** Builds records in a buffer of its own, which grows as need be and is used again for each. */
export class RecordBuilder {
  #bytes = Buffer.allocUnsafeSlow(64 * 1024);
  #length = recordHeaderBytes;
  readonly #oldestSegment = Buffer.alloc(segmentNumberBytes);

  /** Bytes of the record so far. */
  get length(): number {
    return this.#length;
  }

  /** Begins the next record; the last one's bytes may change from now on. No segment before `oldestSegment` has live data. */
  begin(oldestSegment: number): void {
    this.#length = recordHeaderBytes;
    this.#oldestSegment.writeUIntBE(oldestSegment, 0, segmentNumberBytes);
    this.#operation(kinds.delete, noKey, this.#oldestSegment);
  }

  add(change: LogChange): void {
    if (!(change instanceof OperationBatch)) {
      this.#operation(kinds.deleteRange, change.range.start, change.range.end);
      return;
    }
    const { operations } = change;
    for (let index = 0; index < operations.length; index += 2) {
      const value = operations[index + 1];
      this.#operation(value === undefined ? kinds.delete : kinds.put, operations[index] as Uint8Array, value);
    }
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.#operation(kinds.put, key, value);
  }

  /** The whole record, valid until the next `begin`. */
  finish(sequence: number, salt: number): Buffer {
    const record = this.#bytes.subarray(0, this.#length);
    record.writeUInt32BE(this.#length - recordHeaderBytes, 4);
    record.writeUInt32BE(Math.floor(sequence / 2 ** 32), 8);
    record.writeUInt32BE(sequence >>> 0, 12);
    record.writeUInt32BE(crc32c(record.subarray(4), salt), 0);
    return record;
  }

  #operation(kind: number, key: Uint8Array, value: Uint8Array | undefined): void {
    const valueLength = value?.length ?? 0;
    let at = this.#length;
    const end = at + operationHeaderBytes + key.length + valueLength;
    if (end > this.#bytes.length) this.#grow(end);
    const bytes = this.#bytes;
    bytes[at] = kind;
    bytes[at + 1] = key.length >>> 8;
    bytes[at + 2] = key.length;
    bytes[at + 3] = valueLength >>> 24;
    bytes[at + 4] = valueLength >>> 16;
    bytes[at + 5] = valueLength >>> 8;
    bytes[at + 6] = valueLength;
    at += operationHeaderBytes;
    bytes.set(key, at);
    if (value !== undefined) bytes.set(value, at + key.length);
    this.#length = end;
  }

  #grow(needed: number): void {
    const grown = Buffer.allocUnsafeSlow(Math.max(needed, this.#bytes.length * 2));
    this.#bytes.copy(grown, 0, 0, this.#length);
    this.#bytes = grown;
  }
}

/** Where the record of `sequence` that begins at `position` ends; `undefined` when there is none, or not a whole one. */
export function endOfRecord(bytes: Buffer, position: number, sequence: number, salt: number): number | undefined {
  const end = declaredEnd(bytes, position);
  if (end === undefined || sequenceAt(bytes, position) !== sequence) return undefined;
  return crc32c(bytes.subarray(position + 4, end), salt) === bytes.readUInt32BE(position) ? end : undefined;
}

/** The sequence number of the record with which a segment begins; `undefined` when there is no whole one. */
export function firstSequenceOf(bytes: Buffer, salt: number): number | undefined {
  if (declaredEnd(bytes, recordsStart) === undefined) return undefined;
  const sequence = sequenceAt(bytes, recordsStart);
  return endOfRecord(bytes, recordsStart, sequence, salt) === undefined ? undefined : sequence;
}

/** The oldest segment that was needed when a whole record was written; `undefined` for a record of an earlier version. */
export function oldestSegmentOf(bytes: Buffer, position: number): number | undefined {
  const at = position + recordHeaderBytes;
  const isNamed = bytes[at] === kinds.delete && bytes.readUInt16BE(at + 1) === 0;
  return isNamed ? bytes.readUIntBE(at + operationHeaderBytes, segmentNumberBytes) : undefined;
}

/** The checksum by which a value is verified when it is read alone. It is signed, because V8 then stores it without a heap object. */
export function valueChecksum(value: Uint8Array): number {
  return value.length === 0 ? 0 : crc32c(value) | 0;
}

/** Tells `target` the operations of a whole record, in order. Keys are copies. */
export function replayRecord(bytes: Buffer, position: number, end: number, target: LogTarget): void {
  for (let at = position + recordHeaderBytes; at < end;) {
    const kind = bytes[at];
    const keyEnd = at + operationHeaderBytes + bytes.readUInt16BE(at + 1);
    const valueLength = bytes.readUInt32BE(at + 3);
    const key = copyOf(bytes, at + operationHeaderBytes, keyEnd);
    if (kind === kinds.put) target.put(key, keyEnd, valueLength);
    else if (kind === kinds.delete) {
      if (key.length > 0) target.delete(key);
    } else {
      const limit = copyOf(bytes, keyEnd, keyEnd + valueLength);
      target.deleteRange({ start: key, end: limit });
    }
    at = keyEnd + valueLength;
  }
}

/**
 * Whether what lies at `position`, which is no whole record, is what an interrupted write leaves: a part of its sectors is as it was
 * before, all zeros. Anything else was written as a whole once and has changed since.
 */
export function isTorn(bytes: Buffer, position: number): boolean {
  const end = declaredEnd(bytes, position) ?? Math.min(bytes.length, position + recordHeaderBytes);
  for (let from = position; from < end;) {
    const to = Math.min(end, (Math.floor(from / sectorBytes) + 1) * sectorBytes);
    if (isZero(bytes, from, to)) return true;
    from = to;
  }
  return position >= bytes.length;
}

/** Whether a file ends too early for the record at `position`. A record is written only where a sector of zeros follows it. */
export function isCutShort(bytes: Buffer, position: number): boolean {
  if (position + sectorBytes > bytes.length) return position > recordsStart;
  return position + recordHeaderBytes + bytes.readUInt32BE(position + 4) > bytes.length;
}

/** The sequence number of the first whole record at `position` or anywhere behind it that has `lowest` or a later number. */
export function findRecord(bytes: Buffer, position: number, lowest: number, salt: number): number | undefined {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const mostRecords = Math.floor(bytes.length / recordHeaderBytes);
  const lastStart = bytes.length - recordHeaderBytes - operationHeaderBytes;
  const lowestBits = lowest | 0;
  let effort = searchEffort * bytes.length;
  for (let from = position; from <= lastStart; from += searchedBytes) {
    const block = bytes.subarray(from + 8, from + 8 + zeros.length);
    // Most of it is zeros, which compare faster than they are searched.
    if (block.equals(zeros.subarray(0, block.length))) continue;
    for (let at = from, to = Math.min(lastStart + 1, from + searchedBytes); at < to; at += 1) {
      const ahead = (view.getInt32(at + 12) - lowestBits) | 0;
      if (ahead < 0 || ahead > mostRecords || !looksLikeRecord(bytes, at, lowest + ahead)) continue;
      if (endOfRecord(bytes, at, lowest + ahead, salt) !== undefined) return lowest + ahead;
      effort -= view.getUint32(at + 4);
      if (effort < 0) return undefined;
    }
  }
  return undefined;
}

/** What can be said without a checksum: the sequence number is right, and the first operation fits. */
function looksLikeRecord(bytes: Buffer, position: number, sequence: number): boolean {
  const end = declaredEnd(bytes, position);
  const at = position + recordHeaderBytes;
  if (sequenceAt(bytes, position) !== sequence || end === undefined) return false;
  const length = bytes.readUInt16BE(at + 1) + bytes.readUInt32BE(at + 3);
  return bytes.readUInt8(at) <= kinds.deleteRange && at + operationHeaderBytes + length <= end;
}

/** Copies a key. Keys of a log are short, so that a loop is faster than `slice`. */
function copyOf(bytes: Buffer, from: number, to: number): Uint8Array {
  const copy = new Uint8Array(to - from);
  for (let at = from; at < to; at += 1) copy[at - from] = bytes[at] as number;
  return copy;
}

function declaredEnd(bytes: Buffer, position: number): number | undefined {
  if (position + recordHeaderBytes > bytes.length) return undefined;
  const length = bytes.readUInt32BE(position + 4);
  const end = position + recordHeaderBytes + length;
  return length === 0 || end > bytes.length ? undefined : end;
}

function sequenceAt(bytes: Buffer, position: number): number {
  return bytes.readUInt32BE(position + 8) * 2 ** 32 + bytes.readUInt32BE(position + 12);
}

function isZero(bytes: Buffer, from: number, to: number): boolean {
  for (let at = from; at < to; at += 1) if (bytes[at] !== 0) return false;
  return true;
}
