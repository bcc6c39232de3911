import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import { compareKeys, keyText, overlap } from '@flotilla/region';
import { clientOf, runBounded } from '@flotilla/runtime';
import { collectionOfKey, transactionKeyEnd, transactionKeyStart } from '@flotilla/txn-format';
import type { RegionSteps } from './region-steps.ts';

type MayRead = (key: Uint8Array) => boolean;

/** All that one transaction holds here, as far as the caller may read it. */
interface Held {
  readonly start: bigint;
  client: kvrpcpb.ClientInfo | undefined;
  readonly locks: kvrpcpb.LockInfo[];
  readonly claimedKeys: Uint8Array[];
  readonly claimedRanges: Uint8Array[];
  readonly waiters: flotillapb.KeyWaiter[];
}

const transactionalKeys = { startKey: transactionKeyStart, endKey: transactionKeyEnd };
/** The locks that one request reads, in all regions together. */
const maxReadLocks = 50_000;
const regionsAtOnce = 4;
const maxHolders = 1_000;
/** The keys and the waiters that an answer names of each transaction, and the locks if it is about a single one. */
const maxNamed = 32;
const maxLocksOfOne = 4_096;
/** An answer takes no further transaction once its keys have this many bytes. */
const maxAnswerBytes = 4 * 1024 * 1024;
const noKey = new Uint8Array(0);

/** Tells operators which transactions hold locks and reservations in the regions that a store leads. */
export class StoreLockDiagnostics {
  readonly #steps: RegionSteps;

  constructor(steps: RegionSteps) {
    this.#steps = steps;
  }

  /** The lock that has kept others waiting for longest. */
  longestWait(): flotillapb.LockWait | undefined {
    const { notes, waiters } = this.#steps;
    const [longest] = waiters.obstacles().sort((a, b) => b.clients.waitedMs - a.clients.waitedMs);
    if (longest === undefined) return undefined;
    const { clients, lockVersion, primaryLock } = longest;
    return {
      transaction: String(lockVersion),
      client: notes.clientOf(lockVersion, primaryLock),
      forMs: clients.waitedMs,
    };
  }

  /** Takes in that an operator ends a transaction. Its reservations end here and now; its locks are left to the primary key. */
  announceAbort({ startVersion }: flotillapb.AnnounceAbortRequest): flotillapb.AnnounceAbortResponse {
    const { reservations, notes } = this.#steps;
    notes.noteAbort(startVersion);
    for (const reservation of reservations.live())
      if (reservation.age === startVersion) reservations.end(reservation, 'overruled');
    return {};
  }

  /** Lists the holders among the store's `replicas`, those that keep others waiting first, and then the oldest. */
  async list(
    { startVersion }: flotillapb.ListHoldersRequest,
    replicas: readonly flotillapb.RegionStatus[],
    mayRead: MayRead = () => true,
  ): Promise<flotillapb.ListHoldersResponse> {
    const only = startVersion || undefined;
    const { isCut, listed, locks } = await this.#readLocks(replicas, only);
    const all = [...this.#gather(locks, mayRead).values()]
      .filter(({ start }) => only === undefined || start === only)
      .sort((a, b) => Math.sign(b.waiters.length) - Math.sign(a.waiters.length) || Number(a.start - b.start));
    const holders: flotillapb.Holder[] = [];
    let bytes = 0;
    for (const held of all) {
      if (holders.length === maxHolders || bytes > maxAnswerBytes) break;
      const holder = holderOf(held, only === undefined ? maxNamed : locksThatFit(held.locks), mayRead);
      const keys = [...holder.claimedKeys, ...holder.claimedRanges, ...holder.waiters.map(({ key }) => key)];
      for (const { length } of [...keys, ...holder.locks.flatMap(({ key, primaryLock }) => [key, primaryLock])])
        bytes += length;
      holders.push(holder);
    }
    return { holders, listed, isCut: isCut || holders.length < all.length };
  }

  async #readLocks(replicas: readonly flotillapb.RegionStatus[], only: bigint | undefined) {
    const steps = this.#steps;
    const mostLocks = only === undefined ? maxReadLocks : maxLocksOfOne;
    const locks: kvrpcpb.LockInfo[] = [];
    const listed: flotillapb.ListedRegion[] = [];
    await runBounded(replicas, regionsAtOnce, async ({ peer, region, role }) => {
      if (role !== flotillapb.RaftRole.Leader || region === undefined || !overlap(region, transactionalKeys)) return;
      const context = kvrpcpb.Context.create({ regionId: region.id, regionEpoch: region.regionEpoch, peer });
      const view = steps.storage.view(context);
      if (view.type === 'refused') return;
      const { regionId, version } = view.value;
      const limit = mostLocks - locks.length;
      // A region that is known to have no lock is not read, so that one which hibernates goes on to.
      if (limit > 0 && steps.knowledge.memory(view.value).locked.names()?.length !== 0) {
        const found = await steps.findLocks(context, { limit, ...(only && { only }) });
        if (found.regionError !== undefined) return;
        for (const lock of found.locks) locks.push(lock);
      }
      listed.push({ regionId, version });
    });
    return { locks, listed, isCut: locks.length >= mostLocks };
  }

