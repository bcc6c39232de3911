// Before a leader writes a row of an index, it reads the row's head, and for a new row finds none. These reads are up to a tenth of a
// backfill's work. So the leader keeps a Bloom filter of the rows of each index that is written much while it still has few rows in the region.
import { indexJobsPrefix, keyOfText, keyText, prefixEnd } from '@flotilla/region';
import { assert, type Clock, fnv32OfText } from '@flotilla/runtime';
import { pooledUserKeyOf } from '@flotilla/txn-format';
import type { TransactionLimits } from '../limits.ts';
import { rangeWithin } from '../records/key-walk.ts';
import { RecordCursor } from '../records/record-cursor.ts';
import type { RecordSnapshot } from '../region-storage.ts';

const rowsText = keyText(indexJobsPrefix).slice(0, -1);
const indexIdBytes = 8;
/** A leader that has met more indexes in one region counts their rows anew. */
const maxIndexes = 256;
/** A filter gives way to another one only after this time without a write, so that many indexes do not take turns. */
const idleMs = 10_000;

/** The rows that one index may have in one region, by their `keyText`. */
class RowFilter {
  /** The `keyText` with which the index's rows begin. */
  readonly prefix: string;
  /** An index with too many rows to read is `givenUp` until the region's next leader. */
  state: 'unknown' | 'loading' | 'complete' | 'givenUp' = 'unknown';
  writtenRows = 0;
  writtenAtMs = 0;
  /** Invariant: in the state `complete`, it has at least the rows that have a record or may get one by a write under way. */
  words: Int32Array | undefined;

  constructor(prefix: string) {
    this.prefix = prefix;
  }

  add(name: string): void {
    const { words } = this;
    if (words === undefined) return;
    const hash = this.#hashOf(name);
    const at = hash & (words.length - 1);
    words[at] = (words[at] as number) | bitsOf(hash);
  }

  lacks(name: string): boolean {
    const { words } = this;
    if (this.state !== 'complete' || words === undefined) return false;
    const hash = this.#hashOf(name);
    return (bitsOf(hash) & ~(words[hash & (words.length - 1)] as number)) !== 0;
  }

  drop(state: 'unknown' | 'givenUp'): void {
    this.state = state;
    this.writtenRows = 0;
    this.words = undefined;
  }

  #hashOf(name: string): number {
    const hash = fnv32OfText(name, this.prefix.length);
    return hash ^ (hash >>> 15);
  }
}

/** The three bits of a row. They lie in one word, so that a row costs one access to memory. */
function bitsOf(hash: number): number {
  const mixed = Math.imul(hash, 0x9e3779b1);
  return (1 << (mixed >>> 27)) | (1 << (mixed >>> 22)) | (1 << (mixed >>> 17));
}

/** Bounds the memory of the filters of all regions of a store. */
export class RowFilterRoom {
  readonly limits: TransactionLimits;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  #filters: RowFilter[] = [];

  constructor(limits: TransactionLimits, clock: Pick<Clock, 'monotonicMs'>) {
    this.limits = limits;
    this.clock = clock;
  }

  /** Gives a filter its memory, unless all is taken by filters that are in use. */
  admit(filter: RowFilter): void {
    const idleSinceMs = this.clock.monotonicMs() - idleMs;
    this.#filters = this.#filters.filter(({ words }) => words !== undefined);
    if (this.#filters.length >= this.limits.rowFilters) {
      const idle = this.#filters.findIndex(({ writtenAtMs }) => writtenAtMs <= idleSinceMs);
      if (idle < 0) return;
      this.#filters.splice(idle, 1)[0]?.drop('unknown');
    }
    this.#filters.push(filter);
    filter.words = new Int32Array(this.limits.rowFilterBytes / Int32Array.BYTES_PER_ELEMENT);
  }
}

/** Tells of rows in one region that they have no record. The leader reads an index's rows once, and follows its own writes from then on. */
export class RowFilters {
  readonly #room: RowFilterRoom;
  readonly #filters = new Map<string, RowFilter>();
  /** Rows mostly come in the order of their keys. */
  #last: RowFilter | undefined;
  #due: RowFilter | undefined;

