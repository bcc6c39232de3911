import { errorpb, kvrpcpb } from '@flotilla/protocol';
import { compareKeys, keyText } from '@flotilla/region';
import type { TransactionFate } from '@flotilla/txn-format';
import { maxTimestamp } from '@flotilla/txn-format';
import { abortError } from './key-error.ts';

/** What verification needs of the store. */
export interface ResolvingStore {
  /** The locks that a transaction has on the keys; for no keys, all its locks in the region. */
  locksOf(request: kvrpcpb.ResolveLockRequest): Promise<Pick<kvrpcpb.ScanLocksResponse, 'locks' | 'regionError'>>;
  resolveLock(request: kvrpcpb.ResolveLockRequest): Promise<kvrpcpb.ResolveLockResponse>;
}

/** Asks the region of a transaction's primary key, which may lie on another store, what has become of the transaction. */
export interface Arbiter {
  /** `reader` is the snapshot that wants to pass the lock, or 0. With `finishes`, a running transaction is rolled back. */
  fateOf(lock: kvrpcpb.LockInfo, reader: bigint, finishes?: boolean): Promise<TransactionFate>;
  close(): void;
}

/** What a caller may do with the keys of transactions. */
export interface KeyRights {
  mayRead(key: Uint8Array): boolean;
  mayWrite(key: Uint8Array): boolean;
}

const rightsOfReader: KeyRights = { mayRead: () => true, mayWrite: () => false };
const reason = 'the fate of the transaction cannot be learned now';
/** Makes the client ask again. */
const undecided = errorpb.Error.create({ message: reason, serverIsBusy: errorpb.ServerIsBusy.create({ reason }) });

/** Resolves locks for a caller who is not believed. The caller says which locks are in the way, and the store finds out everything else. */
export class VerifiedResolution {
  readonly #store: ResolvingStore;
  readonly #arbiter: Pick<Arbiter, 'fateOf'>;

  constructor(store: ResolvingStore, arbiter: Pick<Arbiter, 'fateOf'>) {
    this.#store = store;
    this.#arbiter = arbiter;
  }

  /** Never names a transaction's other keys. */
  async checkTxnStatus(
    request: kvrpcpb.CheckTxnStatusRequest,
    rights: KeyRights = rightsOfReader,
  ): Promise<kvrpcpb.CheckTxnStatusResponse> {
    const { context, lockTs: startVersion, primaryKey } = request;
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
    const fate = await this.#fateOf(lock, readerFor(request, locks[0], rights));
    if (fate === undefined) return answer({ regionError: undecided });
    if (fate.type !== 'alive') return answer({ commitVersion: commitVersionOf(fate) });
    const { MinCommitTsPushed, NoAction } = kvrpcpb.Action;
    // Only a user whom the lock can keep waiting learns whose it is.
    const client =
      locks.length > 0 && (rights.mayRead(primaryKey) || rights.mayWrite(primaryKey)) ? fate.client : undefined;
    return answer({ lockTtl: Math.max(1, lock.lockTtl), action: fate.mayPass ? MinCommitTsPushed : NoAction, client });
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
  #fateOf(lock: kvrpcpb.LockInfo, reader: bigint | 'finish'): Promise<TransactionFate | undefined> {
    const fate = reader === 'finish' ? this.#arbiter.fateOf(lock, 0n, true) : this.#arbiter.fateOf(lock, reader);
    return fate.catch(() => undefined);
  }
}

/** In whose name the store asks about a transaction, which decides what the question may change. `lock` is the one on the named key. */
function readerFor(
  { callerStartTs = 0n, currentTs, primaryKey }: kvrpcpb.CheckTxnStatusRequest,
  lock: kvrpcpb.LockInfo | undefined,
  rights: KeyRights,
): bigint | 'finish' {
  if (rights.mayWrite(primaryKey)) {
    // A client ends its own transaction so, without regard to the ttl. The user could as well roll that key back.
    const isPrimary = lock === undefined || compareKeys(lock.primaryLock, primaryKey) === 0;
    return currentTs === maxTimestamp && isPrimary ? 'finish' : callerStartTs;
  }
  // A writer's question would leave a rollback record on a key without a lock. A reader's does not.
  if (lock === undefined) return callerStartTs || maxTimestamp;
  // A reader's question delays the commit.
  return rights.mayRead(primaryKey) ? callerStartTs : 0n;
}

function commitVersionOf(fate: TransactionFate): bigint {
  return fate.type === 'committed' ? fate.commit : 0n;
}

function byPrimary(locks: readonly kvrpcpb.LockInfo[]): Iterable<kvrpcpb.LockInfo[]> {
  const groups = new Map<string, kvrpcpb.LockInfo[]>();
  for (const lock of locks) {
    const name = keyText(lock.primaryLock);
    groups.getOrInsert(name, []).push(lock);
  }
  return groups.values();
}
