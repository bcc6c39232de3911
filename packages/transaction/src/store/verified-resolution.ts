import { errorpb, kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import type { LockArbiter } from '../client/lock-arbiter.ts';
import type { TransactionFate } from '../client/lock-resolver.ts';
import { abortError } from './key-error.ts';

/** What verification needs of the store. */
export interface ResolvingStore {
  /** The locks that a transaction has on the keys; for no keys, all its locks in the region. */
  locksOf(request: kvrpcpb.ResolveLockRequest): Promise<Pick<kvrpcpb.ScanLocksResponse, 'locks' | 'regionError'>>;
  resolveLock(request: kvrpcpb.ResolveLockRequest): Promise<kvrpcpb.ResolveLockResponse>;
}

const reason = 'the fate of the transaction cannot be learned now';
/** Makes the client ask again. */
const undecided = errorpb.Error.create({ message: reason, serverIsBusy: { reason } });

/** Resolves locks for a caller who is not believed. The caller says which locks are in the way, and the store finds out everything else. */
export class VerifiedResolution {
  readonly #store: ResolvingStore;
  readonly #arbiter: Pick<LockArbiter, 'fateOf'>;

  constructor(store: ResolvingStore, arbiter: Pick<LockArbiter, 'fateOf'>) {
    this.#store = store;
    this.#arbiter = arbiter;
  }

  /** Never names a transaction's other keys. */
  async checkTxnStatus(request: kvrpcpb.CheckTxnStatusRequest): Promise<kvrpcpb.CheckTxnStatusResponse> {
    const { callerStartTs = 0n, context, lockTs: startVersion, primaryKey } = request;
    const answer = kvrpcpb.CheckTxnStatusResponse.create;
    const { locks, regionError } = await this.#store.locksOf({
      context,
      startVersion,
      commitVersion: 0n,
      keys: [primaryKey],
    });
    if (regionError !== undefined) return answer({ regionError });
    // The key may have a secondary lock, whose ttl says nothing about the transaction. The lock names the true primary key.
    const lock = locks[0] ?? kvrpcpb.LockInfo.create({ primaryLock: primaryKey, lockVersion: startVersion });
    const fate = await this.#fateOf(lock, callerStartTs);
    if (fate === undefined) return answer({ regionError: undecided });
    if (fate.type !== 'alive') return answer({ commitVersion: commitVersionOf(fate) });
    const { MinCommitTsPushed, NoAction } = kvrpcpb.Action;
    return answer({ lockTtl: Math.max(1, lock.lockTtl), action: fate.mayPass ? MinCommitTsPushed : NoAction });
  }

  /** Ends each lock as its primary key has decided, whatever outcome the request names. */
  async resolveLock(request: kvrpcpb.ResolveLockRequest): Promise<kvrpcpb.ResolveLockResponse> {
    const answer = kvrpcpb.ResolveLockResponse.create;
    const { locks, regionError } = await this.#store.locksOf(request);
    if (regionError !== undefined) return answer({ regionError });
    // A user can lock its own keys under another transaction's start timestamp, so one lock does not speak for all.
    for (const group of byPrimary(locks)) {
      const fate = await this.#fateOf(group[0] as kvrpcpb.LockInfo, 0n);
      if (fate === undefined) return answer({ regionError: undecided });
      if (fate.type === 'alive') return answer({ error: abortError('the transaction is still running') });
      const keys = group.map(({ key }) => key);
      const response = await this.#store.resolveLock({ ...request, keys, commitVersion: commitVersionOf(fate) });
      if (response.regionError !== undefined) return response;
    }
    return answer();
  }

  /** `undefined` if the scheduler or the primary key's region does not answer. */
  #fateOf(lock: kvrpcpb.LockInfo, reader: bigint): Promise<TransactionFate | undefined> {
    return this.#arbiter.fateOf(lock, reader).catch(() => undefined);
  }
}

function commitVersionOf(fate: TransactionFate): bigint {
  return fate.type === 'committed' ? fate.commit : 0n;
}

function byPrimary(locks: readonly kvrpcpb.LockInfo[]): Iterable<kvrpcpb.LockInfo[]> {
  const groups = new Map<string, kvrpcpb.LockInfo[]>();
  for (const lock of locks) {
    const name = keyText(lock.primaryLock);
    const group = groups.get(name) ?? [];
    group.push(lock);
    groups.set(name, group);
  }
  return groups.values();
}
