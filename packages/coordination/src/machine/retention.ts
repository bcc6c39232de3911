import type { MachineNotes } from '@flotilla/raftstore';
import type { Clock } from '@flotilla/runtime';
import type { CoordinationMachineConfig } from './machine-config.ts';
import { initialRevision, type MvccStore } from './mvcc-store.ts';

type RetentionConfig = Pick<
  Required<CoordinationMachineConfig>,
  'retainedRevisions' | 'retainedMs' | 'retainedHeapBytes'
>;

/** History goes a tenth at a time: each compaction is a write of its own. */
const parts = 10;
/** A process outlives a shorter retention, so its notes are not saved. */
const leastSavedMs = 60_000;

/** The store had this revision at this time. */
interface Note {
  readonly atMs: number;
  readonly revision: number;
}

/** The notes as they outlast a restart, with times of the wall clock. */
interface SavedNotes {
  readonly aged: number;
  readonly notes: readonly Note[];
}

/**
 * Decides how far a leader compacts. Revisions carry no time, so every replica notes by its own clock which revision it had when; the
 * decision reaches the others as an ordinary compaction in the log. The notes are saved, so that history also ages across restarts.
 * Without saved notes, the history that was loaded counts as new.
 */
export class Retention {
  readonly #config: RetentionConfig;
  /** Notes that are younger than the retention, the oldest first. */
  readonly #notes: Note[] = [];
  /** The newest revision that the store had a whole retention ago. */
  #aged = 0;
  readonly #clock: Clock;
  readonly #file: MachineNotes | undefined;
  /** The end of the line of the file's one reading and its writings. */
  #saving: Promise<void> | undefined;

  constructor(config: RetentionConfig, clock: Clock, file?: MachineNotes) {
    this.#config = config;
    this.#clock = clock;
    this.#file = config.retainedMs >= leastSavedMs && config.retainedRevisions > 0 ? file : undefined;
  }

  /** To be called on every replica, since each may come to lead. */
  note(revision: number): void {
    const { retainedMs, retainedRevisions } = this.#config;
    const nowMs = this.#clock.monotonicMs();
    const notes = this.#notes;
    const last = notes.at(-1);
    if (last === undefined || nowMs - last.atMs >= retainedMs / parts) {
      notes.push({ atMs: nowMs, revision });
      if (revision > retainedRevisions && revision !== last?.revision) this.#save();
    }
    for (let first = notes[0]; first !== undefined && nowMs - first.atMs >= retainedMs; first = notes[0]) {
      this.#aged = Math.max(this.#aged, first.revision);
      notes.shift();
    }
  }

  /** Resolves once the notes of earlier processes count, and this one's are saved. */
  get saved(): Promise<void> | undefined {
    return this.#saving;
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

  #save(): void {
    const file = this.#file;
    if (file === undefined) return;
    this.#saving = (this.#saving ?? this.#load(file)).then(() => {
      const saved: SavedNotes = { aged: this.#aged, notes: shifted(this.#notes, this.#wallLeadMs()) };
      return file.write(saved);
    });
  }

  async #load(file: MachineNotes): Promise<void> {
    const { aged = 0, notes = [] } = ((await file.read()) ?? {}) as Partial<SavedNotes>;
    const [own] = this.#notes;
    // Notes of revisions that the store does not have must not age what is yet to come.
    if (own === undefined || Math.max(aged, notes.at(-1)?.revision ?? 0) > (this.#notes.at(-1) as Note).revision)
      return;
    this.#aged = Math.max(this.#aged, aged);
    // Many short runs leave no more notes than a long one.
    let nextMs = Number.NEGATIVE_INFINITY;
    const earlier = shifted(notes, -this.#wallLeadMs()).filter(({ atMs }) => {
      if (atMs < nextMs || atMs >= own.atMs) return false;
      nextMs = atMs + this.#config.retainedMs / parts / 2;
      return true;
    });
    this.#notes.unshift(...earlier);
  }

  #wallLeadMs(): number {
    return this.#clock.wallMs() - this.#clock.monotonicMs();
  }
}

function shifted(notes: readonly Note[], byMs: number): Note[] {
  return notes.map(({ atMs, revision }) => ({ atMs: atMs + byMs, revision }));
}
