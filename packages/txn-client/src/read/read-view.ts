import { types } from 'node:util';
import { compareKeys, keyText, prefixEnd, successorOf } from '@flotilla/region';
import {
  type KnownOptions,
  optionsFlawOf,
  rangeFlawOf,
  rejecting,
  runBounded,
  type Steps,
  withOwnBytes,
} from '@flotilla/runtime';
import { type Condition, matcherOf, type Totals } from '@flotilla/txn-format';
import type { SnapshotUse } from '../client/snapshot-use.ts';
import { checkedIterable, type Many } from '../input/checked-iterable.ts';
import type { TransactionConfig } from '../input/config.ts';
import { type DataCodec, type DataInput, toKey } from '../input/data-codec.ts';
import { optionCheck } from '../input/option-check.ts';
import { TransactionError } from '../input/transaction-error.ts';
import type { BytePair } from '../table/byte-pair.ts';
import type { ByteRange } from '../table/byte-range.ts';
import { checkKeySize, type KeyTable, type ReadNotes } from '../table/key-table.ts';
import type { CallTime } from '../time/call-time.ts';
import { MergedScan } from './merged-scan.ts';
import { withinRowLimits } from './pushdown-scans.ts';
import type { PairAhead } from './read-memory.ts';
import { addPairs, addRange, countLasting, matchingPairs } from './row-reads.ts';
import type { SnapshotReader } from './snapshot-reader.ts';

/** A key with its value. */
export interface Pair<Data> {
  readonly key: Data;
  readonly value: Data;
}

/** Which pairs a scan passes, and from which side. */
export interface ScanOptions {
  /** Selects the keys that begin with this prefix, in the place of `start` and `end`. */
  readonly prefix?: DataInput;
  /** The first key, included; the very first unless given. */
  readonly start?: DataInput | undefined;
  /** Where the range ends, excluded; the end of all keys unless given. */
  readonly end?: DataInput | undefined;
  /** The most pairs; all unless given. */
  readonly limit?: number | undefined;
  /** From the end backwards. */
  readonly reverse?: boolean | undefined;
}

/** Reads one snapshot of the cluster. */
export interface ReadView<Data> {
  /** The value of a key; `undefined` when there is none. An empty value is a value. */
  get(key: DataInput): Promise<Data | undefined>;
  /** The values of keys, in the keys' order. */
  getMany(keys: Many<DataInput>): Promise<(Data | undefined)[]>;
  /** Pairs in key order, read as they are asked for. */
  scan(options?: ScanOptions): AsyncIterable<Pair<Data>>;
}

/** The dependencies of a view. */
export interface ViewOptions {
  readonly config: TransactionConfig;
  /** Begins the time of a call. */
  readonly time: () => CallTime;
  /** A transaction's table. The reader sees its writes, and adds the entries that it finds. */
  readonly writes?: KeyTable | undefined;
  /** Takes note of what is read. */
  readonly reads?: ReadNotes | undefined;
  /** Holds the versions of a snapshot. Those of a transaction are held until it ends. */
  readonly use?: SnapshotUse | undefined;
  /** Gives the caller the result of a read that was answered at once. Without this, the result is a resolved promise. */
  readonly handOver?: (<T>(result: T) => Promise<T>) | undefined;
  /** Runs what may fail. */
  readonly guard: <T>(work: () => Promise<T>) => Promise<T>;
}

const checkOptionsOf = {
  get: optionCheck<object>('tx.get', {}),
  getMany: optionCheck<object>('tx.getMany', {}),
};
const scanOptions: KnownOptions<ScanOptions> = { prefix: true, start: true, end: true, limit: true, reverse: true };

/** Pairs that the first request of a scan asks for, where the caller does not say how many it wants. */
const firstPagePairs = 64;

/** Totals leave out each own write by a further request. Among more writes than this, the client reads the entries instead. */
const maxWritesLeftOut = 32;
const maxRangesUnderWay = 8;

/** The most keys that one call reads at a time. */
export const maxReadsUnderWay = 256;

/** What a reader has of a key before it asks a store; `undefined` for a key that the reader has deleted. */
type Known = PairAhead | undefined | 'unread';

function isAtHand(known: Known): known is BytePair | undefined {
  return known !== 'unread' && !types.isPromise(known);
}

function isUnread(known: Known): boolean {
  return known === 'unread';
}