  constructor(room: RowFilterRoom) {
    this.#room = room;
  }

  /** Whether an index is written enough for `load`. */
  get isDue(): boolean {
    return this.#due !== undefined;
  }

  /** Whether the key with this `keyText` certainly has no record in a view of the region as it is now. */
  isAbsent(name: string): boolean {
    return this.#filters.size > 0 && this.#filterOf(name, false)?.lacks(name) === true;
  }

  /** To be called with the latched keys before a write is proposed. */
  noteProposed(names: readonly string[]): void {
    const { clock, limits } = this.#room;
    let nowMs: number | undefined;
    if (limits.rowFilters === 0) return;
    for (const name of names) {
      const filter = this.#filterOf(name, true);
      if (filter === undefined) continue;
      nowMs ??= clock.monotonicMs();
      filter.add(name);
      filter.writtenAtMs = nowMs;
      if (filter.state === 'unknown' && ++filter.writtenRows >= limits.rowsBeforeFilter) this.#due = filter;
    }
  }

  /** Reads the rows of the index that is due. `open` must take its snapshot when all writes that are under way at its call have ended. */
  async load(open: () => Promise<RecordSnapshot | undefined>): Promise<void> {
    const filter = this.#due;
    this.#due = undefined;
    if (filter === undefined) return;
    assert(filter.state === 'unknown', 'a filter gets empty memory only while no reader believes it');
    filter.writtenRows = 0;
    this.#room.admit(filter);
    const { words } = filter;
    if (words === undefined) return;
    filter.state = 'loading';
    // The filter may give way meanwhile, and even begin to load again.
    const isLoading = (): boolean => filter.words === words && filter.state === 'loading';
    let snapshot: RecordSnapshot | undefined;
    try {
      snapshot = await open();
      const isWhole = snapshot && (await this.#read(snapshot, filter));
      if (isWhole === true && isLoading()) filter.state = 'complete';
      else if (isWhole === false && isLoading()) filter.drop('givenUp');
    } finally {
      if (isLoading()) filter.drop('unknown');
      await snapshot?.close();
    }
  }

  /** Resolves with false if the index has too many rows. Every key that has a lock or a version has a record in the write family. */
  async #read(snapshot: RecordSnapshot, filter: RowFilter): Promise<boolean> {
    const start = keyOfText(filter.prefix);
    const range = rangeWithin(snapshot, start, prefixEnd(start));
    const records = new RecordCursor(snapshot, 'write', { ...range, isReverse: false, pagePairs: 256 });
    for (let passed = 0; passed <= this.#room.limits.rowsReadForFilter; passed += 1, records.advance()) {
      if (records.needsLoad) await records.load();
      if (records.current === undefined) return true;
      const row = pooledUserKeyOf(records.current.key);
      if (row !== undefined) filter.add(keyText(row));
    }
    return false;
  }

  #filterOf(name: string, mayCreate: boolean): RowFilter | undefined {
    if (name[rowsText.length - 1] !== rowsText.at(-1)) return undefined;
    if (this.#last !== undefined && name.slice(0, this.#last.prefix.length) === this.#last.prefix) return this.#last;
    const prefix = indexPrefixOf(name);
    if (prefix === undefined) return undefined;
    let filter = this.#filters.get(prefix);
    if (filter === undefined && mayCreate) {
      if (this.#filters.size >= maxIndexes) this.#forgetAll();
      filter = new RowFilter(prefix);
      this.#filters.set(prefix, filter);
    }
    this.#last = filter;
    return filter;
  }

  #forgetAll(): void {
    for (const filter of this.#filters.values()) filter.drop('unknown');
    this.#filters.clear();
    this.#due = undefined;
  }
}

/** The beginning of a row's `keyText` up to the index's id. All keys that begin so give the same. */
function indexPrefixOf(name: string): string | undefined {
  const nameEnd = name.startsWith(rowsText) ? name.indexOf('\xff', rowsText.length) : -1;
  const length = nameEnd + 1 + indexIdBytes;
  return nameEnd > rowsText.length && name.length >= length ? name.slice(0, length) : undefined;
}
