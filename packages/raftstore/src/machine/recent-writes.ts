import type { MachineWrite } from './open-writes.ts';

/** A reader that falls further behind copies the region anew. */
const maxBytes = 64 * 1024 * 1024;
/** What a write takes in memory beside its key and value, roughly. */
const overheadBytes = 128;

/** The writes of one entry of the log. */
export interface EntryWrites {
  readonly writes: MachineWrite[];
  bytes: number;
}

/**
 * What a machine's latest calls have written, for an archive: the log has only the calls. Nothing is kept until somebody asks.
 *
 * Invariant: while `#knownAfter` is set, `#entries` has all writes of the entries behind that index.
 */
export class RecentWrites {
  readonly #entries = new Map<number, EntryWrites>();
  #knownAfter: number | undefined;
  #lastIndex = 0;
  #bytes = 0;

  add(index: number, write: MachineWrite): void {
    this.#lastIndex = index;
    if (this.#knownAfter === undefined || index <= this.#knownAfter) return;
    const bytes = overheadBytes + write.key.length + (write.value?.length ?? 0);
    const entry = this.#entries.getOrInsertComputed(index, () => ({ writes: [], bytes: 0 }));
    entry.writes.push(write);
    entry.bytes += bytes;
    this.#bytes += bytes;
    if (this.#bytes <= maxBytes) return;
    this.#entries.clear();
    this.#knownAfter = undefined;
    this.#bytes = 0;
  }

  /** Keeps writes from now on, and drops those up to `readIndex`. The replica has applied `appliedIndex` at least. */
  follow(readIndex: number, appliedIndex: number): void {
    this.#knownAfter ??= Math.max(this.#lastIndex, appliedIndex);
    for (const [index, { bytes }] of this.#entries) {
      if (index > readIndex) return;
      this.#entries.delete(index);
      this.#bytes -= bytes;
      this.#knownAfter = index;
    }
  }

  /** The writes of an applied entry; `undefined` if they are not known. */
  at(index: number): EntryWrites | undefined {
    if (this.#knownAfter === undefined || index <= this.#knownAfter) return undefined;
    return this.#entries.get(index) ?? { writes: [], bytes: 0 };
  }
}
