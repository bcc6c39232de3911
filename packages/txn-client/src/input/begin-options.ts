import { inspect } from 'node:util';
import { isUsableSignal, type Milliseconds } from '@flotilla/runtime';
import { TransactionError } from './transaction-error.ts';

/** The options with which a transaction begins. */
export interface BeginOptions {
  /**
   * `serializable` unless given: the commit checks that nothing which was read has changed. `snapshot` checks only the keys that the
   * transaction also writes or patches, and so allows write skew.
   */
  readonly isolation?: 'snapshot' | 'serializable' | undefined;
  /**
   * The whole time of `transaction`, its closure included; with `begin`, the time of each call. With 0 no call waits for a lock. Unless
   * given, the closure may take any time, and each of its calls has the configured time.
   */
  readonly timeoutMs?: Milliseconds | undefined;
  /** Gives up what is under way. */
  readonly signal?: AbortSignal | undefined;
}

/** The options of a locking read. */
export interface LockOptions {
  /** How long to wait for a transaction that has locked the key; 0 not to wait at all. */
  readonly waitMs?: Milliseconds | undefined;
}

/** @throws {TransactionError} with code `invalidArgument` for an invalid duration; `undefined` stands for the configured one. */
export function checkMs(field: string, ms: number | undefined): void {
  // Endless is a time, too.
  if (ms === undefined || (typeof ms === 'number' && ms >= 0)) return;
  throw new TransactionError('invalidArgument', `${field}: must be a number of at least 0, got ${inspect(ms)}`);
}

/** @throws {TransactionError} with code `invalidArgument`. */
export function checkSignal(signal: AbortSignal | undefined): void {
  if (!isUsableSignal(signal)) throw new TransactionError('invalidArgument', 'signal: must be an AbortSignal');
}

/** @throws {TransactionError} with code `invalidArgument`. */
export function checkBeginOptions({ isolation = 'serializable', signal, timeoutMs }: BeginOptions): void {
  checkSignal(signal);
  checkMs('timeoutMs', timeoutMs);
  if (isolation === 'snapshot' || isolation === 'serializable') return;
  throw new TransactionError(
    'invalidArgument',
    `isolation: must be snapshot or serializable, got ${String(isolation)}`,
  );
}
