import type { ClientDependencies, Reader } from '../client/client-dependencies.ts';
import { HeldLocks } from '../commit/held-locks.ts';
import { abortedByOperator } from '../contention/contention-errors.ts';
import type { Reservation } from '../contention/reservation.ts';
import { reserveMs } from '../contention/reservation-wait.ts';
import type { BeginOptions } from '../input/begin-options.ts';
import { TransactionError } from '../input/transaction-error.ts';
import type { OuterRead } from '../read/outer-reads.ts';
import { KeyTable } from '../table/key-table.ts';
import { PatchBuffer } from '../table/patch-buffer.ts';
import { CallTime } from '../time/call-time.ts';
import { OpenCalls } from './open-calls.ts';
import { assertTransition, hasEnded, type TransactionState } from './transaction-state.ts';

/** The states from which a transaction can fail. Only its commit ends one that is `committing`. */
type Failing = 'active' | 'committing';

/** How a transaction begins. */
export interface Beginning {
  readonly start: bigint;
  /** The monotonic time at which the start timestamp was asked for. */
  readonly startMs: number;
  /** Whether `start` only names the transaction, and may be older than its call. See `preconditions.ts`. */
  readonly hasNoSnapshot?: boolean | undefined;
  readonly attempt: number;
  /** The time of the one call that runs the whole transaction; `undefined` for a transaction that is ended by hand. */
  readonly call: CallTime | undefined;
  /** Whether the transaction is run again after a conflict. */
  readonly isRepeatable: boolean;
  /** The time within which a further run has to begin. */
  readonly timeOfRuns?: CallTime | undefined;
  /** Whether the closure is the program's, and so may have forgotten an await. */
  readonly isOfProgram?: boolean | undefined;
  /**
   * Whether the transaction is the library's own, as that of a queue, an index or a single write. Those are written for snapshot isolation:
   * they write or lock every key on which they depend, and they patch nothing.
   */
  readonly isOfLibrary?: boolean | undefined;
  /** Whether the upkeep of indexes may assume what it would have to read. A further run has to follow a conflict then. */
  readonly mayAssume?: boolean | undefined;
  /** For a transaction of the library that only reads, on behalf of the callback of another. */
  readonly outerRead?: OuterRead | undefined;
  /** The reservation under which the transaction runs again. */
  readonly reservation?: Reservation | undefined;
}

/**
 * What the parts of a transaction share: its state, its time, and the table of its keys.
 *
 * Invariant: a transaction fails only through `fail`, so that one which an operator has aborted always ends with the code `aborted`.
 */
export class TransactionRun {
  readonly begin: Beginning;
  readonly options: BeginOptions;
  readonly deps: ClientDependencies;
  readonly table: KeyTable;
  readonly patches: PatchBuffer;
  readonly locks: HeldLocks;
  readonly open: OpenCalls = new OpenCalls();
  /** How many calls the transaction has had. */
  calls = 0;
  readonly #owner: Reader;
  #state: TransactionState = { type: 'active' };
  #abort: TransactionError | undefined;

  constructor(owner: Reader, begin: Beginning, options: BeginOptions, deps: ClientDependencies) {
    this.#owner = owner;
    this.begin = begin;
    this.options = options;
    this.deps = deps;
    this.table = new KeyTable(deps.config);
    this.patches = new PatchBuffer(this.table, deps.config);
    this.locks = new HeldLocks(begin.start, begin.startMs, this.table, deps, this);
  }

  get state(): TransactionState {
    return this.#state;
  }

  /** The error with which the transaction has to end, once the client has heard of an operator's abort, or that its reservation was overruled. */
  get stop(): TransactionError | undefined {
    return this.#abort ?? this.begin.reservation?.failure;
  }

  get hasSnapshot(): boolean {
    return this.begin.hasNoSnapshot !== true;
  }

  get hasWrites(): boolean {
    return this.table.size + this.patches.size > 0;
  }

