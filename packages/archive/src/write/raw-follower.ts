import { clusterVersionOf, firstVersionOf } from '@flotilla/scheduler-client';
import type { Position } from '../archive-record.ts';
import { rawRanges } from '../raw-keys.ts';
import type { ArchivedDatabase } from './archived-database.ts';
import type { ChangeLog } from './change-log.ts';
import { LogPositions } from './log-positions.ts';
import { RawReader } from './raw-reader.ts';
import { type LedRegion, stateOf } from './region-survey.ts';
import type { SessionParts } from './session-parts.ts';

/**
 * The part of a round that concerns raw keys. It reads their changes into the log once the cluster version allows that. Until then it only
 * finds out whether there are raw keys, so that the operator and a restore can be told that full backups alone have them.
 */
export class RawFollower {
  readonly #parts: SessionParts;
  readonly #database: ArchivedDatabase;
  readonly #log: ChangeLog;
  readonly #reader: RawReader;
  /** The log has all changes up to these positions; `undefined` until changes are followed. */
  #positions: LogPositions | undefined;
  /** The `stateOf` the raw keys when none was last found. */
  #emptyState: string | undefined;
  #hasWarned = false;
  #wantsMark = false;

  constructor(parts: SessionParts, database: ArchivedDatabase, log: ChangeLog) {
    this.#parts = parts;
    this.#database = database;
    this.#log = log;
    this.#reader = new RawReader(parts, database);
  }

  get isFollowing(): boolean {
    return this.#positions !== undefined;
  }

  /** Whether the archive has something to learn about raw keys, although there may be no change. */
  get wantsMark(): boolean {
    return this.#wantsMark;
  }

  goOnFrom(indexes: Position['rawLogIndexes']): void {
    this.#positions = indexes && LogPositions.fromIndexes(indexes);
  }

  /** Passes over the changes so far, which the full backup of a new chain will have. */
  async beginChain(): Promise<void> {
    if (await this.#mayFollow()) this.#positions = await this.#reader.presentPositions();
  }

  /** Adds the changes that were acknowledged before the survey `led` to the log. */
  async read(led: readonly LedRegion[]): Promise<void> {
    if (!(await this.#mayFollow())) return this.#lookForKeys(led);
    const before = this.#positions ?? new LogPositions();
    this.#positions = await this.#reader.read(before, led, (raw) => this.#log.add({ type: 'raw', raw }));
  }

  /** The positions for the mark that ends a round. */
  endRound(): Position['rawLogIndexes'] {
    this.#wantsMark = false;
    return this.#positions?.toIndexes();
  }

  async #mayFollow(): Promise<boolean> {
    if (this.isFollowing) return true;
    const { signal } = this.#parts;
    const stores = await this.#database.schedulerClient.getAllStores(signal);
    return clusterVersionOf(stores) >= firstVersionOf('rawChanges');
  }

  async #lookForKeys(led: readonly LedRegion[]): Promise<void> {
    if (this.#hasWarned) return;
    const states = rawRanges.map((range) => stateOf(range, led));
    const state = states.includes(undefined) ? undefined : states.join();
    if (state !== undefined && state === this.#emptyState) return;
    if (!(await this.#reader.findsAny())) {
      this.#emptyState = state;
      return;
    }
    const { files, note } = this.#parts;
    note(
      `Raw keys reach the archive ${files.url} only with its full backups, until all nodes run release 0.7 or later`,
    );
    this.#hasWarned = true;
    this.#wantsMark = this.#log.tip?.hasRawKeys !== true;
    this.#log.noteRawKeys();
  }
}
