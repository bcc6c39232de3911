import type { Steps } from './steps.ts';

/** Items that are sorted or merged in one step. */
const stepLength = 8_192;

type Compare<Item> = (left: Item, right: Item) => number;

/** A stable sort: runs of a step's length first, which are then merged two by two. */
export function* sortInSteps<Item>(items: readonly Item[], compare: Compare<Item>): Steps<Item[]> {
  let runs: Item[][] = [];
  for (let start = 0; start < items.length; start += stepLength) {
    if (start > 0) yield;
    runs.push(items.slice(start, start + stepLength).sort(compare));
  }
  while (runs.length > 1) {
    const merged: Item[][] = [];
    for (let first = 0; first < runs.length; first += 2) {
      merged.push(yield* merge(runs[first] as Item[], runs[first + 1] ?? [], compare));
    }
    runs = merged;
  }
  return runs[0] ?? [];
}

function* merge<Item>(left: readonly Item[], right: readonly Item[], compare: Compare<Item>): Steps<Item[]> {
  const merged: Item[] = [];
  let fromLeft = 0;
  let fromRight = 0;
  while (fromLeft < left.length || fromRight < right.length) {
    if (merged.length % stepLength === 0) yield;
    const [one, other] = [left[fromLeft], right[fromRight]];
    const isLeft = other === undefined || (one !== undefined && compare(one, other) <= 0);
    merged.push((isLeft ? one : other) as Item);
    if (isLeft) fromLeft += 1;
    else fromRight += 1;
  }
  return merged;
}
