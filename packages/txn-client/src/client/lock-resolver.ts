import { InvalidArgumentError } from '@flotilla/client';
import { asBuffer, flotillapb, kvrpcpb, tinykvpb } from '@flotilla/protocol';
import type { ClientInfo } from '@flotilla/runtime';
import type { TransactionFate } from '@flotilla/txn-format';
import { laterOf, maxTimestamp, msBetween, ReservationQueue } from '@flotilla/txn-format';
import type { CallTime } from '../time/call-time.ts';
import type { TimestampSource } from '../time/timestamp-source.ts';
import { type PlacedKey, type RegionRequests, routable, without } from './region-requests.ts';
import { SharedLockWaits } from './shared-lock-waits.ts';
import { eachBatch } from './side-by-side.ts';

/** Locks of one transaction. */
export type Locks = readonly [kvrpcpb.LockInfo, ...kvrpcpb.LockInfo[]];

/**
 * A transaction is its start and its primary key together. Any user can lock their own keys under the start of another's transaction, and
 * the fate of those locks must not decide the other's.
 */
function transactionOf({ lockVersion, primaryLock }: kvrpcpb.LockInfo): string {
  return `${lockVersion} ${asBuffer(primaryLock).toString('latin1')}`;
}

/** Groups locks, so that each transaction is asked about once. */
export function byTransaction(locks: readonly kvrpcpb.LockInfo[]): Locks[] {
  const groups = new Map<string, [kvrpcpb.LockInfo, ...kvrpcpb.LockInfo[]]>();
  for (const lock of locks) {
    const group = groups.get(transactionOf(lock));
    if (group === undefined) groups.set(transactionOf(lock), [lock]);
    else group.push(lock);
  }
  return [...groups.values()];
}

/** Whether a store has refused a request that was made from a lock's fields. Earlier versions stored such locks. */
export function isBadLock(error: unknown): boolean {
  return error instanceof InvalidArgumentError;
}

/** The most cached outcomes, so that not every lock of a large transaction costs a status request. */
const maxKnownFates = 2_048;

/** What the latest question has shown of a transaction that goes on. */
export interface LiveHolder {
  /** When it began, by this process's monotonic clock. */
  readonly beganMs: number;
  readonly client: ClientInfo | undefined;
}

const maxLiveHolders = 256;

const { TinyKv } = tinykvpb;
const { Transactions } = flotillapb;

/** Finds out what became of transactions whose locks are in the way, and cleans up behind those that have ended. */
export class LockResolver {
  readonly waits = new SharedLockWaits();
  /** The wait queue in which the client's reservations wait before they go to the leaders. */
  readonly reservations: ReservationQueue = new ReservationQueue();
  readonly #requests: RegionRequests;
  readonly #timestamps: TimestampSource;
  readonly #isOfDeadProcess: ((timestamp: bigint) => boolean) | undefined;
  readonly #known = new Map<bigint, { readonly transaction: string; readonly fate: TransactionFate }>();
  /** The latest last. */
  readonly #live = new Map<bigint, LiveHolder>();

  constructor(requests: RegionRequests, timestamps: TimestampSource, isOfDeadProcess?: (timestamp: bigint) => boolean) {
    this.#requests = requests;
    this.#timestamps = timestamps;
    this.#isOfDeadProcess = isOfDeadProcess;
  }

