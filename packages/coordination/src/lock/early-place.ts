// A place needs a lease, and would be asked for a round trip after it. Where a backend keeps the order of writes, the client chooses the
// lease's id itself and sends the request for the place right behind the grant. Should that request still come first, it is refused for
// lack of the lease, and is repeated.
//
// Two clients may draw the same id. The grant of the second is refused, but its place is then attached to the lease of the first, so the
// second deletes that key again. This cannot take a lock from the first: only early places have such ids, and `PlaceInLine` never takes a
// key for its own that it cannot have written.
import { Deadline, type Runtime } from '@flotilla/runtime';
import { isBackendError } from '../backend/backend-error.ts';
import type { CallOptions, CoordinationBackend, LeaseGrant, LeaseRequest } from '../backend/coordination-backend.ts';
import type { TransactionResult } from '../backend/transaction.ts';
import { callPersistently } from '../persistent-call.ts';
import { earlyLeaseId } from '../session/dated-lease-id.ts';
import { revokeLease } from '../session/revoke-lease.ts';
import { placeKey } from './line-layout.ts';
import { type PlaceRequest, placeTransaction } from './place-in-line.ts';

/** The first request for a place, which leaves together with the grant of its lease. */
export class EarlyPlace {
  readonly #backend: CoordinationBackend;
  readonly #runtime: Runtime;
  readonly #place: PlaceRequest;
  readonly #onlyIfFree: boolean;
  #isSent = false;
  #answer: Promise<TransactionResult> | undefined;
  #removal: Promise<void> | undefined;

  constructor(backend: CoordinationBackend, runtime: Runtime, place: PlaceRequest, onlyIfFree: boolean) {
    this.#backend = backend;
    this.#runtime = runtime;
    this.#place = place;
    this.#onlyIfFree = onlyIfFree;
  }

  /** The answer to the request, if its lease was granted. */
  get answer(): Promise<TransactionResult> | undefined {
    return this.#answer;
  }

  /** Removes what the request may have left, if its lease was not seen to be granted. */
  get removal(): Promise<void> | undefined {
    return this.#removal;
  }

  /** Asks for a lease, and the first time also for the place. */
  async grantLease(request: LeaseRequest, options: CallOptions): Promise<LeaseGrant> {
    const backend = this.#backend;
    if (this.#isSent) return backend.grantLease(request, options);
    this.#isSent = true;
    const { clock, random } = this.#runtime;
    const leaseId = earlyLeaseId(clock.wallMs(), random);
    const granting = backend.grantLease({ ...request, leaseId }, options);
    const answer = backend.transact(placeTransaction(this.#place, leaseId, this.#onlyIfFree), options);
    answer.catch(() => {});
    try {
      const grant = await granting;
      this.#answer = answer;
      return grant;
    } catch (error) {
      if (isBackendError(error, 'outcomeUnknown')) {
        const life = new Deadline(this.#runtime, { timeoutMs: request.ttlMs });
        this.#remove(revokeLease(backend, leaseId, this.#runtime, () => life.remainingMs));
      }
      if (!isBackendError(error, 'leaseExists')) throw error;
      this.#remove(this.#leaveOtherLease(leaseId, answer, request.ttlMs));
      return backend.grantLease(request, options);
    }
  }

  #remove(removal: Promise<void>): void {
    this.#removal = removal.catch((error: unknown) => {
      this.#runtime.logger.warn('an abandoned place in line is left to its lease', { name: this.#place.name, error });
    });
  }

  async #leaveOtherLease(leaseId: bigint, answer: Promise<TransactionResult>, timeoutMs: number): Promise<void> {
    const { revision: createRevision, succeeded } = await answer;
    if (!succeeded) return;
    const key = placeKey(this.#place.name, leaseId, this.#place.kind);
    using deadline = new Deadline(this.#runtime, { timeoutMs });
    await callPersistently(this.#runtime, deadline.signal, 'leaving a line', (options) =>
      this.#backend.transact(
        {
          compare: [{ key, target: 'createRevision', createRevision, result: '=' }],
          success: [{ type: 'delete', key }],
        },
        options,
      ),
    );
  }
}
