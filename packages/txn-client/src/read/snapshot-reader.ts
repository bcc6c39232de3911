import { currentCall, during } from '@flotilla/client';
import { kvrpcpb } from '@flotilla/protocol';
import { compareKeys, keyBefore } from '@flotilla/region';
import { afterContinuations, type Steps, TimeSlice } from '@flotilla/runtime';
import {
  clusterKeyOf,
  leaderTimestamp,
  maxBatchGets,
  PushdownSelection,
  pooledUserKeyOf,
  type RowOrder,
  targetsOfRows,
  transactionKeyEnd,
  transactionKeyStart,
} from '@flotilla/txn-format';
import type { ClientDependencies } from '../client/client-dependencies.ts';
import { byTransaction, type Locks } from '../client/lock-resolver.ts';
import { asLockWait, awaitUnlock, lockTimeout } from '../contention/lock-wait.ts';
import { TransactionError } from '../input/transaction-error.ts';
import type { BytePair } from '../table/byte-pair.ts';
import type { ByteRange } from '../table/byte-range.ts';
import { CallTime } from '../time/call-time.ts';
import { ParallelScan } from './parallel-scan.ts';
import { PushdownScans, selectedOf, selectHere } from './pushdown-scans.ts';
import { type PageSource, type Pages, RangeScan, type ScanAnswer, type ScanPage } from './range-scan.ts';
import { ReadMemory } from './read-memory.ts';
import { TurnReads } from './turn-reads.ts';

/** The scan with which a snapshot's caller will begin: its range, and the pairs that its first request asks for. */
export interface FirstScan {
  readonly range: ByteRange;
  readonly pairs: number;
}

/** The locks of the transaction that reads. */
export interface OwnLocks {
  readonly start: bigint;
  /** `undefined` while there is no lock. */
  readonly primary: Uint8Array | undefined;
}

/**
 * Reads the cluster as it was at one timestamp, and passes the locks of transactions that do not concern it.
 *
 * A store passes locks by their start timestamp alone, and any user can lock their own keys under another transaction's. So what a get
 * or a scan has found out about a lock does not count for the next one.
 */
