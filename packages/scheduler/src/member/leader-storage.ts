import type { Engine, IterateOptions, KeyValue, ScanOptions, WriteBatch } from '@flotilla/engine';
import type { StateStorage } from '../state-storage.ts';
import type { MemberRaft } from './member-raft.ts';
import { ChangeBatch, encodeChanges, stateRange } from './state-changes.ts';

/**
 * The state as the leader of one term has it: reads come from the member's own database, writes go through the log. Once a write has
 * failed, every later one does: the scheduler above no longer knows what holds, and a new one takes its place.
 */
export class LeaderStorage implements StateStorage {
  readonly term: number;
  readonly #engine: Engine;
  readonly #raft: MemberRaft;
  #failure: unknown;

  constructor(engine: Engine, raft: MemberRaft, term: number) {
    this.#engine = engine;
    this.#raft = raft;
    this.term = term;
  }

  /** Whether a write has failed: leadership was lost, or was about to be. */
  get isOver(): boolean {
    return this.#failure !== undefined;
  }

  readonly isLeading = (): boolean => this.#failure === undefined && this.#raft.isLeading(this.term);

  /** Without a turn of the event loop, since the cluster waits for its new leader. */
  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return this.#engine.getSync(key);
  }

  scan(options: ScanOptions): Promise<KeyValue[]> {
    return this.#engine.scan(withinState(options));
  }

  iterate(options: IterateOptions, batchSize?: number): AsyncIterable<KeyValue[]> {
    return this.#engine.iterate(withinState(options), batchSize);
  }

  batch(): WriteBatch {
    return new ChangeBatch();
  }

  async write(batch: WriteBatch): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    try {
      await this.#raft.propose(encodeChanges((batch as ChangeBatch).changes), this.term);
    } catch (error) {
      this.#failure ??= error;
      throw error;
    }
  }
}

/** Leaves out the member's own records, which stand before the state. */
function withinState<Options extends { readonly start: Uint8Array }>(options: Options): Options {
  return Buffer.compare(options.start, stateRange.start) < 0 ? { ...options, start: stateRange.start } : options;
}