  /**
   * Asks for the fate of a lock's transaction, and ends it when its client is dead or has been silent for too long. `reader` is the snapshot
   * that the lock is in the way of; 0 for a writer.
   */
  async fateOf(lock: kvrpcpb.LockInfo, reader: bigint, time: CallTime): Promise<TransactionFate> {
    const known = this.#knownFateOf(lock);
    if (known !== undefined) return known;
    if (this.#isOfDeadProcess?.(lock.lockVersion) === true)
      return this.finish(lock.lockVersion, lock.primaryLock, time);
    const now = await time.timestamp(this.#timestamps);
    const nowMs = (time.options.sinceMs ?? 0) + time.spentMs;
    const question = { currentTs: now, callerStartTs: reader };
    const fate = await this.#ask(lock, { ...question, failIfNotExist: true }, time);
    if (fate === undefined || fate.type === 'alive')
      this.#noteLive(lock.lockVersion, { beganMs: nowMs - msBetween(lock.lockVersion, now), client: fate?.client });
    if (fate !== undefined) return fate;
    // The primary is not locked yet, so that the commit is later than this question, and the question later than the reader's snapshot.
    if (reader !== 0n) return { type: 'alive', mayPass: true };
    // A writer gives the transaction the time that its other lock tells, and its client a chance to say that it lives.
    const isExpired = msBetween(lock.lockVersion, now) > lock.lockTtl;
    if (!isExpired || (await this.#isAlive(lock, time))) return { type: 'alive', mayPass: false };
    return (await this.#ask(lock, question, time)) ?? { type: 'alive', mayPass: false };
  }

  /**
   * Settles a transaction without regard to its ttl: rolls it back, unless it turns out to be
   * committed. Other clients would do the same after its ttl, so all reach the same outcome.
   */
  async finish(start: bigint, primary: Uint8Array, time: CallTime): Promise<TransactionFate> {
    const lock = kvrpcpb.LockInfo.create({ primaryLock: primary, lockVersion: start });
    return (await this.#ask(lock, { currentTs: maxTimestamp }, time)) ?? { type: 'rolledBack' };
  }

  /** For the error of a call that has waited for the transaction. */
  holderOf(start: bigint): LiveHolder | undefined {
    return this.#live.get(start);
  }

  /** Whether a transaction is known to have ended. */
  hasEnded(start: bigint): boolean {
    return this.#known.has(start);
  }

  /** Ends locks of a transaction that has ended. */
  async resolve(locks: Locks, fate: TransactionFate, time: CallTime): Promise<void> {
    if (fate.type === 'alive') return;
    const startVersion = locks[0].lockVersion;
    this.#remember(locks[0], fate);
    const commitVersion = fate.type === 'committed' ? fate.commit : 0n;
    const build = (some: readonly PlacedKey[], context: kvrpcpb.Context) => {
      return kvrpcpb.ResolveLockRequest.create({
        context,
        startVersion,
        commitVersion,
        keys: some.map(({ key }) => key),
      });
    };
    const request = { name: 'resolve lock', method: TinyKv.kvResolveLock, build };
    const batches = await this.#requests.batchByRegion(locks.map(routable), ({ key }) => key.length, time);
    await eachBatch(batches, (batch) => this.#requests.sendAll(batch, request, time.options));
  }

  async #isAlive(lock: kvrpcpb.LockInfo, time: CallTime): Promise<boolean> {
    const { lockVersion: startVersion, primaryLock } = lock;
    const build = (context: kvrpcpb.Context) => {
      return kvrpcpb.TxnWaitRequest.create({ context, waiter: { startVersion, primaryLock } });
    };
    return (await this.#requests.single('txn wait', primaryLock, Transactions.kvTxnWait, build, time.options)).isAlive;
  }

  /** `undefined` when the primary's store knows nothing, and was not to decide. */
  async #ask(
    lock: kvrpcpb.LockInfo,
    question: Partial<kvrpcpb.CheckTxnStatusRequest>,
    time: CallTime,
  ): Promise<TransactionFate | undefined> {
    const { lockVersion: lockTs, primaryLock: primaryKey } = lock;
    const build = (context: kvrpcpb.Context) => {
      return kvrpcpb.CheckTxnStatusRequest.create({ context, primaryKey, lockTs, ...question });
    };
    const status = await this.#requests.single(
      'check txn status',
      primaryKey,
      TinyKv.kvCheckTxnStatus,
      build,
      time.options,
    );
    if (status.error?.txnNotFound !== undefined) return undefined;
    if (status.commitVersion > 0n) return this.#remember(lock, { type: 'committed', commit: status.commitVersion });
    if (status.lockInfo !== undefined) return this.#askSecondaries(lock, status, question, time);
    if (status.lockTtl > 0) {
      return { type: 'alive', mayPass: status.action === kvrpcpb.Action.MinCommitTsPushed, client: status.client };
    }
    return this.#remember(lock, { type: 'rolledBack' });
  }

  /**
   * A transaction with async commit is committed if all its keys are locked; the first that is not decides against it, for ever.
   * It is asked only once its client is silent for too long: the question would end a prewrite under way.
   */
  async #askSecondaries(
    lock: kvrpcpb.LockInfo,
    status: kvrpcpb.CheckTxnStatusResponse,
    question: Partial<kvrpcpb.CheckTxnStatusRequest>,
    time: CallTime,
  ): Promise<TransactionFate> {
    const { lockVersion: start, primaryLock } = lock;
    const { currentTs = 0n } = question;
    const isExpired = currentTs === maxTimestamp || msBetween(start, currentTs) > status.lockTtl;
    if (!isExpired) return { type: 'alive', mayPass: false, client: status.client };
    let commit = status.lockInfo?.minCommitTs ?? 0n;
    let open: readonly PlacedKey[] = (status.lockInfo?.secondaries ?? []).map((key) => routable({ key }));
    while (open.length > 0) {
      const { items, response } = await this.#requests.group(
        open,
        {
          name: 'check secondary locks',
          method: Transactions.kvCheckSecondaryLocks,
          build: (some, context) => {
            const keys = some.map(({ key }) => key);
            return kvrpcpb.CheckSecondaryLocksRequest.create({ context, keys, startVersion: start });
          },
        },
        time.options,
      );
      if (response.commitTs > 0n) return this.#settle(lock, { type: 'committed', commit: response.commitTs }, time);
      if (response.locks.length < items.length) return this.#settle(lock, { type: 'rolledBack' }, time);
      // A key that was prewritten plainly after all: the primary's commit decides, as in any other transaction.
      if (response.locks.some(({ useAsyncCommit }) => !useAsyncCommit)) {
        const fate = await this.#ask(lock, { ...question, forceSyncCommit: true }, time);
        return fate ?? { type: 'alive', mayPass: false };
      }
      for (const { minCommitTs } of response.locks) commit = laterOf(commit, minCommitTs);
      open = without(open, items);
    }
    return this.#settle({ ...lock, key: primaryLock }, { type: 'committed', commit }, time);
  }

  /** Records at the primary key the outcome that the transaction's keys have decided. */
  async #settle(lock: kvrpcpb.LockInfo, fate: TransactionFate, time: CallTime): Promise<TransactionFate> {
    await this.resolve([{ ...lock, key: lock.primaryLock }], fate, time);
    return fate;
  }

  #noteLive(start: bigint, { beganMs, client }: LiveHolder): void {
    // A new leader may not know the client yet.
    const holder = { beganMs, client: client ?? this.#live.get(start)?.client };
    this.#live.delete(start);
    this.#live.set(start, holder);
    const [oldest] = this.#live.keys();
    if (this.#live.size > maxLiveHolders) this.#live.delete(oldest as bigint);
  }

  #knownFateOf(lock: kvrpcpb.LockInfo): TransactionFate | undefined {
    const known = this.#known.get(lock.lockVersion);
    return known?.transaction === transactionOf(lock) ? known.fate : undefined;
  }

  #remember(lock: kvrpcpb.LockInfo, fate: TransactionFate): TransactionFate {
    const known = this.#knownFateOf(lock);
    if (known !== undefined) return known;
    if (this.#known.size >= maxKnownFates) {
      for (const oldest of this.#known.keys()) {
        this.#known.delete(oldest);
        break;
      }
    }
    this.#known.set(lock.lockVersion, { transaction: transactionOf(lock), fate });
    return fate;
  }
}
