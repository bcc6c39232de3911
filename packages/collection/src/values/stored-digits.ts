// A program reads a stored number as the nearest JavaScript number. Where a change has left that number alone, its stored digits stay.
import { isPlainObject } from '@flotilla/runtime';
import { isNumberText, isRounded, type NumberText, numberTextOf, roundingReason } from '@flotilla/txn-format';
import { invalid } from '../call-options.ts';
import { originsOf } from './element-origins.ts';
import { isPlainArray, pathOf, strayKeyOf } from './value-flaw.ts';
import { fieldOf, type Path } from './value-parts.ts';

/** A JSON value with the text of its numbers, as `parseKeepingNumbers` gives it. */
export interface ExactValue {
  readonly value: unknown;
  /** Whether the changed value has its parts at the same paths, as after a patch. */
  readonly isInPlace: boolean;
}

/**
 * A changed value with the stored text of the numbers that it has kept. A long integer is also known where it was moved to.
 *
 * @throws {TransactionError} with code `invalidArgument` if the number could be one of several, or the format is not JSON and would round it.
 */
export function withStoredDigits(changed: unknown, { isInPlace, value }: ExactValue, isJson: boolean): unknown {
  const longTexts = new Map<number, Set<string>>();
  const note = (part: unknown): void => {
    const number = numberOf(part);
    if (number === undefined) {
      if (typeof part === 'object' && part !== null) Object.values(part).forEach(note);
    } else if (Math.abs(number) > Number.MAX_SAFE_INTEGER) {
      const texts = longTexts.get(number) ?? new Set();
      longTexts.set(number, texts.add(isNumberText(part) ? part.rawJSON : String(part)));
    }
  };
  note(value);
  const textOf = (number: number, stored: unknown, path: Path): NumberText | undefined => {
    if (numberOf(stored) === number) return isNumberText(stored) ? stored : undefined;
    const [text, other] = longTexts.get(number) ?? [];
    if (other === undefined) return text === undefined ? undefined : numberTextOf(text);
    const cause = 'the stored value has several long integers that JavaScript reads as this number';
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
    const origins = isInPlace ? [...part.keys()] : originsOf(before.map(asRead), part);
    return part.map((element, at) => kept(element, before[origins[at] ?? -1], [...path, at], within));
  };
  return kept(changed, value, [], []);
}

function numberOf(part: unknown): number | undefined {
  if (typeof part === 'number') return part;
  return isNumberText(part) ? Number(part.rawJSON) : undefined;
}

function asRead(part: unknown): unknown {
  return JSON.parse(JSON.stringify(part));
}
