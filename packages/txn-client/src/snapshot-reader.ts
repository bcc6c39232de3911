import { kvrpcpb, type metapb } from '@flotilla/protocol';
import { compareKeys, isReservedKey, isReservedRange, keyBefore, keyText, successorOf } from '@flotilla/region';
import { nextTurn } from '@flotilla/runtime';
import {
  clusterKeyOf,
  leaderTimestamp,
  maxBatchGets,
  pooledUserKeyOf,
  targetsOfRows,
  transactionKeyEnd,
  transactionKeyStart,
} from '@flotilla/txn-format';
import type { BytePair } from './byte-pair.ts';
import { CallTime } from './call-time.ts';
import type { ClientDependencies } from './client-dependencies.ts';
import { FollowedPairs } from './followed-pairs.ts';
import { byTransaction, isBadLock, type Locks } from './lock-resolver.ts';
import { asLockWait, awaitUnlock, lockTimeout } from './lock-wait.ts';
import { requireFeature } from './required-feature.ts';
import { TransactionError } from './transaction-error.ts';
import { TurnReads } from './turn-reads.ts';

/** Which keys a scan passes; an absent bound is open. */
export interface ByteRange {
  readonly start: Uint8Array;
  /** Excluded. */
  readonly end: Uint8Array | undefined;
  readonly isReverse: boolean;
  /** Leaves the values out. */
  readonly keysOnly?: boolean | undefined;
  /** For rows of an index: the caller will get their entries next, and the collection's catalog. */
  readonly withEntries?: boolean | undefined;
  readonly withCatalog?: boolean | undefined;
  /** A key counts as present, without a value, if its lock is in the way for this long or cannot be asked about. */
  readonly maxLockWaitMs?: number | undefined;
}

/** The scan with which a snapshot's caller will begin: its range, and the pairs that its first request asks for. */
export interface FirstScan {
  readonly range: ByteRange;
  readonly pairs: number;
}

/** The rest of a scan, in keys of the cluster. */
interface ScanPage {
  readonly range: ByteRange;
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  readonly limit: number;
  /** The transactions whose locks do not block the scan. */
  readonly passed: Set<bigint>;
}

interface ScanAnswer {
  readonly region: metapb.Region;
  readonly response: kvrpcpb.WholeScanResponse;
}

const defaultScanAheadAfterPairs = 1_024;

/**
 * Reads the cluster as it was at one timestamp, and passes the locks of transactions that do not concern it.
 *
 * A store passes locks by their start timestamp alone, and any user can lock their own keys under another transaction's. So what a get
 * or a scan has found out about a lock does not count for the next one.
 */
export class SnapshotReader {
  /** The key of the first get. */
  firstKey: Uint8Array | undefined;
  readonly #deps: ClientDependencies;
  readonly #reads: TurnReads;
  readonly #version: bigint;
  readonly #isOfPast: true | undefined;
  readonly #pastLeadMs: number | undefined;
  readonly #passLocks = new Set<bigint>();
  /** The first page of a scan, which has come with the timestamp. */
  #firstPage: { readonly page: ScanPage; readonly answer: ScanAnswer } | undefined;
  #followed: FollowedPairs | undefined;
  /** The keys to which the rows of an index lead and that are on their way, by their `keyText`. Each serves one read. */
  #coming: Map<string, Promise<BytePair | undefined>> | undefined;

  /** A reader that `isOfPast` also sees the entries that have expired since its version, which was `leadMs` ahead of the clock. */
  constructor(version: bigint, deps: ClientDependencies, isOfPast?: true, leadMs = 0) {
    this.#pastLeadMs = leadMs > 0 ? leadMs : undefined;
    this.#isOfPast = isOfPast;
    this.#version = version;
    this.#deps = deps;
    this.#reads = new TurnReads(deps);
  }

