import { rm } from 'node:fs/promises';
import type { KeyRange } from '../key-range.ts';
import type { TableFile } from '../level-format/manifest.ts';
import { type Damage, DamageError } from './damage.ts';
import { writeDamageFile } from './damage-file.ts';
import type { DamageList } from './damage-list.ts';
import type { DatabasePaths } from './database-paths.ts';
import type { TableFault } from './table-check.ts';
import { damageAfterCompaction, damageOf, emptyDamagedParts, keepOriginal } from './table-repair.ts';

/**
 * The damage of an open database. New damage counts for reads at once. Then it is written to disk, and then listeners are told. Each
 * method resolves when that is done.
 */
export class FoundDamage {
  readonly list: DamageList;
  readonly listeners = new Set<(damage: Damage) => void>();
  needsReopening = false;
  readonly #paths: DatabasePaths;
  /** Damaged filters, which the next opening mends without a loss, and which are therefore not written to disk. */
  readonly #passing = new Set<Damage>();
  /** Changes of files, one after another. Never rejects. */
  #saving: Promise<void> = Promise.resolve();

  constructor(paths: DatabasePaths, list: DamageList) {
    this.#paths = paths;
    this.list = list;
  }

  /** @throws {DamageError} if a part of the ranges is damaged. */
  refuse(ranges: readonly KeyRange[], options?: ErrorOptions): void {
    const damage = this.list.within(ranges);
    if (damage.length > 0) throw new DamageError(damage, this.#paths.directory, options);
  }

  /** Takes in the faults of a table that the database still has. */
  inLiveTable(table: TableFile, faults: readonly TableFault[]): Promise<void> {
    const file = this.#paths.table(table.number);
    const isFilter = ({ part }: TableFault) => part === 'filter';
    const passing = damageOf(file, faults.filter(isFilter));
    for (const damage of passing) this.#passing.add(damage);
    const lost = faults.filter((fault) => !isFilter(fault));
    const blocks = lost.filter(({ part }) => part === 'data');
    return this.inFile([...passing, ...damageOf(file, lost)], async () => {
      await keepOriginal(this.#paths, file);
      if (blocks.length > 0) await emptyDamagedParts(file, table.size, blocks);
    });
  }

  /** Takes in the faults of a table that a compaction has replaced. */
  inCompactedTable(table: TableFile, faults: readonly TableFault[]): Promise<void> {
    return this.inFile(damageAfterCompaction(this.#paths.table(table.number), faults));
  }

  /** Takes in damage that LevelDB may have read. `mend` runs once the damage is on disk. */
  inFile(found: readonly Damage[], mend?: () => Promise<void>): Promise<void> {
    const fresh = found.filter((damage) => this.list.add(damage));
    if (fresh.length === 0) return this.#saving;
    this.needsReopening = true;
    return this.#save(fresh, mend);
  }

  /** Takes in damage of data whose files are whole. */
  inData(found: readonly Damage[]): Promise<void> {
    return this.#save(found.filter((damage) => this.list.add(damage)));
  }

  /** Forgets the damage of ranges, and with the last of it the copies of the damaged files. */
  async repaired(ranges: readonly KeyRange[]): Promise<void> {
    if (this.needsReopening || !this.list.subtract(ranges)) return;
    await this.#save([], async () => {
      if (this.list.all.length === 0) await rm(this.#paths.originals, { recursive: true, force: true });
    });
  }

  /** Resolves when no change of files is under way. */
  settled(): Promise<void> {
    return this.#saving;
  }

  #save(fresh: readonly Damage[], then?: () => Promise<void>): Promise<void> {
    const saved = this.#saving.then(async () => {
      try {
        const lasting = this.list.all.filter((damage) => !this.#passing.has(damage));
        await writeDamageFile(this.#paths, lasting);
        await then?.();
      } finally {
        for (const damage of fresh) for (const listener of this.listeners) listener(damage);
      }
    });
    // A table whose damage could not be recorded stays as it is, so the next opening finds that damage again.
    this.#saving = saved.catch(() => {});
    return saved;
  }
}
