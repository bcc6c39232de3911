// What conditions and totals share on their way between a client and a store: JSON, and its limits.
import { also, type RecordRule, text } from '../record-rules.ts';
import { RowWorkError } from '../row-work-error.ts';
import { isFieldPath, maxPathLength } from '../values/path.ts';

export { RowWorkError };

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
    throw cause instanceof RowWorkError ? cause : new RowWorkError(`${what}: malformed`, { cause });
  }
}

function withinSize(what: string, bytes: Uint8Array, maxBytes: number): Uint8Array {
  if (bytes.length <= maxBytes) return bytes;
  throw new RowWorkError(`${what}: ${bytes.length} bytes, the limit is ${maxBytes}`);
}
