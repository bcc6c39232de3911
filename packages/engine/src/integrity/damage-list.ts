import { compareBytes, hasEnd } from '../byte-order.ts';
import { type KeyRange, rangesOverlap } from '../key-range.ts';
import type { Damage } from './damage.ts';

/** The damage of one database that has not been repaired. */
export class DamageList {
  #all: readonly Damage[];

  constructor(all: readonly Damage[] = []) {
    this.#all = all;
  }

  /** A new array after each change. */
  get all(): readonly Damage[] {
    return this.#all;
  }

  /** Returns false if the same damage is known already. */
  add(damage: Damage): boolean {
    if (this.#all.some((known) => isSame(known, damage))) return false;
    this.#all = [...this.#all, damage];
    return true;
  }

  /** The damage that may affect a key of the ranges. */
  within(ranges: readonly KeyRange[]): Damage[] {
    return this.#all.filter(({ range }) => range === undefined || ranges.some((each) => rangesOverlap(each, range)));
  }

  /** Takes the ranges out of each damage, and returns whether that changed anything. Damage without a range stays. */
  subtract(ranges: readonly KeyRange[]): boolean {
    if (!this.within(ranges).some(({ range }) => range !== undefined)) return false;
    for (const taken of ranges) {
      this.#all = this.#all.flatMap((damage) =>
        damage.range === undefined ? damage : restOf(damage.range, taken).map((range) => ({ ...damage, range })),
      );
    }
    return true;
  }
}

function isSame(left: Damage, right: Damage): boolean {
  if (left.file !== right.file || left.reason !== right.reason) return false;
  if (left.range === undefined || right.range === undefined) return left.range === right.range;
  const isSameEnd = compareBytes(left.range.end ?? noKey, right.range.end ?? noKey) === 0;
  return isSameEnd && compareBytes(left.range.start, right.range.start) === 0;
}

/** The parts of `range` before and behind `taken`. */
function restOf(range: KeyRange, taken: KeyRange): KeyRange[] {
  if (!rangesOverlap(range, taken)) return [range];
  const rest: KeyRange[] = [];
  if (compareBytes(range.start, taken.start) < 0) rest.push({ start: range.start, end: taken.start });
  if (hasEnd(taken.end) && (!hasEnd(range.end) || compareBytes(taken.end, range.end) < 0)) {
    rest.push({ start: taken.end, end: range.end });
  }
  return rest;
}

const noKey = new Uint8Array(0);
