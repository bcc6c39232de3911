import { also, list, type RecordRule, record, text, valid } from '../record-rules.ts';
import { asWrittenInJson } from '../values/json-digits.ts';
import { compareWithin } from '../values/order.ts';

/** An `ExactSum` as JSON can hold it. */
export interface SumState {
  readonly parts: readonly number[];
  readonly large: string;
  readonly infinite: string;
  /** Empty while no bigint was added. */
  readonly bigints: string;
}

/** The smallest number is 2 to the power of minus this. */
const fractionBits = 1_074;
const firstLarge = 2 ** 53;
const wholeText = also(text(1_024), (digits) => /^(-?\d+)?$/.test(digits));

/** The state of a sum in JSON. */
export const sumRule: RecordRule<SumState> = record<SumState>({
  parts: list(
    2 * fractionBits,
    valid((json): json is number => Number.isFinite(json)),
  ),
  large: wholeText,
  infinite: text(16),
  bigints: wholeText,
});

/**
 * A sum that is rounded once, at the end. So it does not depend on the order of its terms, nor on how regions divide them.
 *
 * Invariant: the finite numbers add up to exactly `#large` and all `#parts`. The parts rise in magnitude, and no two have a bit
 * in common (Shewchuk's expansion), so whole numbers and amounts of money need one or two.
 */
export class ExactSum {
  readonly #parts: number[] = [];
  /** The sum of the terms from `firstLarge` on, which are whole. Among the parts they could overflow. */
  #large = 0n;
  /** 0, an infinity, or NaN after both infinities. */
  #infinite = 0;
  #bigints: bigint | undefined;

  /** The term is not NaN. */
  add(term: number): void {
    if (Math.abs(term) < firstLarge) this.#addPart(term);
    else if (Number.isFinite(term)) this.#large += BigInt(term);
    else this.#infinite += term;
  }

  addBigint(term: bigint): void {
    this.#bigints = (this.#bigints ?? 0n) + term;
  }

  get hasBigints(): boolean {
    return this.#bigints !== undefined;
  }

  merge({ bigints, infinite, large, parts }: SumState): void {
    for (const part of parts) this.add(part);
    this.#large += BigInt(large);
    this.#infinite += Number(infinite);
    if (bigints !== '') this.addBigint(BigInt(bigints));
  }

  state(): SumState {
    const bigints = String(this.#bigints ?? '');
    return { parts: this.#parts, large: String(this.#large), infinite: String(this.#infinite), bigints };
  }

  /** As `state`, but most sums take only their parts, or the digits of their bigints. */
  cell(): readonly number[] | string | SumState {
    if (this.#large !== 0n || this.#infinite !== 0) return this.state();
    if (this.#bigints === undefined) return this.#parts;
    return this.#parts.length === 0 ? String(this.#bigints) : this.state();
  }

  /** A whole sum is exact: a bigint if a term was one, or if no number has its value and its digits. Any other is the nearest number. */
  total(): number | bigint {
    if (this.#infinite !== 0) return this.#infinite;
    if (this.#bigints !== undefined && this.#parts.length === 0) return this.#bigints + this.#large;
    if (this.#bigints === undefined && this.#large === 0n && this.#parts.length <= 2) {
      // One addition rounds once.
      const rounded = (this.#parts[0] ?? 0) + (this.#parts[1] ?? 0);
      if (Math.abs(rounded) < firstLarge) return rounded;
    }
    const shift = BigInt(fractionBits);
    let units = (this.#large + (this.#bigints ?? 0n)) << shift;
    for (const part of this.#parts) units += unitsOf(part);
    const isWhole = BigInt.asUintN(fractionBits, units) === 0n;
    const nearest = units < 0n ? -nearestNumber(-units) : nearestNumber(units);
    if (!isWhole) return nearest;
    const whole = units >> shift;
    const isExact = compareWithin('number', whole, nearest) === 0 && asWrittenInJson(nearest) === nearest;
    return this.#bigints === undefined && isExact ? nearest : whole;
  }

  #addPart(term: number): void {
    const parts = this.#parts;
    let carried = term;
    let kept = 0;
    for (let at = 0; at < parts.length; at += 1) {
      const part = parts[at] as number;
      const lost = lostIn(carried, part);
      if (lost !== 0) parts[kept++] = lost;
      carried += part;
    }
    if (carried !== 0) parts[kept++] = carried;
    if (parts.length !== kept) parts.length = kept;
  }
}

/** Exactly what the addition of two numbers rounds away (Knuth's two-sum). It is not finite if any step is not. */
export function lostIn(left: number, right: number): number {
  const rounded = left + right;
  const ofRight = rounded - left;
  return left - (rounded - ofRight) + (right - ofRight);
}

/** A number as a multiple of the smallest one. */
function unitsOf(part: number): bigint {
  let whole = part;
  let shift = fractionBits;
  for (; !Number.isInteger(whole); shift -= 1) whole *= 2;
  return BigInt(whole) << BigInt(shift);
}

/** The inverse of `unitsOf`, for at least 0. The last of 64 bits stands for all that are dropped, so that `Number` rounds as it would the whole. */
function nearestNumber(units: bigint): number {
  const dropped = Math.max(0, units.toString(2).length - 64);
  const kept = (units >> BigInt(dropped)) | (BigInt.asUintN(dropped, units) === 0n ? 0n : 1n);
  return Number(kept) * 2 ** (dropped - fractionBits);
}
