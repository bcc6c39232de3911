import { inspect, types } from 'node:util';
import type { CallPlan } from './call-plan.ts';

/** A call that has ended, as `onSlowCall` hears of it. Its span has the same facts. */
export interface SlowCall {
  /** The name of the method, such as `put`, `scan` or `transaction`. */
  readonly operation: string;
  readonly collection?: string;
  readonly index?: string;
  readonly queue?: string;
  /** For a transaction: the collections that its closure has used, up to 16. A queue is `queue:NAME`. */
  readonly collections?: readonly string[];
  readonly durationMs: number;
  /** The wait for its turn, in this program and at the nodes. */
  readonly admissionMs: number;
  /** The wait for other writers of its keys. */
  readonly lockMs: number;
  /** The time of a transaction's commit, without those two waits. */
  readonly commitMs: number;
  /** The time of its other requests to nodes, with their retries. A single write is committed within that time. */
  readonly leaderMs: number;
  /** The wait for timestamps. */
  readonly schedulerMs: number;
  /** How often its closure or its transaction has run; 1 for other calls. */
  readonly runs: number;
  /** The entries and the rows of indexes that were read for it, in the nodes or in this program. */
  readonly examinedRows: number;
  /** The examined rows that came from a leader's column cache, at a small part of the cost. */
  readonly cachedRows: number;
  readonly returnedRows: number;
  /** The code of its error, if it has failed. */
  readonly error?: string;
  /** The key or the range, as text. Only with `recordData`. */
  readonly key?: string;
  /** The value, or the condition of a range, as text. Only with `recordData: 'values'`. */
  readonly value?: string;
  /** The frames of the functions that await the call. */
  readonly stack: string;
}

/** What a span and a report have in common. */
export type CallFacts = Omit<SlowCall, 'stack'>;

/** Which of the program's data spans and reports may hold. `values` includes the keys. */
export type RecordedData = 'none' | 'keys' | 'values';

const maxShownLength = 256;
/** The members of a range that hold nothing but keys. */
const bounds = ['key', 'prefix', 'start', 'end', 'after', 'equals', 'gt', 'gte', 'lt', 'lte', 'limit', 'reverse'];

/** The key and the value of a call, as far as they may be recorded. */
export function dataOf(plan: CallPlan, args: readonly unknown[], recorded: RecordedData) {
  const data: { key?: string; value?: string } = {};
  if (recorded === 'none') return data;
  try {
    const key = plan.key === undefined ? undefined : args[plan.key];
    const range = isRange(key) ? key : undefined;
    const value = plan.value === undefined ? range?.['where'] : args[plan.value];
    if (key !== undefined) data.key = shown(range === undefined ? key : boundsOf(range));
    if (value !== undefined && recorded === 'values') data.value = shown(value);
  } catch {
    // A getter of the program has thrown, which the call itself reports.
  }
  return data;
}

function isRange(given: unknown): given is Readonly<Record<string, unknown>> {
  // A tuple, bytes and the keys of `getMany` are iterable.
  return typeof given === 'object' && given !== null && !(Symbol.iterator in given) && !types.isDate(given);
}

function boundsOf(range: Readonly<Record<string, unknown>>): object {
  return Object.fromEntries(bounds.filter((name) => range[name] !== undefined).map((name) => [name, range[name]]));
}

function shown(data: unknown): string {
  const limits = { depth: 3, maxArrayLength: 16, maxStringLength: maxShownLength };
  const text = inspect(data, { ...limits, breakLength: Number.POSITIVE_INFINITY, compact: true });
  return text.length > maxShownLength ? `${text.slice(0, maxShownLength - 1)}…` : text;
}
