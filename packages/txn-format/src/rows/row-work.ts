// What conditions and totals share on their way between a client and a store: JSON, and its limits.
import type { Steps } from '@flotilla/runtime';
import { also, type RecordRule, text } from '../record-rules.ts';
import { RowWorkError } from '../row-work-error.ts';
import { isFieldPath, maxPathLength } from '../values/path.ts';

/** The limits of conditions and totals. */
export const rowWorkLimits = {
  conditionBytes: 256 * 1024,
  /** The operators of a condition. The values of one `oneOf` count as one. */
  operators: 256,
  depth: 16,
  /** The paths in each of `sum`, `min`, `max` and `orderBy`, and the parts of `groupBy`. */
  paths: 8,
  groups: 10_000,
  /** The elements of one entry that `groupBy` meets. For several arrays, their combinations. */
  groupedElements: 100_000,
  totalsBytes: 4 * 1024 * 1024,
  /** The groups among which an `aggregate` with a limit chooses. */
  limitedGroups: 2_000_000,
  /** The entries up to the end of a page with `orderBy`. */
  sortedRows: 1_000_000,
  /** The strings and bytes of such groups, or the keys and sort fields of such entries. */
  sortedBytes: 256 * 1024 * 1024,
} as const;

/** The groups or rows that are worked on without a look at the clock. */
export const itemsPerStep = 256;

/** A path in JSON. */
export const pathRule: RecordRule<string> = also(text(maxPathLength), isFieldPath);

/** @throws {RowWorkError} for more than `maxBytes`. `what` begins its message. */
export function encodedJson(what: string, json: unknown, maxBytes: number): Uint8Array {
  return withinSize(what, Buffer.from(JSON.stringify(json)), maxBytes);
}

/** @throws {RowWorkError} for more than `maxBytes`, and for what breaks the rule. */
export function decodedJson<Value>(what: string, bytes: Uint8Array, maxBytes: number, rule: RecordRule<Value>): Value {
  withinSize(what, bytes, maxBytes);
  try {
    return rule(JSON.parse(Buffer.from(bytes).toString()));
  } catch (cause) {
    throw asRowWorkError(what, cause);
  }
}

/** For an error that was thrown while JSON was read. */
export function asRowWorkError(what: string, cause: unknown): RowWorkError {
  return cause instanceof RowWorkError ? cause : new RowWorkError(`${what}: malformed`, { cause });
}

/** The JSON of a long list, of whose items `jsonOf` makes what JSON can hold. */
export function* jsonOfList<Item>(items: readonly Item[], jsonOf: (item: Item) => unknown): Steps<string> {
  const parts: string[] = [];
  for (let at = 0; at < items.length; at += itemsPerStep) {
    if (at > 0) yield;
    parts.push(JSON.stringify(items.slice(at, at + itemsPerStep).map(jsonOf)).slice(1, -1));
  }
  return `[${parts.join()}]`;
}

/** @throws {RowWorkError} for more than `maxBytes`. */
export function withinSize(what: string, bytes: Uint8Array, maxBytes: number): Uint8Array {
  if (bytes.length <= maxBytes) return bytes;
  throw new RowWorkError(`${what}: ${bytes.length} bytes, the limit is ${maxBytes}`);
}
