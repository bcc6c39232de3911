import { assert, firstWhere } from '@flotilla/runtime';
import type { Latches } from '../latches.ts';
import type { TransactionLimits } from '../limits.ts';
import type { EntryEvent } from '../records/record-changes.ts';
import { Chunk } from './chunk.ts';
import { maxChunkBytes, type NameRange } from './chunk-rows.ts';
import type { Claim, ColumnBudget } from './column-budget.ts';

/** Follows the writes to a range while its rows are read from a snapshot that is taken after the load has begun. */
export interface ChunkLoad {
  /** Keeps a chunk of those rows if it is worth its memory. `unsettled` are the keys of `ChunkRows`. */
  offer(chunk: Chunk, unsettled: readonly string[], claim: Claim): void;
  end(): void;
}

interface FollowedRange extends NameRange {
  readonly changed: Set<string>;
}

/** A load beside more written keys than this keeps nothing. */
const maxChangedBesideLoad = 65_536;

/**
 * The chunks of one region, for one term and one version of that region.
 *
 * Invariant: the chunks do not overlap, and each has heard of every lock and commit in its range that its rows do not show.
 */
export class RegionColumns {
  readonly budget: ColumnBudget;
  readonly #latches: Latches;
  readonly #limits: TransactionLimits;
  /** In the order of their keys. */
  readonly #chunks: Chunk[] = [];
  readonly #loads = new Set<FollowedRange>();
  #isClosed = false;

  constructor(budget: ColumnBudget, latches: Latches, limits: TransactionLimits) {
    this.budget = budget;
    this.#latches = latches;
    this.#limits = limits;
  }

  /** The chunks that have a part of a range, in the direction of a scan. Valid until a chunk is kept or dropped. */
  *within({ from, to }: NameRange, isReverse = false): Generator<Chunk> {
    const chunks = this.#chunks;
    const first = this.#positionOf(from);
    const end = firstWhere(first, chunks.length, (at) => (chunks[at] as Chunk).from >= to);
    for (let at = first; at < end; at += 1) yield chunks[isReverse ? end - 1 - (at - first) : at] as Chunk;
  }

