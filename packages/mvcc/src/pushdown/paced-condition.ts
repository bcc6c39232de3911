// Keeps a condition from holding the store's thread. Between rows it is enough to look at the clock. A row whose arrays are so long that its
// test alone may take milliseconds is judged beforehand, element by element.
import { isIndexKey } from '@flotilla/region';
import type { Steps, TimeSlice } from '@flotilla/runtime';
import {
  type Condition,
  comparedContent,
  contentStartOf,
  fieldTestOf,
  type PathCondition,
  valueReaders,
} from '@flotilla/txn-format';
import { comparisonsIn, elementsOf, isInner, readerOfPart, takesElement } from '../columns/inner-condition.ts';

type Judge = (value: unknown) => Steps<boolean>;
type ReaderOf = (part: PathCondition) => (value: unknown) => unknown;

/** The bytes of a row times the comparisons of a condition, up to which the row is tested at once. */
const maxWorkAtOnce = 128 * 1024;
/** The elements that are compared without a look at the clock. */
const elementsPerStep = 256;

/** Lets other work run while the rows of one request are tested. */
export class PacedCondition {
  readonly #where: Condition | undefined;
  readonly #slice: TimeSlice;
  readonly #maxBytesAtOnce: number;
  #judge: Judge | undefined;
  #verdict: (() => boolean) | undefined;

  constructor(where: Condition | undefined, slice: TimeSlice) {
    this.#where = where;
    this.#slice = slice;
    this.#maxBytesAtOnce = maxWorkAtOnce / (where === undefined ? 0 : comparisonsIn(where));
  }

  /** Comes before the test of each row. Returns a promise if the caller has to wait. */
  prepare(key: Uint8Array, stored: Uint8Array): Promise<void> | undefined {
    this.#verdict = undefined;
    if (stored.length > this.#maxBytesAtOnce && !isIndexKey(key)) return this.#judgeInSlices(stored);
    return this.#slice.isOver ? this.#slice.pause() : undefined;
  }

  /** Whether the prepared row meets the condition; `undefined` if that is left to the caller. It throws what the test has thrown. */
  verdict(): boolean | undefined {
    return this.#verdict?.();
  }

  async #judgeInSlices(stored: Uint8Array): Promise<void> {
    this.#judge ??= judgeOf(this.#where as Condition, ({ path }) => valueReaders(path));
    if (this.#slice.isOver) await this.#slice.pause();
    try {
      const value = comparedContent(stored, contentStartOf(stored));
      const isMet = value !== undefined && (await this.#slice.run(this.#judge(value)));
      this.#verdict = () => isMet;
    } catch (error) {
      // The row may have expired, and then nobody asks.
      this.#verdict = () => {
        throw error;
      };
    }
  }
}

/** Makes the tests of `valueMatcherOf`, in the same order. */
function judgeOf(condition: Condition, readerOf: ReaderOf): Judge {
  if ('path' in condition) return fieldJudgeOf(condition, readerOf(condition));
  const judges = [condition.of].flat().map((part) => judgeOf(part, readerOf));
  const decisive = condition.op !== 'all';
  return function* (value) {
    for (const judge of judges) if ((yield* judge(value)) === decisive) return condition.op === 'any';
    return condition.op !== 'any';
  };
}

function fieldJudgeOf(condition: PathCondition, read: (value: unknown) => unknown): Judge {
  if (isInner(condition)) {
    const judge = judgeOf(condition.of, (part) => readerOfPart(condition.op, part));
    return function* (value) {
      for (const element of elementsOf(read(value))) {
        if (takesElement(condition.op, element) && (yield* judge(element))) return true;
        yield;
      }
      return false;
    };
  }
  const test = fieldTestOf(condition);
  return function* (value) {
    const found = read(value);
    if (!Array.isArray(found)) return test(found);
    for (let at = 0; at < found.length; at += elementsPerStep) {
      if (test(found.slice(at, at + elementsPerStep))) return true;
      yield;
    }
    return false;
  };
}
