// What a split by load adds, and whether that is worth what the split can move to other stores.
//
// A commit that crosses a region boundary takes two phases. Leaders sample their commits by the cost that a boundary among the keys adds:
// these samples are the partings. Those within one region tell what a split would add, and those across regions what the splits have added.
import type { schedulerpb } from '@flotilla/protocol';
import { compareKeys, isKeyInRegion, type KeyRange } from '@flotilla/region';

/** What a split of a region is judged by, beside the sample of its requests. */
export interface SplitPrice {
  /** In the unit of the requests' costs. */
  readonly partings: readonly schedulerpb.KeySample[];
  /** The cost that a split may add, as a share of the load that it makes movable. */
  readonly affordableShare: number;
}

/** One of some adjacent regions that splits by load have made. */
export interface SplitPart {
  readonly range: KeyRange;
  /** The load of its leader. */
  readonly cores: number;
  /** In cores. */
  readonly partings: readonly schedulerpb.KeySample[];
}

/** The price of a split that parts no commits. */
export const noPrice: SplitPrice = { partings: [], affordableShare: 0 };

/** The affordable share where every store has a replica. A split then spreads only the leader's work, and every store bears what it adds. */
const leastAffordable = 0.3;
/** What the share grows by with each further set of stores that could hold a part by itself. */
const affordablePerSet = 1.5;
/** Splits are undone only at this multiple of what a split may add, so that the noise of the samples does not split and merge in turn. */
const undoFactor = 1.5;

/** The cost that a split may add in a cluster of so many stores, as a share of the load that the split makes movable. */
export function affordableShareOf(stores: number, replicas: number): number {
  return leastAffordable + affordablePerSet * Math.max(0, stores / replicas - 1);
}

/** Tells what a split of a region at a key would add. The keys have to be asked for in rising order. */
export function addedCostAt(partings: readonly schedulerpb.KeySample[], range: KeyRange): (key: Uint8Array) => number {
  const changes = within(partings, range)
    .flatMap(({ cost, firstKey, lastKey }) => [
      { after: firstKey, cost },
      { after: lastKey, cost: -cost },
    ])
    .sort((left, right) => compareKeys(right.after, left.after));
  let added = 0;
  return (key) => {
    for (let next = changes.at(-1); next !== undefined && compareKeys(next.after, key) < 0; next = changes.at(-1)) {
      added += next.cost;
      changes.pop();
    }
    return added;
  };
}

/**
 * If the splits between some parts add more than they are worth: the position of the part that begins at the dearest boundary.
 * A commit that reaches beyond all parts does not count, since no merge of them would save it a phase.
 */
export function findUnpaidBoundary(parts: readonly SplitPart[], affordableShare: number): number | undefined {
  const [first] = parts;
  const last = parts.at(-1);
  if (first === undefined || last === undefined) return undefined;
  const whole = { startKey: first.range.startKey, endKey: last.range.endKey };
  const crossing = parts.flatMap(({ partings, range }) =>
    within(partings, whole).filter((parting) => !liesIn(parting, range)),
  );
  const loads = parts.map(({ cores }) => cores);
  const movable = sumOf(loads) - Math.max(...loads);
  if (sumOf(crossing.map(({ cost }) => cost)) <= undoFactor * affordableShare * movable) return undefined;
  const addedAt = addedCostAt(crossing, whole);
  const added = parts.slice(1).map(({ range }) => addedAt(range.startKey));
  return 1 + added.indexOf(Math.max(...added));
}

/** A sample without a last key has keys that differ only beyond the sampled bytes, where no split falls. */
function within(partings: readonly schedulerpb.KeySample[], range: KeyRange): schedulerpb.KeySample[] {
  return partings.filter((parting) => parting.lastKey.length > 0 && liesIn(parting, range));
}

function liesIn({ firstKey, lastKey }: schedulerpb.KeySample, range: KeyRange): boolean {
  return isKeyInRegion(firstKey, range) && isKeyInRegion(lastKey, range);
}

function sumOf(numbers: readonly number[]): number {
  return numbers.reduce((sum, each) => sum + each, 0);
}
