import type { Entry } from '@flotilla/raft';
import { assert, unpooled } from '@flotilla/runtime';

const dropped: Entry = { type: 'normal', index: 0, term: 0, data: new Uint8Array(0) };

/**
 * The newest entries of one region's log, for the core, which reads what followers still need.
 *
 * Invariant: indexes are consecutive. Bounded in bytes, except that entries whose write is under way stay: the disk cannot
 * give them back yet.
 */
export class EntryCache {
  readonly #maxBytes: number;
  #entries: Entry[] = [];
  #front = 0;
  #bytes = 0;
  #unpooledIndex = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Bytes of payloads held. */
  get byteLength(): number {
    return this.#bytes;
  }

  /** Index of the oldest entry held; `undefined` when there is none. */
  get firstIndex(): number | undefined {
    return this.#entries[this.#front]?.index;
  }

  get(index: number): Entry | undefined {
    const first = this.firstIndex;
    if (first === undefined || index < first) return undefined;
    return this.#entries[this.#front + index - first];
  }

  /** Appends entries; those it held from their first index on are replaced. */
  append(entries: readonly Entry[]): void {
    const next = entries[0];
    if (next === undefined) return;
    const last = this.#entries.at(-1);
    if (last !== undefined && this.#entries.length > this.#front) {
      assert(next.index <= last.index + 1, 'the entry cache has no gaps', { last: last.index, next: next.index });
      this.#truncateFrom(next.index);
    }
    for (const entry of entries) {
      this.#entries.push(entry);
      this.#bytes += entry.data.length;
    }
  }

  /** Drops entries up to `index`, both for a compacted log and for one that is replaced by a snapshot. */
  dropThrough(index: number): void {
    for (let entry = this.#entries[this.#front]; entry !== undefined; entry = this.#entries[this.#front]) {
      if (entry.index > index) break;
      this.#drop(entry);
    }
    this.#shrink();
  }

  /** Gives the entries up to `index`, which are applied, memory of their own. A region that comes to rest keeps them for good. */
  unpoolThrough(index: number): void {
    for (let at = this.#front; at < this.#entries.length; at += 1) {
      const entry = this.#entries[at] as Entry;
      if (entry.index > index) break;
      if (entry.index > this.#unpooledIndex) this.#entries[at] = { ...entry, data: unpooled(entry.data) };
    }
    this.#unpooledIndex = index;
  }

  /** Drops the oldest entries while there is too much, none above `persistedIndex`. */
  trim(persistedIndex: number): void {
    for (let entry = this.#entries[this.#front]; entry !== undefined; entry = this.#entries[this.#front]) {
      if (this.#bytes <= this.#maxBytes || entry.index > persistedIndex) break;
      this.#drop(entry);
    }
    this.#shrink();
  }

  #truncateFrom(index: number): void {
    for (let last = this.#entries.at(-1); last !== undefined; last = this.#entries.at(-1)) {
      if (this.#entries.length <= this.#front || last.index < index) break;
      this.#entries.pop();
      this.#bytes -= last.data.length;
    }
  }

  #drop(entry: Entry): void {
    // The slot stays until the array shrinks, and must not keep the payload alive.
    this.#entries[this.#front] = dropped;
    this.#front += 1;
    this.#bytes -= entry.data.length;
  }

  #shrink(): void {
    if (this.#front === 0 || this.#front * 2 < this.#entries.length) return;
    this.#entries = this.#entries.slice(this.#front);
    this.#front = 0;
  }
}
