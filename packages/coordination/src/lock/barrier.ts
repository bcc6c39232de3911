import { namingCaller } from '@flotilla/client';
import { callScope, type ScopeOptions, scopeOptions } from '../call-scope.ts';
import { ConflictError, optionCheck, withCoordinationErrors } from '../coordination-error.ts';
import { callPersistently } from '../persistent-call.ts';
import { awaitChange } from './await-change.ts';
import { type LineOptions, lineName } from './line-options.ts';

const checkOptionsOf = {
  hold: optionCheck<ScopeOptions>('barrier.hold', scopeOptions),
  release: optionCheck<ScopeOptions>('barrier.release', scopeOptions),
  wait: optionCheck<ScopeOptions>('barrier.wait', scopeOptions),
};

/**
 * A barrier: while it is up, all callers of `wait` block. It stays up when the process that raised it ends.
 *
 * Source: etcd `client/v3/experimental/recipes`, barrier.go.
 */
export class Barrier {
  readonly #options: LineOptions;
  readonly #key: Uint8Array;
  readonly #what: string;

  constructor(barrier: string, options: LineOptions) {
    this.#options = options;
    this.#key = Buffer.from(lineName(options.keyPrefix ?? '/barriers', barrier));
    this.#what = `the barrier ${JSON.stringify(barrier)}`;
  }

  /** Raises the barrier. @throws {ConflictError} when it is up. */
  async hold(given: ScopeOptions = {}): Promise<void> {
    const options = checkOptionsOf.hold(given);
    const key = this.#key;
    const request = {
      compare: [{ key, target: 'createRevision', createRevision: 0n, result: '=' }],
      success: [{ type: 'put', key, value: new Uint8Array(0) }],
    } as const;
    const { backend } = this.#options;
    const { succeeded } = await withCoordinationErrors(`raising ${this.#what}`, () =>
      backend.transact(request, options),
    );
    if (!succeeded) throw new ConflictError(`${this.#what} is up already`);
  }

  /** Lowers the barrier, which releases all waiters; idempotent. */
  async release(given: ScopeOptions = {}): Promise<void> {
    const options = checkOptionsOf.release(given);
    const { backend, runtime } = this.#options;
    using scope = callScope(runtime, `taking down ${this.#what}`, options);
    await callPersistently(runtime, scope.signal, `taking down ${this.#what}`, (call) =>
      backend.delete({ key: this.#key }, call),
    );
  }

  /** Waits until the barrier is down; returns at once if it is. */
  wait(options: ScopeOptions = {}): Promise<void> {
    return namingCaller(this.#wait(options));
  }

  async #wait(given: ScopeOptions): Promise<void> {
    const options = checkOptionsOf.wait(given);
    const { backend, runtime } = this.#options;
    const action = `waiting at ${this.#what}`;
    using scope = callScope(runtime, action, options);
    const { signal } = scope;
    for (;;) {
      const { count, revision } = await callPersistently(runtime, signal, action, (call) =>
        backend.range({ key: this.#key, countOnly: true }, call),
      );
      if (count === 0) return;
      const change = { range: { key: this.#key }, type: 'delete', fromRevision: revision + 1n } as const;
      // A barrier that was down for a moment releases its waiters, even if it is up again for later callers.
      if ((await awaitChange(backend, change, signal, action)) === 'changed') return;
    }
  }
}
