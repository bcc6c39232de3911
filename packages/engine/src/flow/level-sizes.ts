// How LevelDB 1.20 picks compactions (`VersionSet::Finalize`): each level has a score, and the level with the highest score is
// compacted next, if that score is at least 1. The score of level 0 is its tables divided by 4. The score of a deeper level is its
// size divided by its target, which is 10 MiB for level 1 and ten times as much for each further level. So level 0 is emptied only
// after every deeper level has come down to the score of level 0. Meanwhile each full write buffer adds a table to level 0.

const compactionTrigger = 4;
const levelOneBytes = 10 * 1024 * 1024;
/** Tables in level 0 at which a write that finds the write buffer full waits for a compaction. */
export const stopTrigger = 12;
/**
 * The tables that level 0 is expected to have when its turn comes under overload. The more tables one compaction takes, the fewer times
 * the deeper levels are rewritten. The remaining tables are for what is written during that compaction.
 */
const plannedTables = 9;

/** The state of LevelDB's levels. */
export interface LevelSizes {
  readonly levelZeroTables: number;
  /** Bytes of each level, from level 0 on. */
  readonly bytes: readonly number[];
  /** Bytes that compactions have read since the database was opened. */
  readonly compactedBytes: number;
  /** Of the oldest write-ahead log that is still needed. It rises when a write buffer has become a table. */
  readonly logNumber: number;
}

/** Tells the state of LevelDB's levels without waiting for LevelDB. */
export interface LevelSource {
  /** `undefined` when the state cannot be read, as after the database is closed. */
  read(): LevelSizes | undefined;
}

/**
 * Estimates the bytes that compactions have to read until level 0 has been emptied; 0 while no compaction is due. Keys are taken to be
 * scattered, which is the worst case: moving a part of a level down rewrites the same part of the next level.
 */
export function debtOf({ bytes, levelZeroTables }: Pick<LevelSizes, 'bytes' | 'levelZeroTables'>): number {
  const isDue = bytes.some((size, level) =>
    level === 0 ? levelZeroTables >= compactionTrigger : size > targetOf(level),
  );
  if (!isDue) return 0;
  const score = Math.max(levelZeroTables, plannedTables) / compactionTrigger;
  let debt = (bytes[0] ?? 0) + Math.min(bytes[1] ?? 0, score * levelOneBytes);
  let moved = 0;
  for (let level = 1; level < bytes.length - 1; level += 1) {
    const size = (bytes[level] ?? 0) + moved;
    moved = Math.max(0, size - score * targetOf(level));
    if (moved > 0) debt += moved + ((bytes[level + 1] ?? 0) * moved) / size;
  }
  return Math.round(debt);
}

function targetOf(level: number): number {
  return levelOneBytes * 10 ** (level - 1);
}