export class SnapshotReader {
  /** Whether the program has ended the snapshot. */
  isEnded = false;
  readonly memory: ReadMemory = new ReadMemory();
  readonly #deps: ClientDependencies;
  readonly #reads: TurnReads;
  readonly #version: bigint;
  readonly #isOfPast: true | undefined;
  readonly #pastLeadMs: number | undefined;
  /** The `probe` of the first scan, if the leader that began the snapshot has found no key there. */
  #emptyProbe: ByteRange['probe'];
  #pushdown: PushdownScans | undefined;
  #ownLocks: OwnLocks | undefined;
  readonly #passLocks = new Set<bigint>();
  /** The first page of a scan, which has come with the timestamp. */
  #firstPage: { readonly page: ScanPage; readonly answer: ScanAnswer } | undefined;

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
    if (isReadAhead(page) && deps.leaderTimestamps.areOffered) {
      const answer = await new SnapshotReader(leaderTimestamp, deps).#askForPage(page, time);
      if (answer.response.version !== undefined) {
        const reader = new SnapshotReader(answer.response.version, deps);
        reader.#keepFirstPage(page, answer, time);
        const isProbeEmpty =
          range.probe !== undefined &&
          answer.response.isProbeEmpty === true &&
          holdsRange(answer.region, clusterKeyOf(range.probe.start), clusterKeyOf(range.probe.end));
        if (isProbeEmpty) reader.#emptyProbe = range.probe;
        return reader;
      }
    }
    return new SnapshotReader(await time.timestamp(deps.timestamps), deps);
  }

  /** Whether the `probe` of the first scan is known to have no key. */
  get isProbeEmpty(): boolean {
    return this.#emptyProbe !== undefined;
  }

  get version(): bigint {
    return this.#version;
  }

  /** See `Versioned`. */
  get heldVersion(): bigint {
    return this.#version;
  }

  /** Makes this the reader of a transaction. That commits after all that it reads, and so never waits for its own locks. */
  passing(own: OwnLocks): this {
    this.#ownLocks = own;
    return this;
  }

  /** Reads the first page of the `scan` that the caller will make, together with the keys that its rows lead to. */
  protected async readAhead({ pairs, range }: FirstScan, time: CallTime): Promise<void> {
    const page = firstPageOf(range, pairs, this.#deps);
    if (!isReadAhead(page)) return;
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
  async getPairs(keys: readonly Uint8Array[], timeOfPart: () => CallTime): Promise<(BytePair | undefined)[]> {
    const pairs = new Array<BytePair | undefined>(keys.length);
    for (let from = 0; from < keys.length; from += maxBatchGets) {
      const part = keys.length <= maxBatchGets ? keys : keys.slice(from, from + maxBatchGets);
      const time = timeOfPart();
      try {
        let answers = await this.#ask(part, time);
        if (answers.some(hasError)) answers = await this.#allPastLocks(part, answers, time);
        for (let at = 0; at < part.length; at += 1)
          pairs[from + at] = this.#pairOf(part[at] as Uint8Array, answers[at] as kvrpcpb.GetResponse);
      } catch (cause) {
        throw time.explain(cause);
      }
    }
    return pairs;
  }

  /** The pairs of the first keys, as far as a leader in this process has them at once. There is at least one key. */
  pairsAtOnce(keys: readonly Uint8Array[], timeOfCall: () => CallTime): readonly (BytePair | undefined)[] {
    if (!this.#readsAtOnce || timeOfCall().ended !== undefined) return noPairs;
    const first = keys.length <= maxBatchGets ? keys : keys.slice(0, maxBatchGets);
    const answers = this.#deps.requests.getAtOnce(first, this.version);
    return answers.map((answer, at) => this.#pairOf(keys[at] as Uint8Array, answer));
  }

  /** Only a snapshot that has its timestamp is read so. */
  get #readsAtOnce(): boolean {
    return this.#deps.requests.readsAtOnce && !this.isEnded && this.version > 0n && this.version < leaderTimestamp;
  }

  #ask(keys: readonly Uint8Array[], time: CallTime): Promise<kvrpcpb.GetResponse[]> {
    const waitMs = this.#storeWaitMs(time);
    const passLocks = this.#ownLocks?.primary === undefined ? noLocks : [this.#ownLocks.start];
    const requests = keys.map((key) => this.#getRequest(key, passLocks, waitMs));
    return during('leader', this.#reads.getAll(requests, time));
  }

  #pairOf(key: Uint8Array, answer: kvrpcpb.GetResponse): BytePair | undefined {
    this.#keepFollowed(answer);
    if (answer.notFound) return undefined;
    currentCall()?.noteExamined(1);
    return { key, value: answer.value, commitTs: answer.commitTs, startTs: answer.startTs };
  }

  #allPastLocks(keys: readonly Uint8Array[], answers: readonly kvrpcpb.GetResponse[], time: CallTime) {
    return Promise.all(answers.map((answer, at) => this.#pastLocks(keys[at] as Uint8Array, answer, time)));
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

  /** The pages of a range. `firstPairs` is what the first request asks for. */
  pages(range: ByteRange, timeOfPage: () => CallTime, firstPairs: number): Pages {
    if (range.where !== undefined) return this.#selectedPages(range, { where: range.where }, timeOfPage, firstPairs);
    const first = firstPageOf(range, firstPairs, this.#deps);
    const kept = this.#firstPage && asksFor(this.#firstPage.page, range, first.limit) ? this.#firstPage : undefined;
    if (kept !== undefined) this.#firstPage = undefined;
    return new RangeScan(first, kept?.answer, this.#sourceOf(undefined, timeOfPage), this.#deps);
  }

  /** Adds the pairs of a range to totals while its pages are read. Those hold only the pairs that the order leaves out of the totals. */
  totalPages(range: ByteRange, order: RowOrder, timeOfPage: () => CallTime): Pages {
    return this.#selectedPages(range, order, timeOfPage, this.#deps.config.scanPagePairs);
  }

  /** The pairs of those keys that an order returns, in any order. The others are added to its totals. */
  async selectPairs(keys: readonly Uint8Array[], order: RowOrder, timeOfPart: () => CallTime): Promise<BytePair[]> {
    const selection = new PushdownSelection(order);
    const pairs: BytePair[] = [];
    this.memory.hasFoundOthers = true;
    const unread = await this.#pushdownScans().scanKeys(keys, selection, timeOfPart, {
      fields: (time, isRepeated) => this.#readFields(time, isRepeated),
      settle: (errors, time, passed) => this.settle(errors, time, passed),
      take: async (answer) => {
        noteExamined(answer);
        pairs.push(...(await selectedOf(answer, selection, this.#deps)));
      },
    });
    const read = unread.length === 0 ? [] : await this.getPairs(unread, timeOfPart);
    return pairs.concat(selectHere(read, selection));
  }

  #selectedPages(range: ByteRange, order: RowOrder, timeOfPage: () => CallTime, firstPairs: number): Pages {
    const source = this.#sourceOf(new PushdownSelection(order), timeOfPage);
    const scan = new RangeScan(firstPageOf(range, firstPairs, this.#deps), undefined, source, this.#deps);
    return new ParallelScan(scan, order.totals !== undefined);
  }

  #sourceOf(selection: PushdownSelection | undefined, timeOfPage: () => CallTime): PageSource {
    this.memory.hasFoundOthers = true;
    return {
      timeOfPage,
      ask: (page, time, isRepeated) => this.#askForPage(page, time, isRepeated, selection),
      settle: (errors, time, passed) => this.settle(errors, time, passed),
      take: (answer) => {
        noteExamined(answer);
        this.memory.marks?.note(answer);
        this.#keepFollowed(answer.response);
        return selection === undefined ? answer.response.pairs : selectedOf(answer, selection, this.#deps);
      },
    };
  }

  #pushdownScans(): PushdownScans {
    this.#pushdown ??= new PushdownScans(this.#deps);
    return this.#pushdown;
  }

  /** As `pages`, without the empty one. */
  async *scan(range: ByteRange, timeOfPage: () => CallTime, firstPairs: number): AsyncGenerator<readonly BytePair[]> {
    for (const pages = this.pages(range, timeOfPage, firstPairs); !pages.isDone;) {
      const pairs = await pages.next();
      if (pairs.length > 0) yield pairs;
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

  /** The first `limit` pairs of a range, if they have come with the timestamp and are all that a `scan` for so many would give. */
  takeFirstPage(range: ByteRange, limit: number): readonly BytePair[] | undefined {
    const empty = this.#emptyProbe;
    if (empty && range.end && compareKeys(empty.start, range.start) <= 0 && compareKeys(range.end, empty.end) <= 0)
      return [];
    if (this.#firstPage === undefined) return undefined;
    const { page } = this.#firstPage;
    const { region, response } = this.#firstPage.answer;
    const { isLast, pairs } = response;
    if (!asksFor(page, range, limit) || pairs.some(({ error }) => error !== undefined)) return undefined;
    if (pairs.length < limit && (isLast !== true || !holdsRange(region, page.start, page.end))) return undefined;
    noteExamined(this.#firstPage.answer);
    this.#firstPage = undefined;
    return pairs;
  }

  /** Runs long work on what was read, and lets other work run meanwhile. */
  inSlices<Result>(steps: Steps<Result>): Promise<Result> {
    return new TimeSlice(this.#deps.runtime).run(steps);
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
    currentCall()?.noteExamined(followed.pairs.length);
    for (const pair of followed.pairs) this.memory.addAhead(pair.key, pair);
  }

  /** Asks at once for the catalog and the entries that other regions hold, which the caller would ask for one after the other. */
  #followTheRest(
    { end, start, withCatalog, withEntries }: ByteRange,
    { pairs }: kvrpcpb.ScanResponse,
    time: CallTime,
  ): void {
    if (withCatalog !== true || withEntries !== true || end === undefined) return;
    if (this.memory.aheadCount > pairs.length) return;
    for (const key of targetsOfRows({ start, end }, pairs, true)) {
      if (this.memory.isAhead(key)) continue;
      const reading = this.getPair(key, time);
      // A failure is for the get that takes this one's place.
      reading.catch(() => {});
      this.memory.addAhead(key, reading);
    }
  }

  async #pass(locks: Locks, time: CallTime, passed: Set<bigint>): Promise<void> {
    const [lock] = locks;
    const { inBackground, resolver } = this.#deps;
    const { lockVersion: other } = lock;
    if (other === this.#ownLocks?.start) {
      passed.add(other);
      return;
    }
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

  /**
   * How long a store may let a read wait for a commit under way. Most of the call's time is left for the questions about a lock that stays.
   * A read that has asked those does not wait in the store again.
   */
  #storeWaitMs(time: CallTime, mostMs = Number.POSITIVE_INFINITY): number {
    return Math.floor(Math.min(this.#deps.maxWaitMs, Math.min(mostMs, time.waitLeftMs) / 4));
  }

  /** What every read says of its snapshot. */
  #readFields(time: CallTime, isRepeated: boolean, maxLockWaitMs?: number) {
    const waitMs = isRepeated ? undefined : this.#storeWaitMs(time, maxLockWaitMs);
    return { version: this.version, isOfPast: this.#isOfPast, pastLeadMs: this.#pastLeadMs, waitMs };
  }

  /** Asks the region in which the page begins. A selection or a long scan is a pushdown scan, where the store has those. */
  #askForPage(page: ScanPage, time: CallTime, isRepeated = false, selection?: PushdownSelection): Promise<ScanAnswer> {
    const { end, isLong = false, limit, passed, range, start } = page;
    const { isReverse: reverse, maxLockWaitMs, withCatalog, withEntries } = range;
    const { isOfPast, pastLeadMs, version, waitMs } = this.#readFields(time, isRepeated, maxLockWaitMs);
    const request = kvrpcpb.ScanRequest.create({
      // Bounds of regions are keys of the cluster, and need not stand for a user's key. The store reads no further than its region.
      startKey: pooledUserKeyOf(start) ?? range.start,
      endKey: pooledUserKeyOf(end) ?? range.end ?? noKey,
      limit,
      version,
      passLocks: [...passed],
      reverse,
      mayStop: true,
      keysOnly: range.keysOnly === true,
      withEntries,
      withCatalog,
      probe:
        range.probe && version === leaderTimestamp
          ? { startKey: range.probe.start, endKey: range.probe.end }
          : undefined,
      isOfPast,
      pastLeadMs,
      waitMs,
    });
    if (selection === undefined && !isLong) return askInOrder(page, (key) => this.#scan(key, request, time));
    const isPlain = withEntries !== true && withCatalog !== true && maxLockWaitMs === undefined;
    return askInOrder(page, async (key) => {
      const mayPushDown = selection !== undefined || isPlain;
      const answer = mayPushDown
        ? await this.#pushdownScans().scanRange(
            key,
            request,
            { ...page, isUnchecked: this.memory.marks === undefined },
            selection,
            time,
          )
        : undefined;
      return answer ?? this.#scanInstead(key, request, selection, time);
    });
  }

  #scan(key: Uint8Array, request: kvrpcpb.ScanRequest, time: CallTime): Promise<ScanAnswer> {
    const { requests, runtime } = this.#deps;
    const answer = this.#readsAtOnce && time.ended === undefined ? requests.scanAtOnce(key, request) : undefined;
    if (answer === undefined) return during('leader', this.#reads.scan(key, request, time));
    return new Promise((resolve) => afterContinuations(runtime.timers, () => resolve(answer)));
  }

  /** Reads the beginning of a pushdown scan's page by a scan. */
  async #scanInstead(
    key: Uint8Array,
    request: kvrpcpb.ScanRequest,
    selection: PushdownSelection | undefined,
    time: CallTime,
  ): Promise<ScanAnswer> {
    const limit = Math.min(request.limit, this.#deps.config.scanPagePairs);
    const keysOnly = selection === undefined ? request.keysOnly : !selection.needsValues && !selection.returnsPairs;
    return await this.#reads.scan(key, { ...request, limit, keysOnly }, time);
  }
}

/** Asks the region in which a page begins. In reverse, the key by which that region is looked up may lie in an earlier one. */
function askInOrder(
  { end, range, start }: ScanPage,
  ask: (key: Uint8Array) => Promise<ScanAnswer>,
): Promise<ScanAnswer> {
  return range.isReverse ? askLastRegion(end, ask) : ask(start);
}

async function askLastRegion(end: Uint8Array, ask: (key: Uint8Array) => Promise<ScanAnswer>): Promise<ScanAnswer> {
  for (let routed = keyBefore(end); ;) {
    const answer = await ask(routed);
    routed = answer.region.endKey;
    if (routed.length === 0 || compareKeys(routed, end) >= 0) return answer;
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

/** Whether a region has all keys of the cluster from `start` to `end`. */
function holdsRange({ endKey, startKey }: ScanAnswer['region'], start: Uint8Array, end: Uint8Array): boolean {
  return compareKeys(startKey, start) <= 0 && (endKey.length === 0 || compareKeys(end, endKey) <= 0);
}

/** Whether a first page may be read before its scan begins. */
function isReadAhead({ end, limit, range, start }: ScanPage): boolean {
  return limit > 0 && range.where === undefined && compareKeys(start, end) < 0;
}

/** Whether a first page is that of a scan of `range` which begins with `limit` pairs. */
function asksFor(page: ScanPage, range: ByteRange, limit: number): boolean {
  const { end, isReverse, keysOnly, start } = page.range;
  const hasSameEnd =
    end === undefined || range.end === undefined ? end === range.end : compareKeys(end, range.end) === 0;
  const isAlike = range.where === undefined && isReverse === range.isReverse && keysOnly === range.keysOnly;
  return isAlike && page.limit === limit && hasSameEnd && compareKeys(start, range.start) === 0;
}

function noteExamined({ cached, examined, response }: ScanAnswer): void {
  currentCall()?.noteExamined(examined ?? response.pairs.length, cached);
}

function hasError({ error }: kvrpcpb.GetResponse): boolean {
  return error !== undefined;
}

const noPairs: readonly never[] = [];
const noLocks: readonly bigint[] = [];
const noKey = new Uint8Array(0);
