// A manifest is a log file whose records are changes to the set of tables. Source: db/version_edit.cc of LevelDB 1.20.
import { successorOf } from '@flotilla/region';
import type { KeyRange } from '../key-range.ts';
import { ByteReader, FormatError, keyTagBytes } from './byte-reader.ts';
import { type LogFault, readLogRecords } from './log-file.ts';

/** A table as the manifest describes it. */
export interface TableFile {
  readonly number: number;
  readonly level: number;
  readonly size: number;
  /** From the table's first key to just behind its last. */
  readonly range: KeyRange & { readonly end: Uint8Array };
}

/** The bytes of the tables that LevelDB has written. */
export interface TableWrites {
  /** Of the tables that write buffers have become. */
  readonly flushedBytes: number;
  /** Of the tables that compactions have made. A table that only moves to another level is not written. */
  readonly rewrittenBytes: number;
}

/** The record that is being read. It names the tables that go before those that come. */
interface Change {
  /** Only a manifest's first record names the comparator. That record lists the tables that were there before. */
  isFirst: boolean;
  readonly removed: Set<number>;
}

const tag = {
  comparator: 1,
  logNumber: 2,
  nextFileNumber: 3,
  lastSequence: 4,
  compactionPointer: 5,
  deletedTable: 6,
  newTable: 7,
  previousLogNumber: 9,
} as const;

/** The name of a numbered file, such as `000012.ldb`. */
export function numberedName(number: number, extension: 'ldb' | 'log'): string {
  return `${String(number).padStart(6, '0')}.${extension}`;
}

/** The numbers of the files with an extension among some names, in rising order. */
export function fileNumbers(names: readonly string[], extension: 'ldb' | 'log'): number[] {
  return names
    .filter((name) => /^\d+\.\w+$/.test(name) && name.endsWith(`.${extension}`))
    .map((name) => Number.parseInt(name, 10))
    .sort((a, b) => a - b);
}

/** What a manifest says, as far as it has been read. */
export class Manifest {
  readonly tables = new Map<number, TableFile>();
  /** The oldest write-ahead log whose writes are in no table yet. */
  logNumber: number | undefined;
  /** No table has a write with a later sequence number. */
  lastSequence = 0;
  /** The offset behind the last record that was read. */
  end = 0;
  readonly writes = { flushedBytes: 0, rewrittenBytes: 0 };

  /** Reads the bytes of the file from `end` on, up to the first fault, which is returned. @throws {FormatError} */
  readMore(bytes: Buffer): LogFault | undefined {
    const { end, fault } = readLogRecords(bytes, this.end, (record) => {
      const change: Change = { isFirst: false, removed: new Set() };
      for (const reader = new ByteReader(record); !reader.isAtEnd;) this.#readField(reader, change);
    });
    this.end = end;
    return fault;
  }

  #readField(reader: ByteReader, change: Change): void {
    switch (reader.varint()) {
      case tag.comparator:
        change.isFirst = true;
        reader.skip(reader.varint());
        return;
      case tag.logNumber:
        this.logNumber = reader.varint();
        return;
      case tag.lastSequence:
        this.lastSequence = reader.varint();
        return;
      case tag.nextFileNumber:
      case tag.previousLogNumber:
        reader.varint();
        return;
      case tag.compactionPointer:
        reader.varint();
        reader.skip(reader.varint());
        return;
      case tag.deletedTable: {
        reader.varint();
        const number = reader.varint();
        this.tables.delete(number);
        change.removed.add(number);
        return;
      }
      case tag.newTable: {
        const [level, number, size] = [reader.varint(), reader.varint(), reader.varint()];
        const range = { start: Buffer.from(readKey(reader)), end: successorOf(readKey(reader)) };
        this.tables.set(number, { number, level, size, range });
        if (change.isFirst || change.removed.has(number)) return;
        this.writes[change.removed.size === 0 ? 'flushedBytes' : 'rewrittenBytes'] += size;
        return;
      }
      default:
        throw new FormatError('a record has a field that LevelDB does not write');
    }
  }
}

function readKey(reader: ByteReader): Buffer {
  return reader.bytes(reader.varint()).subarray(0, -keyTagBytes);
}
