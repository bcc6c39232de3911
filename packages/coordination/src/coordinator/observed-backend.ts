import { type Clock, withOwnBytes } from '@flotilla/runtime';
import { isBackendError } from '../backend/backend-error.ts';
import type {
  BackendLocation,
  CallOptions,
  CoordinationBackend,
  LeaseGrant,
  LeaseRequest,
  LeaseStatus,
} from '../backend/coordination-backend.ts';
import { type StepOptions, stepOptions } from '../backend/step-options.ts';
import type {
  DeleteRequest,
  DeleteResult,
  PutRequest,
  PutResult,
  RangeRequest,
  RangeResult,
  TransactionRequest,
  TransactionResult,
} from '../backend/transaction.ts';
import type { Watch, WatchRequest, WatchUpdate } from '../backend/watch.ts';
import { ClosableIterator } from '../closable-iterator.ts';
import { checkOptionsOf, checkRequestOf } from './backend-options.ts';
import type { CoordinationCalls } from './coordination-calls.ts';
import type { RetryPolicy } from './retry-policy.ts';

/** The observer and the retries of a backend's calls. */
export interface BackendSurroundings {
  readonly clock: Clock;
  readonly observer: CoordinationCalls;
  readonly retry: RetryPolicy;
}

/**
 * A backend whose calls are observed, and tried again while no server can be reached.
 *
 * Only `unavailable` is tried again: it promises that the call had no effect, so that even a write may be sent once more. A
 * write of unknown outcome never is. Every attempt sends the request as it was when the call was made.
 */
export class ObservedBackend implements CoordinationBackend {
  readonly #backend: CoordinationBackend;
  readonly #around: BackendSurroundings;

  constructor(backend: CoordinationBackend, around: BackendSurroundings) {
    this.#backend = backend;
    this.#around = around;
  }

  get name(): string {
    return this.#backend.name;
  }

  get location(): BackendLocation {
    return this.#backend.location;
  }

  get keepsOrder(): boolean | undefined {
    return this.#backend.keepsOrder;
  }

  range(request: RangeRequest, options?: CallOptions): Promise<RangeResult> {
    return this.#send('range', request, options, (own, each) => this.#backend.range(own, each));
  }

  put(request: PutRequest, options?: CallOptions): Promise<PutResult> {
    return this.#send('put', request, options, (own, each) => this.#backend.put(own, each));
  }

  delete(request: DeleteRequest, options?: CallOptions): Promise<DeleteResult> {
    return this.#send('delete', request, options, (own, each) => this.#backend.delete(own, each));
  }

  transact(request: TransactionRequest, options?: CallOptions): Promise<TransactionResult> {
    return this.#send('transact', request, options, (own, each) => this.#backend.transact(own, each));
  }

  compact(revision: bigint, options?: CallOptions): Promise<void> {
    return this.#call('compact', options, (each) => this.#backend.compact(revision, each));
  }

  grantLease(request: LeaseRequest, options?: CallOptions): Promise<LeaseGrant> {
    return this.#send('grantLease', request, options, (own, each) => this.#backend.grantLease(own, each));
  }

  keepLeaseAlive(leaseId: bigint, options?: CallOptions): Promise<number> {
    return this.#call('keepLeaseAlive', options, (each) => this.#backend.keepLeaseAlive(leaseId, each));
  }

  revokeLease(leaseId: bigint, options?: CallOptions): Promise<void> {
    return this.#call('revokeLease', options, (each) => this.#backend.revokeLease(leaseId, each));
  }

  leaseStatus(leaseId: bigint, options?: CallOptions & { readonly keys?: boolean }): Promise<LeaseStatus> {
    return this.#call('leaseStatus', options, (each) =>
      this.#backend.leaseStatus(leaseId, { ...each, keys: options?.keys ?? false }),
    );
  }

  leases(options?: CallOptions): Promise<readonly bigint[]> {
    return this.#call('leases', options, (each) => this.#backend.leases(each));
  }

  watch(request: WatchRequest, given?: { readonly signal?: AbortSignal | undefined }): Watch {
    checkRequestOf.watch(request);
    const options = checkOptionsOf.watch(given);
    const watch = this.#backend.watch(request, options);
    const { metrics } = this.#around.observer;
    return metrics === undefined ? watch : new CountedWatch(watch, metrics);
  }

  ping(options?: CallOptions): Promise<void> {
    return this.#call('ping', options, (each) => this.#backend.ping(each));
  }

  close(): Promise<void> {
    return this.#backend.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #send<Request, T>(
    name: keyof typeof checkRequestOf,
    request: Request,
    options: StepOptions | undefined,
    send: (request: Request, options: CallOptions) => Promise<T>,
  ): Promise<T> {
    try {
      checkRequestOf[name](request);
    } catch (error) {
      return Promise.reject(error);
    }
    const own = withOwnBytes(request);
    return this.#call(name, options, (each) => send(own, each));
  }

  #call<T>(
    name: keyof typeof checkOptionsOf,
    given: StepOptions | undefined,
    call: (options: CallOptions) => Promise<T>,
  ): Promise<T> {
    let options = given;
    try {
      // The options of a step are not the user's, whose own were checked by the whole call.
      if (given?.wholeMs === undefined) options = checkOptionsOf[name](given);
    } catch (error) {
      return Promise.reject(error);
    }
    const { clock, observer, retry } = this.#around;
    const { signal, timeoutMs } = options ?? {};
    const operation = `backend.${name}`;
    const endMs = timeoutMs === undefined ? undefined : clock.monotonicMs() + timeoutMs;
    const next = stepOptions(clock, options ?? {});
    const attempt = (): Promise<T> => call(next());
    return observer.observe(operation, 'client', () =>
      retry.run(attempt, { mayRetry, signal, endMs, onRetry: (error) => observer.retry(operation, error) }),
    );
  }
}

function mayRetry(error: unknown): boolean {
  return isBackendError(error, 'unavailable');
}

/** A watch that is counted while it is open. */
class CountedWatch extends ClosableIterator<WatchUpdate> implements Watch {
  readonly #watch: Watch;
  #ended: (() => void) | undefined;

  constructor(watch: Watch, metrics: { watchOpened(): void; watchClosed(): void }) {
    super();
    this.#watch = watch;
    metrics.watchOpened();
    this.#ended = () => metrics.watchClosed();
  }

  async next(): Promise<IteratorResult<WatchUpdate>> {
    try {
      const result = await this.#watch.next();
      if (result.done === true) this.#end();
      return result;
    } catch (error) {
      this.#end();
      throw error;
    }
  }

  requestProgress(): void {
    this.#watch.requestProgress();
  }

  async close(): Promise<void> {
    this.#end();
    await this.#watch.close();
  }

  #end(): void {
    this.#ended?.();
    this.#ended = undefined;
  }
}
