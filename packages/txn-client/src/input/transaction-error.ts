import { ClientError } from '@flotilla/client';
import { collectionOfIndexRange } from '@flotilla/region';
import { copyBytes, FlotillaError, inheritOverload } from '@flotilla/runtime';
import { SchedulerError } from '@flotilla/scheduler-client';

/**
 * How a transaction, or a call of it, ended that did not succeed. All but `outcomeUnknown` promise that nothing was written.
 *
 * Running it again can succeed:
 * - `conflict`: a condition has failed; or another transaction committed a key first, or has undone this one after a long silence.
 * - `deadlock`: this transaction and others waited for each other.
 * - `lockTimeout`: a key stayed locked for as long as the caller was ready to wait; the transaction goes on.
 * - `unavailable`: the time was over; the message says what the call has waited for, most often a store or the scheduler. With
 *   `reason: 'overloaded'`, the call was refused because the database has more work than it can do.
 *
 * The outcome is open:
 * - `outcomeUnknown`: the commit was sent, its answer was lost, and no store could tell what became of it; it may have taken effect.
 *
 * The program or its limits are in the way:
 * - `snapshotExpired`: the snapshot is so old that its versions are collected.
 * - `transactionTooLarge`: the writes exceed the limit, by default 100 MiB or 300,000 keys.
 * - `transactionEnded`: a transaction or a snapshot was used after its end, often because an `await` is missing.
 * - `invalidArgument`: the call itself is wrong.
 * - `cancelled`: the caller's signal aborted.
 * - `closed`: the client was closed.
 * - `rejected`: a store refused for a reason that retrying does not change, such as a missing permission.
 * - `damaged`: a key lies in a damaged part of a file, and no other replica has it.
 * - `fenced`: the lock that fences the transaction is lost or released, or another process has taken a step of `migrate` over.
 * - `duplicate`: two entries would have the same fields in a unique index, or a queue already has a job's id.
 * - `outOfBounds`: the sum of an increment or a patch would lie below its `min` or above its `max`.
 * - `notFound`: a patch without `initial` has found its key absent or expired.
 * - `outdated`: the data have been through a step of `migrate` that is later than all of the program's, and not `compatible`.
 * - `aborted`: an operator has ended the transaction, with `flotilla transaction abort` or in the console.
 * - `unsupported`: the cluster has nodes of an earlier release, which lacks what the call needs.
 */
export type TransactionErrorCode =
  | 'conflict'
  | 'deadlock'
  | 'lockTimeout'
  | 'unavailable'
  | 'outcomeUnknown'
  | 'snapshotExpired'
  | 'transactionTooLarge'
  | 'transactionEnded'
  | 'invalidArgument'
  | 'cancelled'
  | 'closed'
  | 'rejected'
  | 'damaged'
  | 'fenced'
  | 'duplicate'
  | 'outOfBounds'
  | 'notFound'
  | 'outdated'
  | 'aborted'
  | 'unsupported';

/** What a Standard Schema has found wrong with a value. */
export interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** Details of a failure. */
export interface TransactionErrorFacts extends ErrorOptions {
  /** The key that it happened on, as bytes. */
  readonly key?: Uint8Array | undefined;
  /** The start timestamp of the other transaction, or the commit timestamp that was in the way. */
  readonly other?: bigint | undefined;
  /** How long the call waited for locks, in milliseconds. */
  readonly waitedMs?: number | undefined;
  readonly issues?: readonly SchemaIssue[] | undefined;
}

/** A transaction, or a call of it, that did not succeed. */
export class TransactionError extends FlotillaError {
  readonly code: TransactionErrorCode;
  /** The key that the error is about, in bytes. Only a `BoundsError` has it as its collection takes it. */
  readonly key: Uint8Array | undefined;
  readonly other: bigint | undefined;
  readonly waitedMs: number | undefined;
  readonly #issues: readonly SchemaIssue[] | undefined;
  /** Set with the code `unavailable` if the call was refused because the database has more work than it can do. */
  declare readonly reason?: 'overloaded';
  /** With `reason`: the least time after which the call should be made again, in milliseconds. */
  declare readonly retryAfterMs?: number;
  /** How often the closure of `transaction` has run; 1 for a transaction that is run by hand. */
  attempts = 1;

  constructor(code: TransactionErrorCode, message: string, facts: TransactionErrorFacts = {}) {
    super(message, facts.cause === undefined ? undefined : { cause: facts.cause });
    this.name = 'TransactionError';
    this.code = code;
    // A copy: the transaction, and a store in this process, may still use the original.
    this.key = facts.key && copyBytes(facts.key);
    this.other = facts.other;
    this.waitedMs = facts.waitedMs;
    this.#issues = facts.issues;
    // The key of an index's row consists of an entry's fields, which a logged error must not show.
    if (facts.key !== undefined && collectionOfIndexRange(facts.key, facts.key) !== undefined)
      Object.defineProperty(this, 'key', { enumerable: false });
    if (code === 'unavailable') inheritOverload(this);
  }

  /** The issues with which a collection's schema has refused a value, as the schema gave them. A logged error does not show them. */
  get issues(): readonly SchemaIssue[] | undefined {
    return this.#issues;
  }

  /** Whether nothing was written and running the transaction again can succeed. */
  override get isRetryable(): boolean {
    return this.isLostRace || this.code === 'lockTimeout' || this.code === 'unavailable';
  }

  /** Whether the transaction has lost to another and is over. A new run can succeed at once, and `transaction` begins one by itself. */
  get isLostRace(): boolean {
    return this.code === 'conflict' || this.code === 'deadlock';
  }
}

/** A store has refused a prewrite that keeps other indexes than its collection has. The commit reads them and goes on. */
export class IndexMismatchError extends TransactionError {
  readonly collection: string;

  constructor(collection: string) {
    // The store's own text is meant for clients that know nothing of indexes.
    super('invalidArgument', `the client did not know the present indexes of collection ${JSON.stringify(collection)}`);
    this.collection = collection;
  }
}

/** A failure of a call to the cluster as users of transactions are told it. */
export function toTransactionError(error: unknown): TransactionError {
  if (error instanceof TransactionError) return error;
  const message = Error.isError(error) ? error.message : String(error);
  return new TransactionError(codeOf(error), message, { cause: error });
}

function codeOf(error: unknown): TransactionErrorCode {
  if (!(error instanceof ClientError || error instanceof SchedulerError)) return 'unavailable';
  switch (error.code) {
    case 'invalidArgument':
    case 'cancelled':
    case 'closed':
    case 'rejected':
    case 'damaged':
    case 'outcomeUnknown':
      return error.code;
    case 'denied':
      return 'rejected';
    default:
      return 'unavailable';
  }
}
