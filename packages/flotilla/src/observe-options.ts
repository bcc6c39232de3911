import { inspect } from 'node:util';
import type { RecordedData, SlowCall } from '@flotilla/client';
import type { Milliseconds } from '@flotilla/runtime';

export type { SlowCall };

/** What a database tells of its calls. */
export interface ObserveOptions {
  /** Hears of each call that has taken `slowCallMs` or longer, when it ends. */
  readonly onSlowCall?: ((call: SlowCall) => unknown) | undefined;
  /** The time from which a call is slow, in milliseconds. Defaults to 100. It needs `onSlowCall`. */
  readonly slowCallMs?: Milliseconds | undefined;
  /** With `false`, calls make no spans although a provider of OpenTelemetry is registered. */
  readonly tracing?: boolean | undefined;
  /** Lets spans and slow calls hold keys, or with `'values'` keys and values. Defaults to `'none'`. */
  readonly recordData?: RecordedData | undefined;
}

/** The names of `ObserveOptions`. */
export const observeOptions = { onSlowCall: true, slowCallMs: true, tracing: true, recordData: true } as const;

/** @throws {TypeError} */
export function checkObserveOptions({ onSlowCall, recordData, slowCallMs, tracing }: ObserveOptions): void {
  const refuse = (name: string, expected: string, given: unknown): never => {
    throw new TypeError(`${name} must be ${expected}; got ${inspect(given, { depth: 0, maxStringLength: 64 })}`);
  };
  if (onSlowCall !== undefined && typeof onSlowCall !== 'function') refuse('onSlowCall', 'a function', onSlowCall);
  if (slowCallMs !== undefined && !(typeof slowCallMs === 'number' && slowCallMs >= 0))
    refuse('slowCallMs', 'a number of at least 0', slowCallMs);
  if (slowCallMs !== undefined && onSlowCall === undefined)
    throw new TypeError('slowCallMs needs onSlowCall, as in { slowCallMs: 250, onSlowCall: console.warn }');
  if (tracing !== undefined && typeof tracing !== 'boolean') refuse('tracing', 'true or false', tracing);
  if (recordData !== undefined && !['none', 'keys', 'values'].includes(recordData))
    refuse('recordData', "'none', 'keys' or 'values'", recordData);
}