  /**
   * A reader of the cluster as it is now, for a caller who will `scan` with these arguments first. The leader of the first page fetches the
   * timestamp, and the reader keeps that page.
   */
  static async forScan(
    range: ByteRange,
    firstPairs: number,
    deps: ClientDependencies,
    time: CallTime,
  ): Promise<SnapshotReader> {
    const page = firstPageOf(range, firstPairs, deps);
    if (page.limit > 0 && compareKeys(page.start, page.end) < 0 && deps.leaderTimestamps.areOffered) {
      const answer = await new SnapshotReader(leaderTimestamp, deps).#askForPage(page, time).catch((error: unknown) => {
        if (!deps.leaderTimestamps.noteRefusal(error)) throw error;
        return undefined;
      });
      if (answer?.response.version !== undefined) {
        const reader = new SnapshotReader(answer.response.version, deps);
        reader.#keepFirstPage(page, answer, time);
        return reader;
      }
    }
    return new SnapshotReader(await time.timestamp(deps.timestamps), deps);
  }

  get version(): bigint {
    return this.#version;
  }

  /** Reads the first page of the `scan` that the caller will make, together with the keys that its rows lead to. */
  protected async readAhead({ pairs, range }: FirstScan, time: CallTime): Promise<void> {
    const page = firstPageOf(range, pairs, this.#deps);
    if (page.limit === 0 || compareKeys(page.start, page.end) >= 0) return;
    this.#keepFirstPage(page, await this.#askForPage(page, time), time);
  }

  /** Whether a key is a row of an index whose entry the caller will get next. */
  protected leadsToEntry(_key: Uint8Array): boolean {
    return false;
  }

  /** The value of a key; `undefined` when there is none. */
  async get(key: Uint8Array, time: CallTime): Promise<Uint8Array | undefined> {
    return (await this.getPair(key, time))?.value;
  }

  /** As `get`, with the timestamps of an entry. */
  getPair(key: Uint8Array, time: CallTime): Promise<BytePair | undefined> {
    return this.getPairs([key], () => time).then(([pair]) => pair);
  }

  /** The pairs of keys, in their order. A long list is read in parts, each of which gets its time from `timeOfPart`. */
  getPairs(keys: readonly Uint8Array[], timeOfPart: () => CallTime): Promise<(BytePair | undefined)[]> {
    const coming = this.#coming;
    if (!coming?.size) return this.#fetch(keys, timeOfPart);
    const onTheWay = keys.map(keyText).map((name) => {
      const reading = coming.get(name);
      coming.delete(name);
      return reading;
    });
    const rest = keys.filter((_, at) => onTheWay[at] === undefined);
    return this.#fetch(rest, timeOfPart).then((pairs) => {
      let next = 0;
      return Promise.all(onTheWay.map((reading) => reading ?? pairs[next++]));
    });
  }

  async #fetch(keys: readonly Uint8Array[], timeOfPart: () => CallTime): Promise<(BytePair | undefined)[]> {
    const pairs: (BytePair | undefined)[] = [];
    this.firstKey ??= keys[0];
    while (pairs.length < keys.length) {
      const part = keys.slice(pairs.length, pairs.length + maxBatchGets);
      const time = timeOfPart();
      const requiring = part.some(isReservedKey) && requireFeature(this.#deps.clusterVersion, 'collections', time);
      if (requiring) await requiring;
      try {
        const waitMs = this.#storeWaitMs(time);
        let answers = await this.#reads.getAll(
          part.map((key) => this.#getRequest(key, noLocks, waitMs)),
          time,
        );
        if (answers.some(({ error }) => error !== undefined))
          answers = await Promise.all(
            answers.map((answer, at) => this.#pastLocks(part[at] as Uint8Array, answer, time)),
          );
        answers.forEach((answer, at) => {
          const { commitTs, notFound, startTs, value } = answer;
          this.#keepFollowed(answer);
          pairs.push(notFound ? undefined : { key: part[at] as Uint8Array, value, commitTs, startTs });
        });
      } catch (cause) {
        throw time.explain(cause);
      }
    }
    return pairs;
  }

  /** Reads a key again until no lock is in its way. */
  async #pastLocks(key: Uint8Array, first: kvrpcpb.GetResponse, time: CallTime): Promise<kvrpcpb.GetResponse> {
    const passed = new Set<bigint>();
    let answer = first;
    while (answer.error !== undefined) {
      await this.settle([answer.error], time, passed);
      answer = (await this.#reads.getAll([this.#getRequest(key, [...passed])], time))[0] as kvrpcpb.GetResponse;
    }
    return answer;
  }

  #getRequest(key: Uint8Array, passLocks: readonly bigint[], waitMs?: number): kvrpcpb.GetRequest {
    return kvrpcpb.GetRequest.create({
      key,
      version: this.version,
      passLocks,
      isOfPast: this.#isOfPast,
      pastLeadMs: this.#pastLeadMs,
      withEntry: this.leadsToEntry(key) || undefined,
      waitMs,
    });
  }

  /**
   * Pairs of a range in order, in arrays as the regions answer. `firstPairs` is what the first request asks for. A long scan asks for
   * its next page while the caller works on one.
   */
  async *scan(range: ByteRange, timeOfPage: () => CallTime, firstPairs: number): AsyncGenerator<readonly BytePair[]> {
    const isOfCollections = range.end !== undefined && isReservedRange(range.start, range.end);
    const requiring = isOfCollections && requireFeature(this.#deps.clusterVersion, 'collections', timeOfPage());
    if (requiring) await requiring;
    let { end, limit, passed, start } = firstPageOf(range, firstPairs, this.#deps);
    const { scanAheadAfterPairs = defaultScanAheadAfterPairs, scanPagePairs } = this.#deps.config;
    let taken = 0;
    let ahead: Promise<ScanAnswer | undefined> | undefined;
    if (this.#firstPage !== undefined && asksFor(this.#firstPage.page, range, limit)) {
      ahead = Promise.resolve(this.#firstPage.answer);
      this.#firstPage = undefined;
    }
    while (compareKeys(start, end) < 0) {
      const time = timeOfPage();
      const page = this.#scanRegion({ range, start, end, limit, passed }, time, ahead);
      const { pairs, region, last } = await page.catch((cause: unknown) => Promise.reject(time.explain(cause)));
      const bound = range.isReverse ? region.startKey : region.endKey;
      if (last === undefined && bound.length === 0) start = end;
      else if (range.isReverse) end = last === undefined ? bound : clusterKeyOf(last);
      else start = last === undefined ? bound : clusterKeyOf(successorOf(last));
      limit = Math.min(limit * 2, scanPagePairs);
      ahead = undefined;
      if (pairs.length === 0) continue;
      if (taken >= scanAheadAfterPairs && compareKeys(start, end) < 0) {
        // A failure is left to the request that is sent when the caller wants the page.
        ahead = this.#askForPage({ range, start, end, limit, passed }, time).catch(() => undefined);
        // The caller's loop will not let the event loop turn, and the request needs two turns to reach a socket or LevelDB.
        await nextTurn(this.#deps.runtime.timers);
        await nextTurn(this.#deps.runtime.timers);
      }
      yield pairs;
      taken += pairs.length;
    }
  }

  /**
   * Deals with what was in the way of a read: afterwards it may be tried again.
   *
   * @throws {TransactionError} with code `snapshotExpired`, or `lockTimeout` when the time to wait is over.
   */
  async settle(
    errors: readonly kvrpcpb.KeyError[],
    time: CallTime,
    passed: Set<bigint> = this.#passLocks,
  ): Promise<void> {
    time.throwIfCancelled();
    const refusal = errors.find(({ locked }) => locked === undefined);
    if (refusal !== undefined) {
      throw new TransactionError('snapshotExpired', refusal.abort || 'a store refuses to read the snapshot');
    }
    const locks = errors.flatMap(({ locked }) => locked ?? []);
    await Promise.all(
      byTransaction(locks).map((own) => asLockWait(own[0], this.#deps, time, this.#pass(own, time, passed))),
    );
  }

  /** The result of a get that need not be sent, because the key has come with the rows of an index. */
  takeFollowed(key: Uint8Array): BytePair | undefined {
    return this.#followed?.take(key);
  }

  /** The first `limit` pairs of a range, if they have come with the timestamp and are all that a `scan` for so many would give. */
  takeFirstPage(range: ByteRange, limit: number): readonly BytePair[] | undefined {
    if (this.#firstPage === undefined) return undefined;
    const { page } = this.#firstPage;
    const { region, response } = this.#firstPage.answer;
    const { isCut, pairs, resumeKey } = response;
    if (!asksFor(page, range, limit) || pairs.some(({ error }) => error !== undefined)) return undefined;
    const holdsRange =
      compareKeys(region.startKey, page.start) <= 0 &&
      (region.endKey.length === 0 || compareKeys(page.end, region.endKey) <= 0);
    if (pairs.length < limit && (isCut || resumeKey.length > 0 || !holdsRange)) return undefined;
    this.#firstPage = undefined;
    return pairs;
  }

  /** The locks that do not block, for requests that read in other ways. */
  get passLocks(): readonly bigint[] {
    return [...this.#passLocks];
  }

  #keepFirstPage(page: ScanPage, answer: ScanAnswer, time: CallTime): void {
    this.#keepFollowed(answer.response);
    this.#followTheRest(page.range, answer.response, time);
    this.#firstPage = { page, answer: { ...answer, response: { ...answer.response, followed: undefined } } };
  }

  #keepFollowed({ followed }: Pick<kvrpcpb.ScanResponse, 'followed'>): void {
    if (followed === undefined) return;
    this.#followed ??= new FollowedPairs();
    this.#followed.add(followed.pairs);
  }

  /** Asks at once for the catalog and the entries that other regions hold, which the caller would ask for one after the other. */
  #followTheRest(
    { end, start, withCatalog, withEntries }: ByteRange,
    { pairs }: kvrpcpb.ScanResponse,
    time: CallTime,
  ): void {
    if (withCatalog !== true || withEntries !== true || end === undefined) return;
    if ((this.#followed?.size ?? 0) > pairs.length) return;
    this.#coming = new Map();
    for (const key of targetsOfRows({ start, end }, pairs, true)) {
      const name = keyText(key);
      if (this.#followed?.has(name) === true || this.#coming.has(name)) continue;
      const reading = this.#fetch([key], () => time).then(([pair]) => pair);
      // A failure is for the get that takes this one's place.
      reading.catch(() => {});
      this.#coming.set(name, reading);
    }
  }

  async #pass(locks: Locks, time: CallTime, passed: Set<bigint>): Promise<void> {
    const [lock] = locks;
    const { inBackground, resolver } = this.#deps;
    const { lockVersion: other } = lock;
    const fate = await resolver.fateOf(lock, this.version, time);
    if (fate.type === 'alive') {
      if (fate.mayPass) passed.add(other);
      else if (time.waitLeftMs > 0) await awaitUnlock(lock, this.#deps, time);
      else throw lockTimeout(lock, this.#deps, time);
      return;
    }
    if (fate.type === 'committed' && fate.commit <= this.version) {
      await resolver.resolve(locks, fate, time);
      return;
    }
    passed.add(other);
    inBackground(() => resolver.resolve(locks, fate, new CallTime(this.#deps)));
  }

  /** `last` is the last key that the store has passed, unless it has reached the end of the range or of its region. */
  async #scanRegion(
    page: ScanPage,
    time: CallTime,
    ahead: Promise<ScanAnswer | undefined> | undefined,
  ): Promise<{
    readonly pairs: readonly BytePair[];
    readonly region: metapb.Region;
    readonly last: Uint8Array | undefined;
  }> {
    const { limit, passed } = page;
    const { maxLockWaitMs } = page.range;
    const lockTime =
      maxLockWaitMs === undefined ? time : time.waitingFor(Math.min(maxLockWaitMs, time.remainingMs / 2));
    const isSettled = (errors: readonly kvrpcpb.KeyError[]): Promise<boolean> =>
      this.settle(errors, lockTime, passed).then(
        () => true,
        (error: unknown) => {
          const isLocked = isBadLock(error) || (error instanceof TransactionError && error.code === 'lockTimeout');
          if (maxLockWaitMs === undefined || !isLocked) throw error;
          return false;
        },
      );
    let answer = (ahead && (await ahead)) ?? (await this.#askForPage(page, time));
    for (; ; answer = await this.#askForPage(page, time, true)) {
      const { region, response } = answer;
      const errors = response.pairs.filter(({ error }) => error !== undefined).flatMap(({ error }) => error ?? []);
      if (errors.length === 0 || !(await isSettled(errors))) {
        const { isCut, pairs, resumeKey } = response;
        this.#keepFollowed(response);
        if (resumeKey.length > 0) return { pairs, region, last: resumeKey };
        return { pairs, region, last: pairs.length < limit && !isCut ? undefined : pairs.at(-1)?.key };
      }
    }
  }

  /**
   * How long a store may let a read wait for a commit under way. Most of the call's time is left for the questions about a lock that stays.
   * A read that has asked those does not wait in the store again.
   */
  #storeWaitMs(time: CallTime, mostMs = Number.POSITIVE_INFINITY): number {
    return Math.floor(Math.min(this.#deps.maxWaitMs, Math.min(mostMs, time.waitLeftMs) / 4));
  }

  /** Asks the region in which the page begins. */
  async #askForPage(
    { end, limit, passed, range, start }: ScanPage,
    time: CallTime,
    isRepeated = false,
  ): Promise<ScanAnswer> {
    const { isReverse: reverse } = range;
    const request = kvrpcpb.ScanRequest.create({
      // Bounds of regions are keys of the cluster, and need not stand for a user's key. The store reads no further than its region.
      startKey: pooledUserKeyOf(start) ?? range.start,
      endKey: pooledUserKeyOf(end) ?? range.end ?? noKey,
      limit,
      version: this.version,
      passLocks: [...passed],
      reverse,
      mayStop: true,
      keysOnly: range.keysOnly === true,
      withEntries: range.withEntries,
      withCatalog: range.withCatalog,
      isOfPast: this.#isOfPast,
      pastLeadMs: this.#pastLeadMs,
      waitMs: isRepeated ? undefined : this.#storeWaitMs(time, range.maxLockWaitMs),
    });
    for (let routed = reverse ? keyBefore(end) : start; ; ) {
      const answer = await this.#reads.scan(routed, request, time);
      routed = answer.region.endKey;
      if (!reverse || routed.length === 0 || compareKeys(routed, end) >= 0) return answer;
    }
  }
}

function firstPageOf(range: ByteRange, firstPairs: number, { config }: ClientDependencies): ScanPage {
  return {
    range,
    start: range.start.length === 0 ? transactionKeyStart : clusterKeyOf(range.start),
    end: range.end === undefined ? transactionKeyEnd : clusterKeyOf(range.end),
    limit: Math.min(firstPairs, config.scanPagePairs),
    passed: new Set(),
  };
}

/** Whether a first page is that of a scan of `range` which begins with `limit` pairs. */
function asksFor(page: ScanPage, range: ByteRange, limit: number): boolean {
  const { end, isReverse, keysOnly, start } = page.range;
  const hasSameEnd =
    end === undefined || range.end === undefined ? end === range.end : compareKeys(end, range.end) === 0;
  const isAlike = isReverse === range.isReverse && keysOnly === range.keysOnly;
  return isAlike && page.limit === limit && hasSameEnd && compareKeys(start, range.start) === 0;
}

const noLocks: readonly bigint[] = [];
const noKey = new Uint8Array(0);