/** Reads a snapshot together with the reader's own writes. */
export class ViewReader<Data> implements ReadView<Data> {
  #reader: SnapshotReader;
  readonly #codec: DataCodec<Data>;
  readonly #options: ViewOptions;

  constructor(reader: SnapshotReader, codec: DataCodec<Data>, options: ViewOptions) {
    this.#reader = reader;
    this.#codec = codec;
    this.#options = options;
  }

  /** As `SnapshotReader.inSlices`. */
  inSlices<Result>(steps: Steps<Result>): Promise<Result> {
    return this.#reader.inSlices(steps);
  }

  /** The pairs of a full page of a scan. */
  get pagePairs(): number {
    return this.#options.config.scanPagePairs;
  }

  get(data: DataInput, options?: unknown): Promise<Data | undefined> {
    return rejecting(() => {
      checkOptionsOf.get(options);
      return this.readFor([this.#keyOf(data)], ([pair]) => pair && this.#codec.decode(pair.value));
    });
  }

  getMany(keys: Many<DataInput>, options?: unknown): Promise<(Data | undefined)[]> {
    return rejecting(() => {
      checkOptionsOf.getMany(options);
      const stored = Array.from(checkedIterable('keys', keys), (key) => this.#keyOf(key));
      return this.readFor(stored, (pairs) => pairs.map((pair) => pair && this.#codec.decode(pair.value)));
    });
  }

  scan(options?: ScanOptions): AsyncGenerator<Pair<Data>>;
  scan(options?: ScanOptions, further?: unknown): AsyncGenerator<Pair<Data>> {
    return this.scanOwn(ownScanOptions(options, further));
  }

  /** Scans by options that `ownScanOptions` has made. */
  async *scanOwn(options: ScanOptions): AsyncGenerator<Pair<Data>> {
    using use = this.keepOpen();
    for await (const run of this.scanRuns(rangeOf(options), options.limit ?? Number.POSITIVE_INFINITY)) {
      for (const { key, value } of run) {
        use?.note();
        yield { key: this.#codec.decode(key), value: this.#codec.decode(value) };
      }
    }
  }

  /** As `SnapshotUse.keepOpen`, for a scan whose pace the program sets. */
  keepOpen(): SnapshotUse | undefined {
    return this.#options.use?.keepOpen();
  }

  /** Scans keys as they are stored. */
  async *scanPairs(range: ByteRange, limit: number = Number.POSITIVE_INFINITY): AsyncGenerator<BytePair> {
    for await (const run of this.scanRuns(range, limit)) for (const pair of run) yield pair;
  }

  /**
   * As `scanPairs`, in runs that cost no promise for each pair. A run has to be read to its end before the next is asked for. A pair counts as
   * read, and the reader's own writes take their places, only as the caller takes them.
   */
  async *scanRuns(range: ByteRange, limit: number): AsyncGenerator<Iterable<BytePair>> {
    if (limit === 0) return;
    const { merged, pages } = this.#beginScan(range, limit);
    do yield merged.merge(await this.#options.guard(() => pages.next()), pages.isDone);
    while (!merged.isAtLimit && !pages.isDone);
  }

  #beginScan(range: ByteRange, limit: number) {
    const { reads, time, writes } = this.#options;
    const merged = new MergedScan(range, limit, writes, reads);
    const firstPairs = Number.isFinite(limit) ? limit + Math.min(limit, writes?.size ?? 0) : firstPagePairs;
    return { merged, pages: this.#reader.pages(range, time, firstPairs) };
  }

  /** Adds the entries of a range to totals, with the reader's own writes as they are at the call. The whole range counts as read. */
  addRange(range: ByteRange & { readonly end: Uint8Array }, totals: Totals): Promise<void> {
    const { guard, reads, time, writes } = this.#options;
    const reader = this.#reader;
    const own = writes?.size ? [...writes.within(range)] : [];
    reads?.addScan({ range, last: undefined, isWhole: true });
    const addPart = async (start: Uint8Array, end: Uint8Array) => {
      if (compareKeys(start, end) < 0) await addRange(reader, { start, end, isReverse: false }, totals, time);
    };
    const addAmongWrites = async (start: Uint8Array, end: Uint8Array) => {
      const written = new Set(own.map(({ key }) => keyText(key)));
      const part = { start, end, isReverse: false, keysOnly: !totals.needsValues, where: totals.where };
      const pages = reader.pages(part, time, firstPagePairs);
      while (!pages.isDone)
        addPairs(
          (await pages.next()).filter(({ key }) => !written.has(keyText(key))),
          totals,
        );
    };
    return guard(async () => {
      addPairs(
        own.map(({ key, value }) => value && { key, value }),
        totals,
      );
      const isAmongMany = own.length > maxWritesLeftOut;
      const cuts = own.map(({ key }) => key).filter((_, at) => !isAmongMany || at === 0 || at === own.length - 1);
      const starts = [range.start, ...cuts.map(successorOf)];
      await runBounded([...starts.entries()], maxRangesUnderWay, ([at, start]) =>
        (isAmongMany && at === 1 ? addAmongWrites : addPart)(start, cuts[at] ?? range.end),
      );
    });
  }

  /** Counts the stored rows of an index that have no expiry, and gives the others to `onExpiring`. The whole range counts as read. */
  countLasting(range: ByteRange, onExpiring: (rows: readonly BytePair[]) => Promise<void>): Promise<number> {
    const { guard, reads, time } = this.#options;
    reads?.addScan({ range, last: undefined, isWhole: true });
    return guard(() => countLasting(this.#reader, range, time, onExpiring));
  }

  /** Adds the entries with these keys to totals. The reader's own writes count as they are at the call. */
  addKeys(keys: readonly Uint8Array[], totals: Totals): Promise<void> {
    const known = keys.map((key) => this.#knownOf(key));
    const unread = keys.filter((_, at) => known[at] === 'unread');
    return this.#options.guard(async () => {
      if (unread.length > 0) await this.#reader.selectPairs(unread, { totals }, this.#options.time);
      addPairs(await Promise.all(known.filter((one) => one !== 'unread')), totals);
    });
  }

  /** As `readPairs`, with `undefined` also for the entries that do not meet a condition. Those count as read too. */
  readMatching(keys: readonly Uint8Array[], where: Condition): Promise<(BytePair | undefined)[]> {
    const known = keys.map((key) => this.#knownOf(key));
    const unread = keys.filter((_, at) => known[at] === 'unread');
    const matches = matcherOf(where);
    return this.#options.guard(async () => {
      const fetched = unread.length === 0 ? [] : await matchingPairs(this.#reader, unread, where, this.#options.time);
      let next = 0;
      return (await Promise.all(known)).map((one) => {
        if (one === 'unread') return fetched[next++];
        return one && withinRowLimits(() => matches(one.value)) ? one : undefined;
      });
    });
  }

  /** The first `limit` pairs of a range. The page with which a snapshot has begun costs no further step. */
  readPage(range: ByteRange, limit: number): readonly BytePair[] | Promise<readonly BytePair[]> {
    const { reads, writes } = this.#options;
    const first = reads === undefined && writes === undefined ? this.#reader.takeFirstPage(range, limit) : undefined;
    return first ?? this.#gather(range, limit);
  }

  async #gather(range: ByteRange, limit: number): Promise<BytePair[]> {
    const page: BytePair[] = [];
    if (limit === 0) return page;
    const { merged, pages } = this.#beginScan(range, limit);
    do {
      for (const pair of merged.merge(await this.#options.guard(() => pages.next()), pages.isDone)) page.push(pair);
    } while (!merged.isAtLimit && !pages.isDone);
    return page;
  }

  /** Reads a later snapshot from now on. All that was read, and the ranges of the scans under way, have to be the same in both. */
  moveTo(reader: SnapshotReader): void {
    const { hasFoundOthers, marks } = this.#reader.memory;
    Object.assign(reader.memory, { hasFoundOthers, marks });
    this.#reader = reader;
  }

  /** The reader's own writes; a snapshot has none. */
  get ownWrites(): KeyTable | undefined {
    return this.#options.writes;
  }

  /** Keeps an entry of the snapshot that a scan has found and the transaction replaces, so that the commit need not read the entry again. */
  keepFound(pair: BytePair): void {
    this.#options.writes?.addFound(keyText(pair.key), pair, true);
  }

  /** Whether this reader has found entries that the table lacks. */
  get hasFoundOthers(): boolean {
    return this.#reader.memory.hasFoundOthers || this.#options.writes?.hasFoundOthers === true;
  }

  /** Reads keys as they are stored. The reader's own writes count as they are at the call. */
  readPairs(keys: readonly Uint8Array[]): Promise<(BytePair | undefined)[]> {
    return this.readFor(keys, (pairs) => pairs);
  }

  /** As `readPairs`, but resolves with what `resultOf` makes of the pairs, which saves the caller a promise. What that throws may be thrown at once. */
  readFor<Result>(keys: readonly Uint8Array[], resultOf: (pairs: (BytePair | undefined)[]) => Result): Promise<Result> {
    const { guard, handOver, time, writes } = this.#options;
    const names = keys.map(keyText);
    const finish = (pairs: (BytePair | undefined)[]): Result => {
      // Only an entry of the snapshot has a commit timestamp.
      for (let at = 0; writes !== undefined && at < pairs.length; at += 1)
        if (pairs[at]?.commitTs) writes.addFound(names[at] as string, pairs[at] as BytePair);
      return resultOf(pairs);
    };
    const known = keys.map((key, at) => this.#knownOf(key, names[at]));
    if (known.every(isAtHand)) return Promise.resolve(finish(known));
    const unread = known.every(isUnread) ? keys : keys.filter((_, at) => known[at] === 'unread');
    let place = -1;
    for (const pair of unread.length === 0 ? [] : this.#reader.pairsAtOnce(unread, time)) {
      place = known.indexOf('unread', place + 1);
      known[place] = pair;
    }
    if (known.every(isAtHand)) return handOver === undefined ? Promise.resolve(finish(known)) : handOver(finish(known));
    const isAllUnread = known.every(isUnread);
    return guard(() => (isAllUnread ? this.#fetch(keys) : this.#fetchRest(keys, known))).then(finish);
  }

  #knownOf(key: Uint8Array, name = keyText(key)): Known {
    const { reads, writes } = this.#options;
    const own = writes?.writeOf(name);
    if (own !== undefined) return own.value && { key, value: own.value };
    reads?.addKey(name);
    return this.#reader.memory.takeAhead(name) ?? 'unread';
  }

  #fetch(keys: readonly Uint8Array[]): Promise<(BytePair | undefined)[]> {
    // A given time holds for the whole list, and the default time for each part.
    let last: CallTime | undefined;
    return this.#reader.getPairs(keys, () => (last = last?.renewed() ?? this.#options.time()));
  }

  async #fetchRest(keys: readonly Uint8Array[], known: readonly Known[]): Promise<(BytePair | undefined)[]> {
    const fetched = await this.#fetch(keys.filter((_, at) => known[at] === 'unread'));
    let next = 0;
    const pairs = known.map((one) => (one === 'unread' ? fetched[next++] : one));
    return pairs.every(isAtHand) ? pairs : Promise.all(pairs);
  }

  #keyOf(data: DataInput): Uint8Array {
    const key = toKey('key', data);
    checkKeySize(key, this.#options.config);
    return key;
  }
}

/** The options of a scan as they are when it is called. Its generator reads them only when the first pair is asked for. */
export function ownScanOptions(options: ScanOptions | undefined, further?: unknown): ScanOptions {
  const flaw = rangeFlawOf(options, scanOptions) ?? optionsFlawOf(further, {});
  if (flaw !== undefined) throw new TransactionError('invalidArgument', `scan: ${flaw}`);
  const { end, limit, prefix, reverse, start } = options ?? {};
  return withOwnBytes({ end, limit, reverse, start, ...(prefix !== undefined && { prefix }) });
}

function rangeOf({ end, limit, prefix, reverse, start }: ScanOptions): ByteRange {
  if (limit !== undefined && (!Number.isSafeInteger(limit) || limit < 0)) {
    throw new TransactionError('invalidArgument', `limit: must be a whole number of at least 0, got ${String(limit)}`);
  }
  const isReverse = reverse === true;
  if (prefix !== undefined) {
    if (start !== undefined || end !== undefined) {
      throw new TransactionError('invalidArgument', 'prefix: cannot be combined with start or end');
    }
    const first = toKey('prefix', prefix);
    const after = prefixEnd(first);
    return { start: first, end: after.length === 0 ? undefined : after, isReverse };
  }
  return {
    start: start === undefined ? new Uint8Array(0) : toKey('start', start),
    end: end === undefined ? undefined : toKey('end', end),
    isReverse,
  };
}
