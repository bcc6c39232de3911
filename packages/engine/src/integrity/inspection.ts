// What happens before LevelDB opens a database: its structure is verified, then as many tables as a quick start allows, and each damaged
// table is made harmless.
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { namesIfThere, removeIfThere, renameDurably } from '@flotilla/runtime';
import { fileNumbers, type Manifest, type TableFile } from '../level-format/manifest.ts';
import { type Damage, DamageError } from './damage.ts';
import { readDamageFile, writeDamageFile } from './damage-file.ts';
import { DamageList } from './damage-list.ts';
import type { DatabasePaths } from './database-paths.ts';
import { checkStructure, cutTornRecord } from './structure-check.ts';
import { type CheckedTable, checkTable } from './table-check.ts';
import { linkedTables, linkTables, unlinkTables, unlistedTable } from './table-links.ts';
import { type Pace, readTable } from './table-reads.ts';
import { copyReadable, damageAfterCompaction, damageOf, emptyDamagedParts, keepOriginal } from './table-repair.ts';

const allKeys = { start: new Uint8Array(0), end: new Uint8Array(0) };

/** What is known of a database when LevelDB opens it. */
export interface Inspection {
  readonly damage: DamageList;
  /** The tables that were left for later, each with a link. */
  readonly unverified: readonly TableFile[];
  /** The tables that compactions have replaced and that were left for later, each with a link. */
  readonly replaced: readonly TableFile[];
}

/**
 * Verifies a database that is locked and not open. Its tables are verified if they all fit into `budgetBytes`, and else are left to the
 * background and to the reads that need them. The tables that compactions have replaced get the rest of the budget.
 *
 * LevelDB aborts the process when it meets keys out of order. So that this cannot happen at every start, all tables are verified if the
 * process before ended with unverified tables, and without closing the database.
 *
 * @throws {DamageError} if any key may be affected; nothing has been changed then.
 */
export async function inspect(paths: DatabasePaths, budgetBytes: number, pace?: Pace): Promise<Inspection> {
  const structure = await checkStructure(paths);
  const { manifest } = structure;
  const damage = new DamageList([...structure.damage, ...readDamageFile(paths)]);
  let leftBytes = existsSync(paths.unverified) ? Number.POSITIVE_INFINITY : budgetBytes;
  for (const { size } of manifest?.tables.values() ?? []) leftBytes -= size;
  const isLarge = leftBytes < 0;
  const replaced: TableFile[] = [];
  const isLeftForLater = (table: TableFile): boolean => {
    leftBytes -= table.size;
    if (leftBytes < 0) replaced.push(table);
    return leftBytes < 0;
  };
  const compacted = manifest === undefined ? [] : await checkCompactedTables(paths, manifest, pace, isLeftForLater);
  const fatal = [...damage.all, ...compacted].filter(({ range }) => range === undefined);
  if (fatal.length > 0) throw new DamageError(fatal, paths.directory);
  if (manifest === undefined) return { damage, unverified: [], replaced };
  await cutTornRecord(paths, manifest);
  await record(paths, damage, compacted);

  const suspects = new Set(fileNumbers(await namesIfThere(paths.originals), 'ldb'));
  const unverified: TableFile[] = [];
  // The background goes from the top level down, where compactions begin.
  for (const table of [...manifest.tables.values()].sort((a, b) => a.level - b.level)) {
    if (isLarge && !suspects.has(table.number)) unverified.push(table);
    else await mendTable(paths, table, { damage, lastSequence: manifest.lastSequence, pace });
  }
  const needsLink = new Set([...unverified, ...replaced].map(({ number }) => number));
  const linked = await linkedTables(paths);
  await unlinkTables(
    paths,
    linked.filter((number) => !needsLink.has(number)),
  );
  for (const number of linked) needsLink.delete(number);
  await linkTables(paths, [...needsLink]);
  await (unverified.length > 0 ? writeFile(paths.unverified, '') : removeIfThere(paths.unverified));
  return { damage, unverified, replaced };
}

/** The damage of the tables that a compaction took in, and that the process did not live to verify. */
export async function checkCompactedTables(
  paths: DatabasePaths,
  manifest: Manifest,
  pace?: Pace,
  isLeftOut?: (table: TableFile) => boolean,
): Promise<Damage[]> {
  const damage: Damage[] = [];
  for (const number of await linkedTables(paths)) {
    if (manifest.tables.has(number)) continue;
    const link = paths.link(number);
    const table = await unlistedTable(link);
    if (isLeftOut?.({ number, level: 0, size: table.size, range: allKeys }) === true) continue;
    const faults = await readTable([link], checkTable(table, manifest.lastSequence), pace);
    damage.push(...damageAfterCompaction(paths.table(number), faults ?? []));
  }
  return damage;
}

/** What the mending of a table needs. */
export interface MendOptions {
  /** Receives what is lost. */
  readonly damage: DamageList;
  readonly lastSequence: number;
  readonly pace?: Pace | undefined;
}

/**
 * Verifies a table of a database that is not open, and replaces a damaged one by a harmless copy. The file itself is not written to,
 * because its sectors may be bad, and because a copy of the directory may share it.
 */
export async function mendTable(
  paths: DatabasePaths,
  table: CheckedTable & { readonly number: number },
  { damage, lastSequence, pace }: MendOptions,
): Promise<void> {
  const file = paths.table(table.number);
  if ((await readTable([file], checkTable(table, lastSequence), pace))?.length === 0) return;
  await keepOriginal(paths, file);
  const copy = `${file}.tmp`;
  try {
    await copyReadable(file, copy, table.size);
    const faults = (await readTable([copy], checkTable(table, lastSequence))) ?? [];
    const lost = faults.filter(({ part }) => part !== 'filter');
    await record(paths, damage, damageOf(file, lost));
    await emptyDamagedParts(copy, table.size, faults);
    await renameDurably(copy, file);
  } finally {
    await removeIfThere(copy);
  }
}

async function record(paths: DatabasePaths, list: DamageList, found: readonly Damage[]): Promise<void> {
  if (found.filter((damage) => list.add(damage)).length > 0) await writeDamageFile(paths, list.all);
}
