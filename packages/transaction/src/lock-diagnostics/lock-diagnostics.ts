import type { CallOptions } from '@flotilla/client';
import { createRouting, type RoutingOptions } from '@flotilla/client/routing';
import { flotillapb } from '@flotilla/protocol';
import { keepProcessAlive, type Runtime } from '@flotilla/runtime';
import {
  byTransaction,
  CallTime,
  defaultTransactionConfig,
  LockResolver,
  RegionRequests,
  routingConfigOf,
  TimestampSource,
  TransactionError,
} from '@flotilla/txn-client';
import { maxTimestamp } from '@flotilla/txn-format';
import { type LockReport, listOf, type MayRead } from './lock-report.ts';
import { askEachStore, type LockSurvey, type SurveyParts, surveyLocks } from './lock-survey.ts';

/**
 * What an abort has done.
 *
 * - `aborted`: the transaction is rolled back, and can never commit.
 * - `committed`: it had committed. The locks that it had left are committed too.
 * - `claimEnded`: it held only reservations. It fails, unless its commit was under way.
 * - `notFound`: no transaction with that id holds anything.
 */
export interface AbortResult {
  readonly outcome: 'aborted' | 'committed' | 'claimEnded' | 'notFound';
  readonly removedLocks: number;
}

/** Lists the transactions that hold locks or reservations, and ends them, for operators. Every call rejects with a `TransactionError`. */
export class LockDiagnostics {
  readonly #runtime: Runtime;
  readonly #routing: ReturnType<typeof createRouting>;
  readonly #timestamps: TimestampSource;
  readonly #parts: SurveyParts;

  constructor(reach: Omit<RoutingOptions, 'config'>) {
    const { runtime, schedulerClient } = reach;
    const routing = createRouting({ ...reach, config: routingConfigOf(undefined) });
    const requests = new RegionRequests(routing.caller, routing.directory);
    this.#runtime = runtime;
    this.#routing = routing;
    this.#timestamps = new TimestampSource(schedulerClient, runtime.timers);
    this.#parts = { channels: routing.channels, requests, schedulerClient };
  }

  /** The stores leave out what this client's user may not read, and `mayRead` narrows that for another viewer. */
  list(limits: CallOptions = {}, mayRead?: MayRead): Promise<LockReport> {
    return this.#run(limits, async (time) => {
      // Taken first, since a silent region uses up the time, and so that a lock which is renewed meanwhile does not look abandoned.
      const now = await time.timestamp(this.#timestamps);
      return listOf(await surveyLocks(this.#parts, time), now, mayRead);
    });
  }

  /**
   * Ends a transaction as any writer would after its client's death: the primary key decides, and each lock follows that decision. So a
   * transaction that has committed stays whole, and an abort that fails midway leaves nothing that the next writer would not finish.
   */
  async abort(id: string, limits: CallOptions = {}): Promise<AbortResult> {
    const start = startOf(id);
    const survey = (): Promise<LockSurvey> => this.#run(limits, (time) => surveyLocks(this.#parts, time, start));
    let found = await survey();
    if (found.holders.length + found.bareLocks.length === 0) {
      if (found.failures.length === 0) return { outcome: 'notFound', removedLocks: 0 };
      throw new TransactionError('unavailable', `the locks of some regions could not be read: ${found.failures[0]}`);
    }
    await this.#run(limits, (time) => this.#announce(start, found, time));
    let result: AbortResult = { outcome: 'claimEnded', removedLocks: 0 };
    for (; ; found = await survey()) {
      const locks = [...found.holders.flatMap((holder) => holder.locks), ...found.bareLocks];
      for (const own of byTransaction(locks)) {
        const isCommitted = await this.#run(limits, (time) => this.#end(own, time));
        const outcome = isCommitted || result.outcome === 'committed' ? 'committed' : 'aborted';
        result = { outcome, removedLocks: result.removedLocks + own.length };
      }
      const hasMore = found.isCut || found.holders.some((holder) => holder.lockCount > holder.locks.length);
      if (!hasMore || locks.length === 0) return result;
    }
  }

  close(): void {
    this.#routing.close();
  }

  /** All stores hear of the order before it is carried out, so that the transaction's client learns the reason from any later leader. */
  async #announce(startVersion: bigint, { holders }: LockSurvey, time: CallTime): Promise<void> {
    const answers = await askEachStore(this.#parts, flotillapb.Holders.announceAbort, { startVersion }, time);
    // This call is the one that checks the right to abort. Bare locks have taken the same right to read.
    if (answers.length === 0 && holders.length > 0) throw time.late('no store has taken the order');
  }

  /** Resolves with whether the transaction had committed. */
  async #end(locks: ReturnType<typeof byTransaction>[number], time: CallTime): Promise<boolean> {
    const [{ lockVersion, primaryLock }] = locks;
    const resolver = new LockResolver(this.#parts.requests, this.#timestamps);
    const fate = await resolver.finish(lockVersion, primaryLock, time);
    if (fate.type === 'alive') throw new TransactionError('rejected', 'the store has not ended the transaction');
    await resolver.resolve(locks, fate, time);
    return fate.type === 'committed';
  }

  async #run<Result>(limits: CallOptions, work: (time: CallTime) => Promise<Result>): Promise<Result> {
    const time = new CallTime({ config: defaultTransactionConfig, runtime: this.#runtime }, limits);
    // The socket of a shared directory keeps no process alive.
    const keepAlive = keepProcessAlive(this.#runtime.timers);
    try {
      return await work(time);
    } catch (error) {
      throw time.explain(error);
    } finally {
      keepAlive.cancel();
    }
  }
}

function startOf(id: string): bigint {
  if (/^[1-9]\d{0,19}$/.test(id) && BigInt(id) < maxTimestamp) return BigInt(id);
  throw new TransactionError('invalidArgument', 'id: must be the number that the list of transactions shows');
}
