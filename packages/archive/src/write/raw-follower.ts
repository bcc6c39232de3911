import type { Position } from '../archive-record.ts';
import type { ArchivedDatabase } from './archived-database.ts';
import type { ChangeLog } from './change-log.ts';
import { LogPositions } from './log-positions.ts';
import { RawReader } from './raw-reader.ts';
import type { LedRegion } from './region-survey.ts';
import type { SessionParts } from './session-parts.ts';

/** The part of a round that reads the changes of raw keys into the log. */
export class RawFollower {
  readonly #log: ChangeLog;
  readonly #reader: RawReader;
  /** The log has all changes up to these positions; `undefined` until changes are followed. */
  #positions: LogPositions | undefined;

  constructor(parts: SessionParts, database: ArchivedDatabase, log: ChangeLog) {
    this.#log = log;
    this.#reader = new RawReader(parts, database);
  }

  get isFollowing(): boolean {
    return this.#positions !== undefined;
  }

  goOnFrom(indexes: Position['rawLogIndexes']): void {
    this.#positions = indexes && LogPositions.fromIndexes(indexes);
  }

  /** Passes over the changes so far, which the full backup of a new chain will have. */
  async beginChain(): Promise<void> {
    this.#positions = await this.#reader.presentPositions();
  }

  /** Adds the changes that were acknowledged before the survey `led` to the log. */
  async read(led: readonly LedRegion[]): Promise<void> {
    const before = this.#positions ?? new LogPositions();
    this.#positions = await this.#reader.read(before, led, (raw) => this.#log.add({ type: 'raw', raw }));
  }

  /** The positions for the mark that ends a round. */
  endRound(): Position['rawLogIndexes'] {
    return this.#positions?.toIndexes();
  }
}
