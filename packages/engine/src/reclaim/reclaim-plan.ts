// Decides which ranges are worth a compaction. A compaction rewrites all that is alive in its range, so a range is chosen only when a
// fair share of its bytes was deleted, and its deletes are forgotten afterwards. Hence the work is bounded by a multiple of what users
// delete, and ends when they stop.
import { joinPiles, type Pile } from './delete-piles.ts';

const mib = 1024 * 1024;
/** What the smallest compaction costs, since LevelDB rewrites whole tables. */
const tableBytes = 4 * mib;
/** The share of a range that has to be deleted. */
const leastShare = 0.1;
const leastShareWhenPressed = 0.02;
/**
 * Where deletes go on, as with locks and queues, LevelDB's own compactions drop them once level 0 is full. Such a range is compacted only
 * when more than that has piled up on the disk, and most of the range is dead.
 */
const leastBusyBytes = 256 * mib;
const leastBusyShare = 0.5;
/** A range is busy while more than this share of its deletes is fresh. */
const busyShare = 0.01;

/** A pile with its place on the disk: the bytes of all tables before its first key, and up to its last. */
export interface PlacedPile extends Pile {
  readonly from: number;
  readonly to: number;
}

/** What a plan depends on, beside the piles. */
export interface Circumstances {
  readonly databaseBytes: number;
  /** Whether space is wanted now, because the disk is full or a user has asked. */
  readonly isPressed: boolean;
}

/** The deleted bytes below which no compaction begins: each writes LevelDB's memory table out early, which has a price too. */
export function leastGain({ databaseBytes, isPressed }: Circumstances): number {
  return isPressed ? mib / 4 : Math.min(16 * mib, Math.max(mib, databaseBytes / 20));
}

/** The ranges to compact, the most rewarding first. The piles are in key order. */
export function planReclaim(piles: readonly PlacedPile[], circumstances: Circumstances): PlacedPile[] {
  const share = circumstances.isPressed ? leastShareWhenPressed : leastShare;
  const dense = piles.filter((pile, position) => {
    // A sample stands for the deletes around it, so the way to the nearer neighbour counts as its own.
    const before = pile.from - (piles[position - 1]?.to ?? Number.NEGATIVE_INFINITY);
    const after = (piles[position + 1]?.from ?? Number.POSITIVE_INFINITY) - pile.to;
    return pile.bytes >= share * (sizeOf(pile) + Math.min(before, after, tableBytes));
  });
  const chosen = joinNeighbours(dense).filter(
    (run) => shareOf(run) >= share && (circumstances.isPressed || !isBusy(run) || hasPiledUp(run)),
  );
  const gain = chosen.reduce((sum, { bytes }) => sum + bytes, 0);
  return gain < leastGain(circumstances) ? [] : chosen.sort((left, right) => shareOf(right) - shareOf(left));
}

/** The most that compacting the ranges gives back. Piles also count what LevelDB has dropped by itself, so the bytes on the disk bound them. */
export function gainOf(ranges: readonly PlacedPile[], bufferBytes: number): number {
  const deletedBytes = ranges.reduce((sum, { bytes }) => sum + bytes, 0);
  const inTables = ranges.reduce((sum, range) => sum + Math.min(range.bytes, sizeOf(range) + tableBytes), 0);
  return Math.min(deletedBytes, inTables + bufferBytes);
}

/** Joins piles across gaps that are rewritten anyway, or that the deletes which were not sampled can account for. */
function joinNeighbours(piles: readonly PlacedPile[]): PlacedPile[] {
  const runs: PlacedPile[] = [];
  for (const [position, pile] of piles.entries()) {
    const run = runs.at(-1);
    const widestGap = Math.max(tableBytes, 4 * Math.min(pile.bytes, piles[position - 1]?.bytes ?? 0));
    if (run === undefined || pile.from - run.to > widestGap) runs.push(pile);
    else runs[runs.length - 1] = { ...joinPiles(run, pile), from: run.from, to: pile.to };
  }
  return runs;
}

function isBusy({ bytes, freshBytes }: Pile): boolean {
  return freshBytes > bytes * busyShare;
}

function hasPiledUp(run: PlacedPile): boolean {
  return Math.min(run.bytes, sizeOf(run)) >= leastBusyBytes && shareOf(run) >= leastBusyShare;
}

function shareOf(run: PlacedPile): number {
  return run.bytes / (sizeOf(run) + tableBytes);
}

function sizeOf({ from, to }: PlacedPile): number {
  return to - from;
}
