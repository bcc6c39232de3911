import type { CoordinationMachineConfig } from './machine-config.ts';
import { initialRevision, type MvccStore } from './mvcc-store.ts';

type RetentionConfig = Pick<
  Required<CoordinationMachineConfig>,
  'retainedRevisions' | 'retainedMs' | 'retainedHeapBytes'
>;

/** History goes a tenth at a time: each compaction is a write of its own. */
const parts = 10;

/**
 * Decides how far a leader compacts. Revisions carry no time, so every replica notes by its own clock which revision it had when; the
 * decision reaches the others as an ordinary compaction in the log. After a start, the history that was loaded counts as new.
 */
export class Retention {
  readonly #config: RetentionConfig;
  /** Notes that are younger than the retention, the oldest first. */
  readonly #notes: { readonly atMs: number; readonly revision: number }[] = [];
  /** The newest revision that the store had a whole retention ago. */
  #aged = 0;

  constructor(config: RetentionConfig) {
    this.#config = config;
  }

  /** To be called on every replica, since each may come to lead. */
  note(revision: number, nowMs: number): void {
    const { retainedMs } = this.#config;
    const notes = this.#notes;
    const last = notes.at(-1);
    if (last === undefined || nowMs - last.atMs >= retainedMs / parts) notes.push({ atMs: nowMs, revision });
    for (let first = notes[0]; first !== undefined && nowMs - first.atMs >= retainedMs; first = notes[0]) {
      this.#aged = first.revision;
      notes.shift();
    }
  }

  /** The revision to compact at now, if any. */
  due(store: MvccStore): number | undefined {
    const { retainedRevisions, retainedHeapBytes } = this.#config;
    if (retainedRevisions === 0) return undefined;
    const oldest = Math.max(store.compactRevision, initialRevision);
    const least = Math.max(1, Math.ceil(retainedRevisions / parts));
    const byCount = store.revision - retainedRevisions;
    const isCrowded = store.heapBytes > retainedHeapBytes;
    const byMemory = isCrowded ? oldest + Math.max(least, Math.ceil((byCount - oldest) / parts)) : 0;
    const revision = Math.min(byCount, Math.max(this.#aged, byMemory));
    return revision - oldest >= least ? revision : undefined;
  }
}
