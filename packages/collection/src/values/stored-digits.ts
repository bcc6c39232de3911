// A program reads a stored number as the nearest JavaScript number. Where a change has left that number alone, its stored digits stay.
import { inspect } from 'node:util';
import { isPlainObject } from '@flotilla/runtime';
import { isNumberText, isRounded, type NumberText, numberTextOf, roundingReason } from '@flotilla/txn-format';
import { invalid } from '../call-options.ts';
import { isPlainArray, pathOf, strayKeyOf } from './value-flaw.ts';
import { fieldOf, type Path, placeOf } from './value-parts.ts';

/** A JSON value with the text of its numbers, as `parseKeepingNumbers` gives it. */
export interface ExactValue {
  readonly value: unknown;
  /** Whether the changed value has its parts at the same paths, as after a patch. */
  readonly isInPlace: boolean;
}

/**
 * A changed value with the stored text of the numbers that it has kept. A number is known in its field of any element, and a long integer
 * wherever it was moved to.
 *
 * @throws {TransactionError} with code `invalidArgument` if the number could be one of several, or the format is not JSON and would round it.
 */
export function withStoredDigits(changed: unknown, { isInPlace, value }: ExactValue, isJson: boolean): unknown {
  const texts = new Map<string, Set<string>>();
  const nameOf = (number: number, path: Path) =>
    Math.abs(number) > Number.MAX_SAFE_INTEGER ? String(number) : `${placeOf(path)} ${number}`;
  const note = (part: unknown, path: Path): void => {
    const number = numberOf(part);
    if (number !== undefined) {
      const known = texts.getOrInsertComputed(nameOf(number, path), () => new Set());
      known.add(isNumberText(part) ? part.rawJSON : String(part));
    } else if (typeof part === 'object' && part !== null) {
      for (const [step, inner] of Array.isArray(part) ? part.entries() : Object.entries(part))
        note(inner, [...path, step]);
    }
  };
  note(value, []);
  const textOf = (number: number, stored: unknown, path: Path): NumberText | undefined => {
    if (numberOf(stored) === number) return isNumberText(stored) ? stored : undefined;
    const found = Array.from(texts.get(nameOf(number, path)) ?? [], numberTextOf);
    if (found.length === 1) return found[0];
    if (!found.some(isRounded)) return undefined;
    const cause = 'the stored value has several long integers or fractions that JavaScript reads as this number';
    throw invalid(`value${pathOf(path)}: ${cause}; change the entry with patch, or replace it with put`);
  };
  const kept = (part: unknown, stored: unknown, path: Path, outer: readonly unknown[]): unknown => {
    if (typeof part === 'number') {
      const text = textOf(part, stored, path);
      if (text === undefined || isJson) return text ?? part;
      if (isRounded(text)) throw invalid(`value${pathOf(path)}: ${roundingReason(text)}`);
      return part;
    }
    // What no format keeps stays as it is, so that the write is refused for it.
    if (!(isPlainObject(part) || isPlainArray(part)) || isNumberText(part)) return part;
    if (outer.includes(part) || strayKeyOf(part) !== undefined) return part;
    const within = [...outer, part];
    if (!Array.isArray(part)) {
      const keptField = (name: string) => kept(part[name], fieldOf(stored, name), [...path, name], within);
      return Object.fromEntries(Object.keys(part).map((name) => [name, keptField(name)]));
    }
    const before: unknown[] = Array.isArray(stored) ? stored : [];
    const origins = isInPlace ? [...part.keys()] : positionsIn(before, part);
    return part.map((element, at) => kept(element, before[origins[at] ?? -1], [...path, at], within));
  };
  return kept(changed, value, [], []);
}

function numberOf(part: unknown): number | undefined {
  if (typeof part === 'number') return part;
  return isNumberText(part) ? Number(part.rawJSON) : undefined;
}

/**
 * The stored positions of the elements that are unchanged. Equal ones are paired in their order, unless some of them are gone. If only one
 * element of an array has changed, it has kept its position.
 */
function positionsIn(stored: readonly unknown[], changed: readonly unknown[]): (number | undefined)[] {
  const lookOf = (element: unknown) => inspect(element, { depth: null, maxArrayLength: null, maxStringLength: null });
  const [before, after] = [stored.map((one) => lookOf(JSON.parse(JSON.stringify(one)))), changed.map(lookOf)];
  if (before.length === after.length && after.filter((look, at) => look !== before[at]).length <= 1)
    return [...after.keys()];
  const byLook = Map.groupBy(before.keys(), (at) => before[at]);
  const positions: (number | undefined)[] = [];
  for (const [look, now] of Map.groupBy(after.keys(), (at) => after[at])) {
    const earlier = byLook.get(look) ?? [];
    if (earlier.length <= now.length) for (const [nth, at] of now.entries()) positions[at] = earlier[nth];
  }
  return positions;
}
