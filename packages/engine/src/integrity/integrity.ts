import type { Runtime } from '@flotilla/runtime';
import type { KeyRange } from '../key-range.ts';
import type { Damage } from './damage.ts';

/** A scrub at this rate reads 10 GiB in 43 minutes. */
export const defaultScrubBytesPerSecond: number = 4 * 1024 * 1024;

/** How a database is scrubbed. */
export interface ScrubOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'logger'>;
  /** The rate at which all tables are read again and again. With 0 a table is verified only at the start and when it is replaced. */
  readonly bytesPerSecond: number;
}

/** Stats since the database was opened. */
export interface IntegrityStats {
  readonly scrubbedBytes: number;
  /** Times that the scrub has read every table. */
  readonly scrubPasses: number;
}

/** What a database knows of its own damage. A read of a damaged range throws a `DamageError`. */
export interface Integrity {
  /** The damage that has not been repaired yet. It is kept across restarts. */
  readonly damage: readonly Damage[];
  /**
   * Whether damage was found in a file since the database was opened. LevelDB may hold the damaged bytes in its cache, so a repair has
   * to wait until the database has been closed and opened again.
   */
  readonly needsReopening: boolean;
  /** Whether there is damage, or a table that is not verified yet. Only the reads of the thread that has opened the database heed those. */
  readonly isWary?: boolean | undefined;
  readonly stats: IntegrityStats;
  /** Calls the listener for each damage that is found from now on, until the returned function is called. */
  onDamage(listener: (damage: Damage) => void): () => void;
  /** Reads the files that hold the ranges now. @throws {DamageError} if a part of the ranges is damaged. */
  verify(ranges: readonly KeyRange[]): Promise<void>;
  /** Records ranges as damaged although their files are whole, as when other replicas have other data. Resolves when that is durable. */
  condemn(ranges: readonly KeyRange[], reason: string): Promise<void>;
  /** Forgets the damage of ranges whose keys have all been deleted or written again, durably. Does nothing while `needsReopening`. */
  repaired(ranges: readonly KeyRange[]): Promise<void>;
  /** Verifies the tables in the background until the database is closed. A second call does nothing. */
  scrub(options: ScrubOptions): void;
}
