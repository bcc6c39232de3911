// Where a split halves a region's load, judged by a sample of its requests.
//
// A split at a key has the requests before the key on its left, and those from the key on at its right. A request with keys on both sides is
// parted, and counts half for each. A split is of use only if
//   - each side has a fair share of the load, which fails for one hot key;
//   - each side had a share throughout the sampled time, which fails for ascending keys;
//   - few parted requests have keys that come up again and again. Such transactions contend, and two phases would make each hold its locks longer;
//   - the commits that cross the split add little beside what the split can move elsewhere (`split-price.ts`).
import type { schedulerpb } from '@flotilla/protocol';
import { compareKeys, isStrictlyWithin, type KeyRange, keyText, mayBeBound } from '@flotilla/region';
import { addedCostAt, noPrice, type SplitPrice } from './split-price.ts';

/** Why no split spreads a region's load. */
export type LoadSplitObstacle = 'oneKey' | 'movingKeys' | 'keysUsedTogether' | 'crossingCommits';

/** The key at which to split, or the obstacle with the key in the middle of the load. */
export type LoadSplit =
  | { readonly type: 'split'; readonly key: Uint8Array; readonly leftShare: number }
  | { readonly type: LoadSplitObstacle; readonly key: Uint8Array };

/** Fewer samples tell too little. */
const leastSamples = 48;
/** The least share of each side, in the whole sample and in each of its periods. */
const leastShare = 0.2;
const leastShareOfPeriod = 0.08;
const periods = 3;
/** The contended requests that a split may part, as a share of its lighter side. */
const mostContended = 0.25;

/** One end of a sampled request. */
interface End {
  readonly key: Uint8Array;
  /** Half of the request's cost. */
  readonly cost: number;
  readonly period: number;
  /** 1 where a request with several keys begins, -1 where it ends. */
  readonly opens: -1 | 0 | 1;
  readonly isContended: boolean;
}

/** Finds the best split key by samples in the order of time; `undefined` if they are too few. */
export function findSplitKey(
  samples: readonly schedulerpb.KeySample[],
  range: KeyRange,
  price: SplitPrice = noPrice,
): LoadSplit | undefined {
  if (samples.length < leastSamples) return undefined;
  const ends = endsOf(samples).sort((left, right) => compareKeys(left.key, right.key));
  const totals = Array.from({ length: periods }, () => 0);
  for (const { cost, period } of ends) totals[period] = (totals[period] ?? 0) + cost;
  const total = totals.reduce((sum, cost) => sum + cost);
  const lefts = totals.map(() => 0);
  const addedAt = addedCostAt(price.partings, range);
  let left = 0;
  let parted = 0;
  let contended = 0;
  let middle = (ends[0] as End).key;
  let obstacle: LoadSplitObstacle = 'oneKey';
  let best: { readonly split: LoadSplit; readonly score: number } | undefined;
  for (const [at, { cost, isContended, key, opens, period }] of ends.entries()) {
    const lighter = Math.min(left, total - left);
    const isNewKey = at > 0 && compareKeys((ends[at - 1] as End).key, key) < 0;
    if (isNewKey && lighter >= leastShare * total && isStrictlyWithin(key, range) && mayBeBound(key)) {
      const added = addedAt(key);
      const score = lighter - parted / 4 - added / 2;
      if (contended > mostContended * lighter) obstacle = 'keysUsedTogether';
      else if (!isLasting(lefts, totals)) obstacle = obstacle === 'oneKey' ? 'movingKeys' : obstacle;
      else if (added > price.affordableShare * lighter)
        obstacle = obstacle === 'keysUsedTogether' ? obstacle : 'crossingCommits';
      else if (best === undefined || score > best.score) {
        best = { split: { type: 'split', key, leftShare: left / total }, score };
      }
    }
    if (2 * left <= total) middle = key;
    left += cost;
    lefts[period] = (lefts[period] ?? 0) + cost;
    parted += 2 * cost * opens;
    if (isContended) contended += 2 * cost * opens;
  }
  return best?.split ?? { type: obstacle, key: middle };
}

function isLasting(lefts: readonly number[], totals: readonly number[]): boolean {
  return totals.every((total, period) => {
    const left = lefts[period] ?? 0;
    return Math.min(left, total - left) >= leastShareOfPeriod * total;
  });
}

function endsOf(samples: readonly schedulerpb.KeySample[]): End[] {
  const uses = new Map<string, number>();
  for (const { firstKey, lastKey } of samples) {
    if (lastKey.length === 0) continue;
    for (const name of [keyText(firstKey), keyText(lastKey)]) uses.set(name, (uses.get(name) ?? 0) + 1);
  }
  const recurs = (key: Uint8Array): boolean => (uses.get(keyText(key)) ?? 0) > 1;
  return samples.flatMap(({ cost: whole, firstKey, lastKey }, at): End[] => {
    const period = Math.floor((at * periods) / samples.length);
    const cost = whole / 2;
    const isSpan = lastKey.length > 0;
    const isContended = isSpan && (recurs(firstKey) || recurs(lastKey));
    return [
      { key: firstKey, cost, period, opens: isSpan ? 1 : 0, isContended },
      { key: isSpan ? lastKey : firstKey, cost, period, opens: isSpan ? -1 : 0, isContended },
    ];
  });
}
