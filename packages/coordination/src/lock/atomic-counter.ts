import { assert } from '@flotilla/runtime';
import type { KeyValue } from '../backend/key-value.ts';
import type { OperationResult } from '../backend/transaction.ts';
import { callScope, callsWithin, type ScopeOptions, scopeOptions } from '../call-scope.ts';
import { ConflictError, optionCheck, withCoordinationErrors } from '../coordination-error.ts';
import { pauseAfterConflict } from '../persistent-call.ts';
import { type LineOptions, lineName } from './line-options.ts';

interface Seen {
  readonly value: bigint;
  readonly modRevision: bigint;
}

const checkOptionsOf = {
  get: optionCheck<ScopeOptions>('counter.get', scopeOptions),
  add: optionCheck<ScopeOptions>('counter.add', scopeOptions),
  compareAndSet: optionCheck<ScopeOptions>('counter.compareAndSet', scopeOptions),
};

/**
 * A whole number that any number of processes count on. Stored as decimal digits; 0 when it was never set.
 *
 * A change whose answer was lost rejects with an `OutcomeUnknownError`: it is not done twice.
 */
export class AtomicCounter {
  readonly #options: LineOptions;
  readonly #key: Uint8Array;
  readonly #what: string;

  constructor(counter: string, options: LineOptions) {
    this.#options = options;
    this.#key = Buffer.from(lineName(options.keyPrefix ?? '/counters', counter));
    this.#what = `the counter ${JSON.stringify(counter)}`;
  }

  async get(given: ScopeOptions = {}): Promise<bigint> {
    const options = checkOptionsOf.get(given);
    return (await this.#read(options)).value;
  }

  /** Adds to the counter, and returns its new value. */
  async add(by: bigint, given: ScopeOptions = {}): Promise<bigint> {
    const options = checkOptionsOf.add(given);
    const { runtime } = this.#options;
    using scope = callScope(runtime, `counting on ${this.#what}`, options);
    const { signal } = scope;
    try {
      let seen = await this.#read(callsWithin(scope));
      for (let attempts = 1; ; attempts += 1) {
        const next = await this.#write(seen, seen.value + by, callsWithin(scope));
        if (next === undefined) return seen.value + by;
        seen = next;
        await pauseAfterConflict(runtime, attempts, signal);
      }
    } catch (error) {
      // A write that was on its way stays unknown, whoever gave it up.
      throw signal.aborted && !isUnknown(error) ? signal.reason : error;
    }
  }

  /** Sets the counter if its value is `expected`; returns whether it was. */
  async compareAndSet(expected: bigint, value: bigint, given: ScopeOptions = {}): Promise<boolean> {
    const options = checkOptionsOf.compareAndSet(given);
    const { runtime } = this.#options;
    using scope = callScope(runtime, `setting ${this.#what}`, options);
    const { signal } = scope;
    try {
      let seen: Seen | undefined = await this.#read(callsWithin(scope));
      while (seen !== undefined && seen.value === expected) seen = await this.#write(seen, value, callsWithin(scope));
      return seen === undefined;
    } catch (error) {
      throw signal.aborted && !isUnknown(error) ? signal.reason : error;
    }
  }

  async #read(options: ScopeOptions): Promise<Seen> {
    const { backend } = this.#options;
    const { kvs } = await withCoordinationErrors(`reading ${this.#what}`, () =>
      backend.range({ key: this.#key }, options),
    );
    return this.#parse(kvs[0]);
  }

  /** Writes the value unless another client was faster. Returns that client's value, or `undefined` on success. */
  async #write({ modRevision }: Seen, value: bigint, options: ScopeOptions): Promise<Seen | undefined> {
    const { backend } = this.#options;
    const key = this.#key;
    const request = {
      compare: [{ key, target: 'modRevision', modRevision, result: '=' }],
      success: [{ type: 'put', key, value: Buffer.from(value.toString()) }],
      failure: [{ type: 'range', key }],
    } as const;
    const { succeeded, results } = await withCoordinationErrors(`counting on ${this.#what}`, () =>
      backend.transact(request, options),
    );
    return succeeded ? undefined : this.#parse(onlyKey(results[0]));
  }

  #parse(kv: KeyValue | undefined): Seen {
    if (kv === undefined) return { value: 0n, modRevision: 0n };
    const text = Buffer.from(kv.value).toString();
    if (!/^-?\d+$/.test(text)) throw new ConflictError(`${this.#what} holds something that is not a whole number`);
    return { value: BigInt(text), modRevision: kv.modRevision };
  }
}

function onlyKey(result: OperationResult | undefined): KeyValue | undefined {
  assert(result?.type === 'range', 'a range read is answered as one');
  return result.kvs[0];
}

function isUnknown(error: unknown): boolean {
  return (error as { readonly code?: unknown }).code === 'outcomeUnknown';
}
