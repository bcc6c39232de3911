import { removeIfThere, runBounded } from '@flotilla/runtime';
import { type KeyRange, rangesOverlap } from '../key-range.ts';
import type { TableFile } from '../level-format/manifest.ts';
import type { DatabasePaths } from './database-paths.ts';
import type { FoundDamage } from './found-damage.ts';
import { LiveTables } from './live-tables.ts';
import { ScrubPlace } from './scrub-place.ts';
import { StrayWrites } from './stray-writes.ts';
import { checkTable, type TableFault } from './table-check.ts';
import { linkTables, unlinkTables } from './table-links.ts';
import { type Pace, readTable, readTableSync } from './table-reads.ts';
import { UnverifiedTables } from './unverified-tables.ts';

/**
 * Replaced tables that are verified at once, which leaves one of Node's four threads to others. Each read waits for a turn of the event loop,
 * so on a busy thread one table at a time falls behind the compactions, and the links keep hundreds of megabytes on the disk.
 */
const replacedAtOnce = 3;

/** What a watch begins with. */
export interface TableWatchOptions {
  readonly paths: DatabasePaths;
  /** The manifest that LevelDB has begun at this opening. */
  readonly manifestPath: string;
  readonly found: FoundDamage;
  /** The tables that the opening left unverified, each with a link. */
  readonly unverified: readonly TableFile[];
  /** The replaced tables that the opening left unverified, each with a link. */
  readonly replaced: readonly TableFile[];
}

/** Verifies the tables of an open database, and reports their faults to {@link FoundDamage}. */
export class TableWatch {
  readonly #paths: DatabasePaths;
  readonly #found: FoundDamage;
  readonly #live: LiveTables;
  readonly #unverified: UnverifiedTables;
  /** The tables that are verified once more when a compaction has replaced them. */
  readonly #linked: Map<number, TableFile>;
  readonly #strayWrites: StrayWrites;
  readonly #place: ScrubPlace;

  constructor({ paths, manifestPath, found, replaced, unverified }: TableWatchOptions) {
    this.#paths = paths;
    this.#found = found;
    this.#strayWrites = new StrayWrites(paths);
    this.#live = new LiveTables(manifestPath);
    this.#live.read();
    this.#place = new ScrubPlace(paths.scrubbed);
    this.#unverified = new UnverifiedTables(paths, this.#place.beginPass(unverified), this.#live.lastSequence);
    this.#linked = new Map([...replaced, ...unverified].map((table) => [table.number, table]));
  }

  get hasUnverified(): boolean {
    return !this.#unverified.isEmpty;
  }

  /** Verifies what a read of the range depends on, where that has not been verified since the opening. */
  verifyUnverified(range: KeyRange): void {
    this.#unverified.verify(range, (table, faults) => this.#reportUnawaited(table, faults));
  }

  /** Verifies what a read of the range depends on, on the caller's thread. For a read that has met a sign of damage. */
  verifySync(range: KeyRange): void {
    for (const table of this.#holding([range])) this.#verifyTableSync(table, range);
  }

  /** Verifies what reads of the ranges have depended on: the blocks that hold them now, and those that these were made from. */
  async verify(ranges: readonly KeyRange[], pace: Pace): Promise<void> {
    for (const table of this.#holding(ranges)) await this.#verifyTable(table, pace, ranges);
  }

  /** Verifies each table that the opening has left out. */
  async verifyRest(pace: Pace, keepsLinks: () => boolean): Promise<void> {
    for (let table = this.#unverified.next; table !== undefined; table = this.#unverified.next) {
      await this.#verifyTable(table, pace);
      this.#unverified.delete(table.number);
      if (!keepsLinks()) await this.#unlink(table);
      await this.#place.passed(table);
    }
    await removeIfThere(this.#paths.unverified);
  }

  /** Verifies each table that the database has now, unless a compaction comes first. */
  async verifyAll(pace: Pace): Promise<void> {
    for (const table of this.#place.beginPass(this.#live.read().values())) {
      const file = this.#paths.table(table.number);
      const faults = await readTable([file], checkTable(table, this.#live.lastSequence), pace);
      if (faults !== undefined) await this.#report(table, faults);
      else if (this.#isLive(table))
        await this.#found.inFile([{ file, reason: 'the file is missing', range: table.range }]);
      await this.#place.passed(table);
    }
  }

  /** Links the tables that are new, and watches them. */
  async linkNew(): Promise<void> {
    const fresh = [...this.#live.read().values()].filter(({ number }) => !this.#linked.has(number));
    for (const table of fresh) this.#linked.set(table.number, table);
    await linkTables(
      this.#paths,
      fresh.map(({ number }) => number),
    );
    for (const table of this.#live.read().values()) this.#watch(table);
  }

  /** Verifies the tables that compactions have replaced, and lets go of them. */
  async verifyCompacted(pace: Pace): Promise<void> {
    const live = this.#live.read();
    const replaced = [...this.#linked.values()].filter(({ number }) => !live.has(number));
    await runBounded(replaced, replacedAtOnce, async (table) => {
      await this.#verifyTable(table, pace);
      this.#unverified.delete(table.number);
      await this.#unlink(table);
    });
  }

  /** To be called when LevelDB is closed. The links of compacted tables stay, and the next opening verifies those. */
  async close(): Promise<void> {
    this.#strayWrites.close();
    const live = this.#live.read();
    this.#live.close();
    await removeIfThere(this.#paths.unverified);
    await unlinkTables(
      this.#paths,
      [...this.#linked.keys()].filter((number) => live.has(number)),
    );
  }

  async #verifyTable(table: TableFile, pace: Pace, ranges?: readonly KeyRange[]): Promise<void> {
    const faults = await readTable(this.#filesOf(table), checkTable(table, this.#live.lastSequence, ranges), pace);
    await this.#report(table, faults ?? []);
  }

  #verifyTableSync(table: TableFile, range: KeyRange): void {
    const faults = readTableSync(this.#filesOf(table), checkTable(table, this.#live.lastSequence, [range]));
    this.#reportUnawaited(table, faults ?? []);
  }

  #watch(table: TableFile): void {
    if (!this.#linked.has(table.number)) return;
    this.#strayWrites.watch(table.number, table.size, () => this.#verifyTableSync(table, table.range));
  }

  async #unlink({ number }: TableFile): Promise<void> {
    this.#strayWrites.forget(number);
    await unlinkTables(this.#paths, [number]);
    this.#linked.delete(number);
  }

  #holding(ranges: readonly KeyRange[]): TableFile[] {
    const tables = new Map([...this.#linked, ...this.#live.read()]);
    return [...tables.values()].filter((table) => ranges.some((range) => rangesOverlap(table.range, range)));
  }

  #filesOf({ number }: TableFile): string[] {
    return [this.#paths.table(number), this.#paths.link(number)];
  }

  #isLive({ number }: TableFile): boolean {
    return this.#live.read().has(number);
  }

  async #report(table: TableFile, faults: readonly TableFault[]): Promise<void> {
    if (faults.length === 0) return;
    await (this.#isLive(table) ? this.#found.inLiveTable(table, faults) : this.#found.inCompactedTable(table, faults));
  }

  /** The damage counts for reads at once. If it cannot be written to disk, the next opening finds it again. */
  #reportUnawaited(table: TableFile, faults: readonly TableFault[]): void {
    this.#report(table, faults).catch(() => {});
  }
}
