import { compareKeys } from '@flotilla/region';
import { firstWhere } from '@flotilla/runtime';
import { type KeyRange, rangesOverlap } from '../key-range.ts';
import type { TableFile } from '../level-format/manifest.ts';
import type { TableIndex } from '../level-format/table-index.ts';
import type { DatabasePaths } from './database-paths.ts';
import { checkBlocks, checkFrame, type TableFault } from './table-check.ts';
import { readTableSync } from './table-reads.ts';

/** The indexes that are kept in memory. Beyond this size all are dropped, and read again when they are needed. */
const maxIndexBytes = 32 * 1024 * 1024;

/** A table whose frame is verified, with a 1 for each block that is. */
interface Progress {
  readonly index: TableIndex;
  readonly isVerified: Uint8Array;
}

/**
 * The tables that the opening of a large database has left unverified. Until the background has come to such a table, each read
 * verifies the blocks that it depends on.
 */
export class UnverifiedTables {
  readonly #paths: DatabasePaths;
  readonly #lastSequence: number;
  readonly #waiting: Map<number, TableFile>;
  /** The tables of each level as they were at the opening: in the order of their keys, and without overlap. Those of level 0 stand alone. */
  #levels: TableFile[][] = [];
  readonly #progress = new Map<number, Progress>();
  #indexBytes = 0;

  /** No table has a write with a later sequence number than `lastSequence`. */
  constructor(paths: DatabasePaths, tables: readonly TableFile[], lastSequence: number) {
    this.#paths = paths;
    this.#lastSequence = lastSequence;
    this.#waiting = new Map(tables.map((table) => [table.number, table]));
    const sorted = tables.toSorted((a, b) => compareKeys(a.range.start, b.range.start));
    for (const level of new Set(tables.map((table) => table.level))) {
      const ofLevel = sorted.filter((table) => table.level === level);
      this.#levels.push(...(level === 0 ? ofLevel.map((table) => [table]) : [ofLevel]));
    }
  }

  get isEmpty(): boolean {
    return this.#waiting.size === 0;
  }

  /** The next table to be verified as a whole. */
  get next(): TableFile | undefined {
    return this.#waiting.values().next().value;
  }

  /** Notes that a table has been verified as a whole, and its damage recorded. */
  delete(number: number): void {
    this.#waiting.delete(number);
    this.#indexBytes -= this.#progress.get(number)?.index.byteLength ?? 0;
    this.#progress.delete(number);
    if (this.isEmpty) this.#levels = [];
  }

  /** Verifies what a read of the range depends on, and calls `onFaults` for each table with faults. */
  verify(range: KeyRange, onFaults: (table: TableFile, faults: readonly TableFault[]) => void): void {
    for (const level of this.#levels) {
      for (let at = firstEndingAfter(level, range.start); at < level.length; at += 1) {
        const table = level[at] as TableFile;
        if (!rangesOverlap(table.range, range)) break;
        const faults = this.#waiting.has(table.number) ? this.#verifyTable(table, range) : [];
        if (faults.length > 0) onFaults(table, faults);
      }
    }
  }

  #verifyTable(table: TableFile, range: KeyRange): readonly TableFault[] {
    const files = [this.#paths.table(table.number), this.#paths.link(table.number)];
    let progress = this.#progress.get(table.number);
    if (progress === undefined) {
      const frame = readTableSync(files, checkFrame(table));
      if (frame?.index === undefined || frame.faults.length > 0) return frame?.faults ?? [];
      progress = this.#remember(table, frame.index);
    }
    const blocks = progress.index.blocksOf(range);
    if (!progress.isVerified.subarray(...blocks).includes(0)) return [];
    const faults = readTableSync(files, checkBlocks(progress.index, blocks, this.#lastSequence)) ?? [];
    if (faults.length === 0) progress.isVerified.fill(1, ...blocks);
    return faults;
  }

  #remember(table: TableFile, index: TableIndex): Progress {
    if (this.#indexBytes > maxIndexBytes) {
      this.#progress.clear();
      this.#indexBytes = 0;
    }
    const progress = { index, isVerified: new Uint8Array(index.blockCount) };
    this.#progress.set(table.number, progress);
    this.#indexBytes += index.byteLength;
    return progress;
  }
}

function firstEndingAfter(level: readonly TableFile[], key: Uint8Array): number {
  return firstWhere(0, level.length, (index) => compareKeys((level[index] as TableFile).range.end, key) > 0);
}
