import { copyBytes, type Runtime, withOwnBytes } from '@flotilla/runtime';
import { isBackendError } from '../backend/backend-error.ts';
import type { CoordinationBackend } from '../backend/coordination-backend.ts';
import type { KeyValue } from '../backend/key-value.ts';
import type { Operation, RangeResult, TransactionRequest } from '../backend/transaction.ts';
import { callScope, callsWithin, type ScopeOptions, scopeOptions } from '../call-scope.ts';
import { ConflictError, callerError, optionCheck, withCoordinationErrors } from '../coordination-error.ts';
import { pauseAfterConflict } from '../persistent-call.ts';

/** The keys, as the body of a software transaction reads and writes them. Reads see the transaction's own writes. */
export interface TransactionBody {
  /** The value of a key; `undefined` when it is not there. All reads of one attempt are of one revision. */
  get(key: string | Uint8Array): Promise<Uint8Array | undefined>;
  put(key: string | Uint8Array, value: string | Uint8Array, options?: { readonly leaseId?: bigint }): void;
  delete(key: string | Uint8Array): void;
}

/** How a software transaction is run. */
export interface SoftwareTransactionOptions extends ScopeOptions {
  readonly runtime: Runtime;
  /** How often the body is run before it gives way to others, at least 1; without limit unless given. */
  readonly maxAttempts?: number | undefined;
}

type Write = { readonly value: Uint8Array; readonly leaseId: bigint | undefined } | 'delete';

const checkOptionsOf = {
  run: optionCheck<SoftwareTransactionOptions>('runTransaction', { ...scopeOptions, runtime: true, maxAttempts: true }),
  put: optionCheck<{ leaseId: bigint }>('put', { leaseId: true }),
};

/** Thrown inside an attempt whose snapshot is gone. */
class SnapshotLost extends Error {}

/** One run of the body. Keys are kept as strings of their bytes. */
class Attempt implements TransactionBody {
  /** The keys that were read, with their values. */
  readonly reads = new Map<string, KeyValue | undefined>();
  readonly writes = new Map<string, Write>();
  readonly #backend: CoordinationBackend;
  readonly #options: ScopeOptions;
  /** The revision of all reads, once the first has brought it. */
  #revision: Promise<bigint> | undefined;

  constructor(backend: CoordinationBackend, options: ScopeOptions) {
    this.#backend = backend;
    this.#options = options;
  }

  async get(key: string | Uint8Array): Promise<Uint8Array | undefined> {
    const bytes = Buffer.from(key as Uint8Array);
    const name = nameOf(key);
    const written = this.writes.get(name);
    if (written !== undefined) return written === 'delete' ? undefined : copyBytes(written.value);
    if (!this.reads.has(name)) this.reads.set(name, await this.#read(bytes));
    return withOwnBytes(this.reads.get(name)?.value);
  }

  put(key: string | Uint8Array, value: string | Uint8Array, given: { readonly leaseId?: bigint } = {}): void {
    const options = checkOptionsOf.put(given);
    const bytes = Buffer.from(value as Uint8Array);
    this.writes.set(nameOf(key), { value: bytes, leaseId: options.leaseId });
  }

  delete(key: string | Uint8Array): void {
    this.writes.set(nameOf(key), 'delete');
  }

  /** The transaction that compares the keys that were read with their current state, and writes if none has changed. */
  request(): TransactionRequest {
    return {
      compare: [...this.reads].map(([name, kv]) => {
        const modRevision = kv?.modRevision ?? 0n;
        return { key: bytesOf(name), target: 'modRevision', modRevision, result: '=' };
      }),
      success: [...this.writes].map(([name, write]): Operation => {
        const key = bytesOf(name);
        return write === 'delete' ? { type: 'delete', key } : { type: 'put', key, ...write };
      }),
    };
  }

  async #read(key: Uint8Array): Promise<KeyValue | undefined> {
    try {
      if (this.#revision !== undefined) return (await this.#range(key, await this.#revision)).kvs[0];
      const first = this.#range(key, undefined);
      this.#revision = first.then(({ revision }) => revision);
      // Whoever waits for the revision hears of a failure; nobody else needs to.
      this.#revision.catch(() => {});
      return (await first).kvs[0];
    } catch (error) {
      if (isBackendError(error, 'compacted')) throw new SnapshotLost();
      throw callerError(error, 'reading in a transaction');
    }
  }

  #range(key: Uint8Array, revision: bigint | undefined): Promise<RangeResult> {
    return this.#backend.range({ key, revision }, this.#options);
  }
}

/**
 * Runs `body`, and then does all its writes at once if nothing that it read has changed; otherwise runs it again. All reads see one
 * snapshot, so that the body never sees half of another's writes. It may run several times: it should do nothing else.
 *
 * @returns the result of the run that was committed.
 * @throws {ConflictError} when others were faster in all attempts.
 * @throws {OutcomeUnknownError} when nobody knows whether the writes were done; they are not done twice.
 */
export async function runTransaction<T>(
  backend: CoordinationBackend,
  body: (transaction: TransactionBody) => Promise<T> | T,
  given: SoftwareTransactionOptions,
): Promise<T> {
  const options = checkOptionsOf.run(given);
  const { runtime, maxAttempts = Number.POSITIVE_INFINITY } = options;
  using scope = callScope(runtime, 'running a transaction', options);
  const { signal } = scope;
  for (let attempts = 1; attempts <= maxAttempts; attempts += 1) {
    try {
      const attempt = new Attempt(backend, callsWithin(scope));
      const outcome = await body(attempt);
      // Without writes there is nothing to decide: what was read is true of its revision.
      if (attempt.writes.size === 0) return outcome;
      const { succeeded } = await withCoordinationErrors('committing a transaction', () =>
        backend.transact(attempt.request(), callsWithin(scope)),
      );
      if (succeeded) return outcome;
    } catch (error) {
      const isUnknown = (error as { readonly code?: unknown } | undefined)?.code === 'outcomeUnknown';
      if (signal.aborted && !isUnknown) throw signal.reason;
      if (!(error instanceof SnapshotLost)) throw error;
    }
    await pauseAfterConflict(runtime, attempts, signal);
  }
  throw new ConflictError(`a transaction lost to concurrent writes ${maxAttempts} times`);
}

function nameOf(key: string | Uint8Array): string {
  return Buffer.from(key as Uint8Array).toString('latin1');
}

function bytesOf(name: string): Uint8Array {
  return Buffer.from(name, 'latin1');
}