  #gather(locks: readonly kvrpcpb.LockInfo[], mayRead: MayRead): Map<bigint, Held> {
    const { reservations, notes, waiters } = this.#steps;
    const byStart = new Map<bigint, Held>();
    const heldBy = (start: bigint): Held => {
      const known = byStart.get(start);
      const held = known ?? { start, client: undefined, locks: [], claimedKeys: [], claimedRanges: [], waiters: [] };
      byStart.set(start, held);
      return held;
    };
    for (const lock of locks) {
      if (!mayRead(lock.key)) continue;
      const held = heldBy(lock.lockVersion);
      held.locks.push(lock);
      held.client ??= notes.clientOf(lock.lockVersion, lock.primaryLock);
    }
    for (const { clients, key, lockVersion } of waiters.obstacles())
      if (mayRead(key)) byStart.get(lockVersion)?.waiters.push(...clients.list());
    const readable = (names: readonly string[]) => names.map((name) => Buffer.from(name, 'latin1')).filter(mayRead);
    for (const reservation of reservations.live()) {
      // A reservation that is not granted yet only waits, and is named among the waiters of what it waits for.
      const parts = [...reservation.parts.values()].filter(({ isGranted }) => isGranted).map(({ keys }) => keys);
      const keys = readable(parts.flatMap(({ read, written }) => [...written, ...read]));
      const ranges = readable(parts.flatMap((part) => part.ranges.map(({ start }) => start)));
      if (keys.length + ranges.length === 0) continue;
      const held = heldBy(reservation.age);
      held.client ??= clientOf(reservation.context);
      for (const key of keys) held.claimedKeys.push(key);
      for (const key of ranges) held.claimedRanges.push(key);
      for (const waiter of reservations.waitersOf(reservation)) if (mayRead(waiter.key)) held.waiters.push(waiter);
    }
    return byStart;
  }
}

function locksThatFit(locks: readonly kvrpcpb.LockInfo[]): number {
  const longest = locks.reduce((most, { key, primaryLock }) => Math.max(most, key.length + primaryLock.length), 1);
  return Math.ceil(maxAnswerBytes / longest);
}

function holderOf(held: Held, mostLocks: number, mayRead: MayRead): flotillapb.Holder {
  const { claimedKeys, claimedRanges, client, locks, start, waiters } = held;
  const telling = new Set([...waiters.map(({ key }) => keyText(key)), keyText(locks[0]?.primaryLock ?? noKey)]);
  const some = <Item>(items: readonly Item[], keyOf: (item: Item) => Uint8Array, most = maxNamed): Item[] =>
    mostTelling(items, keyOf, telling).slice(0, most);
  return {
    startVersion: start,
    client,
    locks: some(locks, ({ key }) => key, mostLocks).map((lock) =>
      mayRead(lock.primaryLock) ? lock : { ...lock, primaryLock: noKey },
    ),
    lockCount: locks.length,
    claimedKeys: some(claimedKeys, (key) => key),
    claimedRanges: some(claimedRanges, (key) => key),
    claimCount: claimedKeys.length + claimedRanges.length,
    waiters: waiters.sort((a, b) => b.waitedMs - a.waitedMs).slice(0, maxNamed),
  };
}

/** Puts the keys in `telling` first, and then the first key of each collection. */
function mostTelling<Item>(items: readonly Item[], keyOf: (item: Item) => Uint8Array, telling: ReadonlySet<string>) {
  const [first, second, rest]: [Item[], Item[], Item[]] = [[], [], []];
  const collections = new Set<string | undefined>();
  for (const item of items.toSorted((a, b) => compareKeys(keyOf(a), keyOf(b)))) {
    const collection = collectionOfKey(keyOf(item));
    if (telling.has(keyText(keyOf(item)))) first.push(item);
    else (collections.has(collection) ? rest : second).push(item);
    collections.add(collection);
  }
  return first.concat(second, rest);
}