  /** Whether the call could wait in line and run once more. Only a given time has to include that run. */
  get hasTimeToGiveWay(): boolean {
    const { startMs, timeOfRuns: time } = this.begin;
    if (time === undefined) return true;
    return time.remainingMs > reserveMs(time) + (time.isGiven ? this.deps.runtime.clock.monotonicMs() - startMs : 0);
  }

  /** The time of a call that begins now. A time that was given to the closure holds for all its calls together. */
  time(waitMs?: number): CallTime {
    const { call } = this.begin;
    if (call?.isGiven !== true) return new CallTime(this.deps, this.options, waitMs);
    return waitMs === undefined ? call : call.waitingFor(waitMs);
  }

  /** Counts a call, and checks as `checkActive` does. */
  use(): void {
    this.calls += 1;
    this.checkActive();
  }

  /** Counts a call, and checks as `checkOpen` does. */
  useToWrite(): void {
    this.calls += 1;
    this.checkOpen();
  }

  /** @throws {TransactionError} when the transaction has ended, with its error if it has failed. */
  checkActive(): void {
    const { stop } = this;
    if (stop !== undefined) this.#end(stop, 'active');
    if (this.#state.type === 'failed') throw this.#state.error;
    if (this.#state.type === 'active') {
      if (this.deps.isClosed()) throw new TransactionError('closed', 'the client is closed');
      return;
    }
    const what = this.#state.type === 'committing' ? 'is being committed' : 'has ended';
    // A timer that will write looks like one that has lost a `Promise.race`, so the commit can neither wait for timers nor refuse them.
    const isLate = this.begin.isOfProgram === true && this.#state.type !== 'rolledBack';
    const loss = isLate ? ': its function had returned before this call, so only its earlier writes count' : '';
    throw new TransactionError('transactionEnded', `the transaction ${what}${loss}; was an await forgotten?`);
  }

  /** @throws {TransactionError} as `checkActive` does, and once a commit was tried. */
  checkOpen(): void {
    this.checkActive();
    if (this.locks.isOpen && !this.locks.isSealed) return;
    const text = 'a commit was tried, so that the writes are fixed: commit again, or roll back and begin anew';
    throw new TransactionError('invalidArgument', text);
  }

  /** Takes in that an operator has rolled the locks back. A commit under way ends the transaction by itself. */
  noteAbort(): void {
    this.#abort ??= abortedByOperator();
    this.#end(this.#abort, 'active');
  }

  /**
   * Ends the transaction if it is in the state `from`, and resolves with the error for its caller. The locks stay until they are rolled back.
   *
   * An abort first shows as a lost race, at any key, and the next heart-beat would tell the reason too late. So the leaders are asked here.
   */
  async fail(error: TransactionError, from: Failing = 'active'): Promise<TransactionError> {
    if (error.isLostRace && this.#state.type === from && this.#abort === undefined) {
      const asking = this.locks.askForAbort(this.time().options);
      if (asking !== undefined && (await asking)) this.#abort = abortedByOperator();
      // A further run would hear of the abort while it takes the reservation.
      if (this.begin.reservation !== undefined && !this.begin.isRepeatable) await this.begin.reservation.end();
    }
    return this.#end(error, from);
  }

  /** Takes in the failure of a read or a lock. After a conflict or an abort, or without its snapshot, the transaction cannot go on. */
  async failIfFinal(error: TransactionError): Promise<TransactionError> {
    return error.isLostRace || error.code === 'snapshotExpired' || this.stop !== undefined ? this.fail(error) : error;
  }

  enter(state: Exclude<TransactionState, { readonly type: 'failed' }>): void {
    this.#enter(state);
  }

  #end(cause: TransactionError, from: Failing): TransactionError {
    const { stop } = this;
    // The abort of a reservation may have come after the commit.
    const error = this.#abort ?? (stop?.code === 'aborted' && cause.code !== 'outcomeUnknown' ? stop : cause);
    if (this.#state.type === from) this.#enter({ type: 'failed', error });
    return error;
  }

  #enter(state: TransactionState): void {
    assertTransition(this.#state, state);
    this.#state = state;
    if (hasEnded(state)) this.deps.onEnd(this.#owner);
  }
}