  /** To be called before a write is proposed, while its keys are latched. */
  noteProposed(events: readonly EntryEvent[]): void {
    if (this.#chunks.length === 0 && this.#loads.size === 0) return;
    for (const { name, type } of events) {
      if (type === 'unlocked') continue;
      for (const load of this.#loads) {
        if (name < load.from || name >= load.to) continue;
        if (load.changed.add(name).size > maxChangedBesideLoad) this.#loads.delete(load);
      }
      const chunk = this.#chunks[this.#positionOf(name)];
      if (chunk !== undefined && chunk.from <= name && chunk.noteChanged(name)) this.review(chunk);
    }
  }

  /** Drops a kept chunk that has changed so much that making it again is cheaper, or has outgrown the budget. */
  review(chunk: Chunk): void {
    const { changedKeysPerChunk, rowsPerChunk } = this.#limits;
    if (chunk.changed.size > changedKeysPerChunk || chunk.extent > 2 * rowsPerChunk + 16) this.#drop(chunk);
    else this.budget.noteResized(chunk);
  }

  /**
   * Puts a copy in the place of a kept chunk that has many dead bytes, or that is small enough to be one with its neighbours. The copy serves
   * the snapshot `version` if the chunk does. Returns whether it has done so.
   */
  compact(chunk: Chunk, version: bigint): boolean {
    if (!this.budget.has(chunk)) return false;
    const chunks = this.#chunks;
    const { changedKeysPerChunk, rowsPerChunk } = this.#limits;
    const { names } = chunk.reader;
    const sum = { rows: chunk.rows, bytes: chunk.bytes, changed: chunk.changed.size };
    const joins = (other: Chunk): boolean => {
      if (sum.rows + other.rows > rowsPerChunk || sum.bytes + other.bytes > maxChunkBytes) return false;
      if (sum.changed + other.changed.size > changedKeysPerChunk || other.floor > version) return false;
      if (other.reader.names.length !== names.length || !names.every((name) => other.column(name))) return false;
      sum.rows += other.rows;
      sum.bytes += other.bytes;
      sum.changed += other.changed.size;
      return true;
    };
    let first = this.#positionOf(chunk.from);
    let last = first;
    const isJoined = (lower: number, other: Chunk | undefined) =>
      other !== undefined && chunks[lower]?.to === chunks[lower + 1]?.from && joins(other);
    while (isJoined(first - 1, chunks[first - 1])) first -= 1;
    while (isJoined(last, chunks[last + 1])) last += 1;
    if (first === last && !chunk.isWasteful) return false;
    const parts = chunks.slice(first, last + 1) as [Chunk, ...Chunk[]];
    const copy = Chunk.copyOf(parts, { from: parts[0].from, to: (chunks[last] as Chunk).to });
    for (const part of parts) if (part !== chunk) this.#drop(part);
    this.#replace(chunk, copy);
    return true;
  }

  /** The range may reach beyond the region, and the latches are those of the whole store. */
  beginLoad({ from, to }: NameRange, isInRegion: (name: string) => boolean): ChunkLoad {
    // A write that was proposed earlier holds its latches until every later snapshot shows it.
    const underWay = this.#latches.names().filter((name) => from <= name && name < to && isInRegion(name));
    const load = { from, to, changed: new Set(underWay) };
    if (!this.#isClosed) this.#loads.add(load);
    return {
      offer: (chunk, unsettled, claim) => {
        if (!this.#loads.has(load) || !this.#isWorthKeeping(chunk)) return;
        const changed = [
          ...unsettled,
          ...load.changed.values().filter((name) => chunk.from <= name && name < chunk.to),
        ];
        if (changed.length > this.#limits.changedKeysPerChunk) return;
        for (const name of changed) chunk.noteChanged(name);
        this.#keep(chunk, claim);
      },
      end: () => this.#loads.delete(load),
    };
  }

  /** Drops all chunks, and what the loads under way will bring. */
  clear(): void {
    this.#loads.clear();
    for (const chunk of this.#chunks.splice(0)) this.budget.remove(chunk);
  }

  /** As `clear`, for good: no further write will be told here. */
  close(): void {
    this.#isClosed = true;
    this.clear();
  }

  /** A small chunk is kept only to complete its neighbours. So neither small ranges nor moving bounds break the cache into crumbs. */
  #isWorthKeeping({ from, rows, to }: Chunk): boolean {
    const least = this.#limits.minRowsPerChunk;
    if (rows >= least) return true;
    const at = this.#positionOf(from);
    const [before, behind] = [this.#chunks[at - 1], this.#chunks[at]];
    if (behind !== undefined && behind.from < to) return from <= behind.from && behind.to <= to;
    const neighbours = [before?.to === from ? before : undefined, behind?.from === to ? behind : undefined];
    return (
      neighbours.every((one) => one !== undefined) || neighbours.some((one) => one !== undefined && one.rows >= least)
    );
  }

  /** The chunks in its range give way only if it is admitted, and keep their rows outside that range. */
  #keep(chunk: Chunk, claim: Claim): void {
    while (!this.budget.makeRoom(claim, chunk.bytes)) {
      // The columns of earlier queries must not keep out smaller ones.
      const [largest] = chunk.reader.names.toSorted((one, other) => chunk.bytesOf(other) - chunk.bytesOf(one));
      if (largest === undefined || claim.columns.includes(largest)) return;
      chunk.dropColumn(largest);
    }
    for (const old of [...this.within(chunk)]) {
      const [rest, further] = [
        { from: old.from, to: chunk.from },
        { from: chunk.to, to: old.to },
      ].flatMap((range) => (range.from < range.to ? Chunk.copyOf([old], range) : []));
      if (rest === undefined) this.#drop(old);
      else this.#replace(old, rest);
      if (further !== undefined) this.#insert(further, claim);
    }
    this.#insert(chunk, claim);
  }

  #insert(chunk: Chunk, { owner }: Claim): void {
    const at = this.#positionOf(chunk.from);
    assert((this.#chunks[at]?.from ?? chunk.to) >= chunk.to, 'chunks do not overlap');
    this.#chunks.splice(at, 0, chunk);
    this.budget.add(chunk, owner, (evicted) => this.#drop(evicted));
  }

  #replace(chunk: Chunk, copy: Chunk): void {
    this.#chunks[this.#positionOf(chunk.from)] = copy;
    this.budget.handOver(chunk, copy);
  }

  #drop(chunk: Chunk): void {
    const [dropped] = this.#chunks.splice(this.#positionOf(chunk.from), 1);
    assert(dropped === chunk, 'only a kept chunk is dropped');
    this.budget.remove(chunk);
  }

  /** The position of the first chunk that ends behind a key. */
  #positionOf(name: string): number {
    const chunks = this.#chunks;
    return firstWhere(0, chunks.length, (at) => (chunks[at] as Chunk).to > name);
  }
}
