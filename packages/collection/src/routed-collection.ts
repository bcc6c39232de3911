import { types } from 'node:util';
import { type CallPlans, currentCall, during, observed, observeMethods, subjectOf } from '@flotilla/client';
import { type CallKind, weightOf, weightOfRange } from '@flotilla/client/routing';
import { kvrpcpb } from '@flotilla/protocol';
import { inMilliseconds } from '@flotilla/runtime';
import type { BytePair, FirstScan, PairReader } from '@flotilla/txn-client';
import {
  admit,
  CallTime,
  checkedIterable,
  goesNearby,
  type Many,
  NearbyReader,
  TransactionError,
} from '@flotilla/txn-client';
import { clusterKeyOf, describedKey, entryValue, expiryOf, hasTimeToLive } from '@flotilla/txn-format';
import {
  callOptions,
  checkedTtl,
  checkOptions,
  checkRange,
  invalid,
  type CollectionCallOptions as Options,
  type ReadOptions,
  readOptions,
  throwIfCancelled,
} from './call-options.ts';
import type { Collection } from './collection-calls.ts';
import type { CollectionDependencies } from './collection-dependencies.ts';
import { itemsOf, scanOptions } from './collection-view.ts';
import { admittedItems } from './entries/admitted-items.ts';
import type { BatchWrite, Condition } from './entries/batch-write.ts';
import { applyBatch, checkCondition, storedWrites } from './entries/collection-batch.ts';
import { registerCollection } from './entries/collection-home.ts';
import { boundOptions, type CollectionShape, checkedLimit } from './entries/collection-shape.ts';
import { ConditionError } from './entries/condition-error.ts';
import type { Entry } from './entries/entry.ts';
import { type EntryWrite, readEntry, type WrittenEntry } from './entries/entry-calls.ts';
import { type EntryChange, incrementing, keepingExpiry, updating } from './entries/entry-change.ts';
import { scanEntries, visitEntries } from './entries/entry-ranges.ts';
import {
  BoundsError,
  type Increment,
  type IncrementOptions,
  incrementOptions,
  placeOf,
  type Step,
  stepIn,
} from './entries/increment-bounds.ts';
import type { Bound, EntryRange, KeyRange } from './entries/key-range.ts';
import { nearbyReaderOf, readEntryNearby } from './entries/nearby-reads.ts';
import { type AddOptions, addOptions, failureOfAdd, newKey } from './entries/new-key.ts';
import { type Page, type PageOptions, Pager, pageOptions } from './entries/pager.ts';
import { failingWith, preparedNow } from './entries/prepared-items.ts';
import { freshReader, withinTime } from './entries/timed-call.ts';
import type { UpdatePlace } from './entries/update-lines.ts';
import { formatVersion, looksLikeVersion, parseVersion } from './entries/version.ts';
import type { ExpiryOptions } from './entries/write-expiry.ts';
import { expiryOfWrite, expiryOptions, withExpiry } from './entries/write-expiry.ts';
import { checkClearRange } from './indexes/clear-range.ts';
import { Clearing, clearSelectorOf } from './indexes/clearing.ts';
import type { EnsureIndexesOptions, IndexDeclarations } from './indexes/declared-indexes.ts';
import { DeclaredUniqueness } from './indexes/declared-uniqueness.ts';
import type { Index, IndexCheck, IndexInfo, IndexOptions, IndexWorkOptions } from './indexes/index-calls.ts';
import { checkIndex } from './indexes/index-check.ts';
import { CollectionIndexView } from './indexes/index-clear.ts';
import { checkedDeclarations, createIndex, dropIndex, ensureIndexes, listIndexes } from './indexes/index-management.ts';
import { changeInTransaction, writeAnyEntry } from './indexes/indexed-writes.ts';
import { lookUpLatest } from './indexes/unique-lookup.ts';
import { collectionCalls } from './observed-calls.ts';
import { entryPatch } from './patches/entry-patch.ts';
import { type RewriteOptions, type RewriteResult, rewriteEntries } from './rewrite.ts';
import { Aggregation, aggregateOptions } from './rows/aggregation.ts';
import { isListing, keySource, Listing, listingOptions } from './rows/listing.ts';
import { selectorOf, whereOption } from './rows/where.ts';
import { refuseInClosures } from './running-closures.ts';
import type { ChangeWithPrevious, WatchOptions } from './watch/watch-calls.ts';
import { watchOf } from './watch/watch-wording.ts';
import { storedRangeOf } from './watch/watched-ranges.ts';

/** A write with the value that it has stored; `undefined` for a deletion. */
type ChangedEntry = WrittenEntry & { readonly value: Uint8Array | undefined };

const { EntryOp } = kvrpcpb;
const reading: CallKind = { line: 'reads' };
const readingNearby: CallKind = { line: 'nearby' };
const kindOfRead = (options: ReadOptions | undefined) => (options?.maxStaleMs === undefined ? reading : readingNearby);
const known = {
  put: { ...callOptions, ...expiryOptions, ifVersion: true },
  add: { ...callOptions, ...addOptions },
  delete: { ...callOptions, ifVersion: true },
  update: { ...callOptions, ...expiryOptions },
  increment: { ...callOptions, ...incrementOptions },
  scan: { ...readOptions, ...scanOptions },
  page: { ...readOptions, ...scanOptions, ...pageOptions, ...listingOptions },
  count: { ...readOptions, ...boundOptions, ...whereOption },
  aggregate: { ...readOptions, ...boundOptions, ...aggregateOptions },
  watch: { ...callOptions, after: true, initial: true, previous: true },
  watched: { ...callOptions, ...boundOptions, key: true, initial: true, previous: true },
};

/** A collection whose calls go to the regions of their keys. */
export class RoutedCollection<Value, Key> implements Collection<Value, Key> {
  readonly name: string;
  readonly #declared: IndexDeclarations | undefined;
  readonly #uniqueness: DeclaredUniqueness | undefined;
  readonly #shape: CollectionShape<Value, Key>;
  readonly #deps: CollectionDependencies;
  readonly #lacksWriteId = (): boolean => !this.#deps.leaderTimestamps.hasWriteId;
  #lastIndex: { readonly name: string; readonly view: Index<Value, Key> } | undefined;

  static {
    refuseInClosures(RoutedCollection.prototype, (collection) => collection.#deps.home, {
      put: 'tx.in(collection).put(…)',
      add: 'tx.in(collection).add(…)',
      delete: 'tx.in(collection).delete(…)',
      update: 'tx.in(collection).update(…)',
      increment: 'tx.in(collection).increment(…)',
      patch: 'tx.in(collection).patch(…)',
      touch: 'tx.in(collection).update(key, (value) => value, { ttlMs })',
      batch: 'tx.in(collection).put(…) or delete(…) for each entry',
      clear: 'tx.in(collection).delete(…) for each key',
      rewrite: undefined,
      createIndex: undefined,
      ensureIndexes: undefined,
      dropIndex: undefined,
    });
    observeMethods(
      RoutedCollection.prototype,
      collectionCalls satisfies CallPlans<RoutedCollection<unknown, string>, 'by'>,
    );
  }

  constructor(shape: CollectionShape<Value, Key>, deps: CollectionDependencies, indexes?: unknown) {
    this.name = shape.name;
    this.#shape = shape;
    this.#deps = deps;
    this.#declared = indexes === undefined ? undefined : checkedDeclarations(shape, indexes);
    this.#uniqueness = this.#declared && new DeclaredUniqueness(shape.name, this.#declared, deps.indexes);
    registerCollection(this, shape, deps.home, this.#uniqueness);
  }

  get declaredIndexes(): IndexDeclarations | undefined {
    return this.#declared;
  }

  async get(key: Key, options?: ReadOptions): Promise<Value | undefined> {
    const pair = await this.#read('get', key, options);
    return pair && this.#shape.decode(pair.key, pair.value);
  }

  async has(key: Key, options?: ReadOptions): Promise<boolean> {
    return (await this.#read('has', key, options)) !== undefined;
  }

  async getEntry(key: Key, options?: ReadOptions): Promise<Entry<Value, Key> | undefined> {
    const pair = await this.#read('getEntry', key, options);
    return pair && this.#shape.entryOf(pair);
  }

  async getMany(keys: Many<Key>, given?: ReadOptions): Promise<(Value | undefined)[]> {
    const options = checkOptions('getMany', given, readOptions);
    const stored = Array.from(checkedIterable('keys', keys), (key, at) => this.#shape.storedKey(key, `keys[${at}]`));
    const read = async (time: CallTime) => {
      const nearby = NearbyReader.for(this.#deps, options?.maxStaleMs, { type: 'entries', keys: stored });
      const reader = nearby ?? (await freshReader(this.#deps, time));
      return (await reader.getPairs(stored, () => time)).map(
        (pair) => pair && this.#shape.decode(pair.key, pair.value),
      );
    };
    return admit(
      this.#deps,
      options,
      weightOf(stored.length),
      (time) => withinTime(this.#deps, time, read),
      kindOfRead(options),
    );
  }

  /** This is not `async`, because a suspended function would be a fifth of the memory that a waiting put of a burst takes. */
  put(key: Key, value: Value, given?: Options & ExpiryOptions & Condition): Promise<string> {
    try {
      const options = checkOptions('put', given, known.put);
      const storedKey = this.#shape.storedKey(key);
      const expiry = expiryOfWrite('put', options);
      const send = (bytes: Uint8Array): Promise<WrittenEntry> => {
        const write = { op: EntryOp.PutEntry, key: storedKey, value: bytes };
        return expiry.keeps ? this.#putKeepingExpiry(write, options) : this.#write(write, options);
      };
      const stored = this.#shape.storedValue(storedKey, value, expiry);
      return (types.isPromise(stored) ? stored.then(send) : send(stored)).then(versionOf);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async add(value: Value, given?: Options & AddOptions): Promise<Key> {
    const options = checkOptions('add', given, known.add);
    const key = newKey(this.#shape, this.#deps.runtime);
    try {
      await this.put(key, value, options);
    } catch (error) {
      throw failureOfAdd(error, key as string | Uint8Array);
    }
    return key;
  }

  async delete(key: Key, given?: Options & Condition): Promise<void> {
    const options = checkOptions('delete', given, known.delete);
    await this.#write({ op: EntryOp.DeleteEntry, key: this.#shape.storedKey(key) }, options);
  }

  /** The sum has the type of the amount, and so is the caller's to name. */
  increment<Sum>(key: Key, ...args: Step<Options & IncrementOptions<number | bigint>, number | bigint>): Promise<Sum>;
  async increment(
    key: Key,
    ...args: Step<Options & IncrementOptions<number | bigint>, number | bigint>
  ): Promise<unknown> {
    const options = checkOptions('increment', args[1], known.increment);
    const step = stepIn(this.#shape, args);
    const storedKey = this.#shape.storedKey(key);
    const expiry = expiryOfWrite('increment', options);
    if (this.#shape.hasPlainNumbers && expiry.keeps) {
      const { bounds, by } = step as Increment<number>;
      const write = { op: EntryOp.IncrementEntry, key: storedKey, value: withExpiry('', expiry), increment: by };
      if (bounds === undefined) return (await this.#write(write, options)).answer.number;
      const { isOutOfBounds, number } = (await this.#write(Object.assign(write, { bounds }), options)).answer;
      if (isOutOfBounds) throw new BoundsError(placeOf(this.#shape, storedKey), number, by, bounds);
      return number;
    }
    // The leader knows neither schemas nor codecs.
    const change = incrementing(this.#shape, storedKey, step, expiry);
    const { value = noBytes } = await this.#change(storedKey, change, options);
    return this.#shape.numberIn(storedKey, value);
  }

  async patch(key: Key, given: unknown, givenOptions?: Options & ExpiryOptions): Promise<Value> {
    const options = checkOptions('patch', givenOptions, known.update);
    const storedKey = this.#shape.storedKey(key);
    const patch = entryPatch(this.#shape, storedKey, given, options);
    const { encoded } = patch;
    if (encoded === undefined) {
      const { value = noBytes } = await this.#change(
        storedKey,
        (present) => patch.apply(present?.value, true),
        options,
      );
      return this.#shape.decode(storedKey, value);
    }
    const { answer } = await this.#send({ op: EntryOp.PatchEntry, key: storedKey, value: encoded }, options);
    if (answer.refusedPatch !== undefined) throw patch.errorOf(answer.refusedPatch);
    return this.#shape.decode(storedKey, answer.patched ?? noBytes);
  }

  async touch(key: Key, ttlMs: number, given?: Options): Promise<boolean> {
    const options = checkOptions('touch', given, callOptions);
    const write = { op: EntryOp.TouchEntry, key: this.#shape.storedKey(key), value: entryValue('', checkedTtl(ttlMs)) };
    return (await this.#write(write, options)).answer.commitTs > 0n;
  }

  /** This is not `async`, for the same reason as `put`. */
  update<Result>(
    key: Key,
    change: (value: Value | undefined) => unknown,
    given?: Options & ExpiryOptions,
  ): Promise<Result> {
    try {
      const options = checkOptions('update', given, known.update);
      const storedKey = this.#shape.storedKey(key);
      const update = updating(this.#shape, storedKey, change, expiryOfWrite('update', options));
      return this.#change(storedKey, update, options).then(
        ({ value }) => (value && this.#shape.decode(storedKey, value)) as Result,
      );
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async batch(writes: Many<BatchWrite<Value, Key>>, given: Options = {}): Promise<string> {
    const options = checkOptions('batch', given, callOptions);
    const stored = await storedWrites(this.#shape, writes, this.#deps.config);
    const bytes = stored.reduce((sum, { value }) => sum + (value?.length ?? 0), 0);
    const reads = stored.some(({ ifVersion, keepsExpiry }) => ifVersion !== undefined || keepsExpiry);
    const { committed } = await (reads ? this.#deps.transact : this.#deps.transactWithoutSnapshot)(
      async (tx) => {
        if (bytes > 0 && this.#uniqueness?.isEnforced === false)
          await this.#checkUniqueness(new CallTime(this.#deps, options));
        await applyBatch(tx.entries(), this.#shape, stored);
        return tx;
      },
      options,
      weightOf(stored.length, bytes),
    );
    return formatVersion(committed?.commit ?? 0n, committed?.start ?? 0n);
  }

  scan(range?: ReadOptions & EntryRange<Bound<Key>>, options?: ReadOptions): AsyncGenerator<Entry<Value, Key>> {
    return this.#walk('scan', range, options, (pair) => this.#shape.entryOf(pair));
  }

  keys(range?: ReadOptions & EntryRange<Bound<Key>>, options?: ReadOptions): AsyncGenerator<Key> {
    return this.#walk('keys', range, options, ({ key }) => this.#shape.keyOf(key));
  }

  /** The type of the result follows from `total`, and so is the caller's to name. */
  page<Listed>(
    range?: ReadOptions & KeyRange<Bound<Key>> & PageOptions<Value, Key>,
    options?: ReadOptions,
  ): Promise<Listed>;
  async page(
    givenRange: ReadOptions & KeyRange<Bound<Key>> & PageOptions<Value, Key> = {},
    options?: ReadOptions,
  ): Promise<Page<Value, Key>> {
    const range = checkRange('page', givenRange, known.page);
    const shape = this.#shape;
    const pager = new Pager(range);
    if (isListing(range)) return this.#list(range, options, new Listing(shape, range, pager));
    const pairs = this.#walk('page', range, options, (pair) => pair, pager);
    return pager.read(pairs, (pair) => shape.entryOf(pair));
  }

  async count(givenRange: ReadOptions & KeyRange<Bound<Key>> = {}, given?: ReadOptions): Promise<number> {
    const range = checkRange('count', givenRange, known.count);
    const options = checkOptions('count', given, readOptions);
    return (await this.#aggregate(range, options)).totals.count;
  }

  async aggregate<Result>(givenRange: ReadOptions & KeyRange<Bound<Key>> = {}, given?: ReadOptions): Promise<Result> {
    const range = checkRange('aggregate', givenRange, known.aggregate);
    const options = checkOptions('aggregate', given, readOptions);
    return (await this.#aggregate(range, options)).result();
  }

  async clear(...args: [range?: Options & KeyRange<Bound<Key>>, options?: Options | undefined]): Promise<number> {
    const [range = {} as Options & KeyRange<Bound<Key>>, options] = args;
    if (args.length > 0) checkClearRange(args[0], 'part');
    checkOptions('clear', options, callOptions);
    const limits = inMilliseconds({ signal: range.signal, timeoutMs: range.timeoutMs, ...options }, invalid);
    const stored = this.#shape.storedRange(range, false, true);
    const where = clearSelectorOf(this.#shape, range);
    return admit(this.#deps, limits, weightOfRange(undefined), async () => {
      const clearing = await Clearing.begin(this.#deps, where, limits);
      await clearing.clearRange(stored);
      return clearing.count;
    });
  }

  rewrite<Old>(
    name: string,
    change: (value: Old, key: Key) => unknown,
    options?: RewriteOptions,
  ): Promise<RewriteResult> {
    return rewriteEntries(
      this.#deps,
      this.#shape,
      name,
      change as (value: unknown, key: Key) => unknown,
      options,
      (time) => this.#checkUniqueness(time),
    );
  }

  watch(
    givenRange: (KeyRange<Bound<Key>> | { readonly key: Key }) & WatchOptions = {},
    given?: WatchOptions,
  ): AsyncIterableIterator<ChangeWithPrevious<Value, Key>> {
    try {
      const range = checkRange('watch', givenRange, known.watched);
      const options = checkOptions('watch', given, known.watch);
      const bounds = range as KeyRange<Bound<Key>> & { readonly key?: Key };
      const { after } = bounds;
      if (typeof after === 'string' && looksLikeVersion(after)) {
        throw invalid(
          'after: in the first argument this is a key; to resume behind a version, call watch(range, { after })',
        );
      }
      const stored = storedRangeOf(this.#shape, bounds);
      const { initial, previous, signal, timeoutMs } = range;
      return watchOf(this.#deps, this.#shape, stored, { initial, previous, signal, timeoutMs, ...options });
    } catch (error) {
      return failingWith(error);
    }
  }

  createIndex(name: string, options: IndexOptions<Value>): Promise<IndexInfo> {
    return createIndex(this.#deps, this.#shape, name, options as IndexOptions);
  }

  ensureIndexes(options?: EnsureIndexesOptions): Promise<IndexInfo[]> {
    return ensureIndexes(this.#deps, this.#shape, this.#declared, options);
  }

  dropIndex(name: string, options?: Options): Promise<boolean> {
    return dropIndex(this.#deps, this.#shape, name, options);
  }

  indexes(options?: Options): Promise<IndexInfo[]> {
    return listIndexes(this.#deps, this.#shape, options);
  }

  checkIndex(name: string, options?: IndexWorkOptions): Promise<IndexCheck<Key>> {
    return checkIndex(this.#deps, this.#shape, name, options);
  }

  by(name: string): Index<Value, Key> {
    // Programs call `by` for each lookup, and mostly with the name of the call before.
    if (this.#lastIndex === undefined || this.#lastIndex.name !== name)
      this.#lastIndex = { name, view: observed(this.#indexView(name), subjectOf(this)?.index(name)) };
    return this.#lastIndex.view;
  }

  #indexView(name: string): Index<Value, Key> {
    const { indexes } = this.#deps;
    return new CollectionIndexView(this.#shape, name, this.#deps, {
      options: readOptions,
      reader: (options, first) => this.#snapshot(options, first),
      knownIndexes: indexes.knownIndexes,
      latest: (known, key, fields, options) =>
        !goesNearby(this.#deps, options?.maxStaleMs)
          ? withinTime(this.#deps, options, (time) => lookUpLatest(this.#deps, this.#shape, known, key, fields, time))
          : undefined,
      admit: (limits, weight, work) => admit(this.#deps, limits, weight, () => work(), kindOfRead(limits)),
    });
  }

  #snapshot(options: ReadOptions, first?: FirstScan): Promise<PairReader> {
    return (
      nearbyReaderOf(this.#deps, this.#shape.prefix, options)?.forLookup(options, first) ??
      this.#deps.snapshotReader(options, first)
    );
  }

  #list(
    range: ReadOptions & EntryRange<Bound<Key>>,
    given: ReadOptions | undefined,
    listing: Listing<Value, Key>,
  ): Promise<Page<Value, Key>> {
    const options = checkOptions('page', given, readOptions);
    const limits = { maxStaleMs: range.maxStaleMs, signal: range.signal, timeoutMs: range.timeoutMs, ...options };
    const shape = this.#shape;
    const stored = shape.storedRange(range, range.reverse);
    const selector = selectorOf(shape, range);
    const snapshot = () => this.#snapshot(limits);
    async function* pairs() {
      yield* listing.pairs(keySource(await snapshot(), shape.prefix, stored, selector));
    }
    const admitted = admittedItems(pairs(), (first) =>
      admit(this.#deps, limits, weightOfRange(undefined), () => first(), kindOfRead(limits)),
    );
    return listing.read(admitted, (pair) => shape.entryOf(pair));
  }

  #aggregate(range: ReadOptions & KeyRange<Bound<Key>>, options: ReadOptions | undefined): Promise<Aggregation> {
    const limits = { maxStaleMs: range.maxStaleMs, signal: range.signal, timeoutMs: range.timeoutMs, ...options };
    const stored = this.#shape.storedRange(range);
    const aggregation = new Aggregation(this.#shape, range);
    const deps = this.#deps;
    const read = async () => {
      const { totals } = aggregation;
      // Nearby replicas have no pushdown scans, but can count.
      if (totals.isCount && totals.where === undefined && goesNearby(deps, limits.maxStaleMs))
        totals.addCount(
          await visitEntries(deps, stored, false, limits, nearbyReaderOf(deps, this.#shape.prefix, limits)),
        );
      else await aggregation.addRange(await this.#snapshot(limits), stored);
      return aggregation;
    };
    return admit(deps, limits, weightOfRange(undefined), read, kindOfRead(limits));
  }

  #read(call: string, key: Key, given: ReadOptions | undefined): Promise<BytePair | undefined> {
    const options = checkOptions(call, given, readOptions);
    const stored = this.#shape.storedKey(key);
    const maxStaleMs = options?.maxStaleMs;
    const read = (time: CallTime) =>
      maxStaleMs === undefined
        ? readEntry(this.#deps, stored, time)
        : readEntryNearby(this.#deps, stored, maxStaleMs, time);
    return admit(this.#deps, options, 1, (time) => withinTime(this.#deps, time, read), kindOfRead(options));
  }

  #write(write: EntryWrite, options: (Options & Condition) | undefined): Promise<WrittenEntry> {
    const ifVersion = options?.ifVersion;
    if (ifVersion === undefined) return this.#send(write, options);
    const { commit, start } = ifVersion === null ? absent : parseVersion('ifVersion', ifVersion);
    // Spelled out, because a spread with further fields takes several microseconds.
    const { key, op = EntryOp.PutEntry, value = noBytes } = write;
    const whole = { op, value, key, hasCondition: true, ifCommitTs: commit, ifStartTs: start };
    return this.#send(whole, options).then((written) => {
      const { isConditionFailed, present } = written.answer;
      if (!isConditionFailed) return written;
      throw new ConditionError(this.#shape.describe(write.key), ifVersion, present && this.#shape.entryOf(present));
    });
  }

  #send(write: EntryWrite, options: Options | undefined): Promise<WrittenEntry> {
    const deps = this.#deps;
    const storesValue = write.op !== EntryOp.DeleteEntry && write.op !== EntryOp.TouchEntry;
    return admit(
      deps,
      options,
      weightOf(1, write.value?.length),
      (time) =>
        withinTime(deps, time, () =>
          storesValue && this.#uniqueness?.isEnforced === false
            ? this.#uniqueness.check(time).then(() => writeAnyEntry(deps, write, time))
            : writeAnyEntry(deps, write, time),
        ),
      { line: 'writes', key: () => clusterKeyOf(write.key), needsScheduler: this.#lacksWriteId },
    );
  }

  async #checkUniqueness(time: CallTime): Promise<void> {
    await withinTime(this.#deps, time, async () => this.#uniqueness?.check(time));
  }

  #putKeepingExpiry(
    { key, value }: { readonly key: Uint8Array; readonly value: Uint8Array },
    options: (Options & Condition) | undefined,
  ): Promise<WrittenEntry> {
    const ifVersion = options?.ifVersion;
    if (ifVersion !== undefined && ifVersion !== null) parseVersion('ifVersion', ifVersion);
    const change: EntryChange = (present) => {
      if (ifVersion !== undefined) checkCondition(this.#shape, key, ifVersion, present);
      return keepingExpiry(value, present);
    };
    return this.#change(key, change, options);
  }

  #change(key: Uint8Array, change: EntryChange, options: Options | undefined): Promise<ChangedEntry> {
    return admit(this.#deps, options, 1, (time) => this.#changeInTurn(key, change, options, time.options.sinceMs));
  }

  /** Runs a change after this client's earlier changes of the key. */
  async #changeInTurn(
    key: Uint8Array,
    change: EntryChange,
    options: Options | undefined,
    sinceMs: number | undefined,
  ): Promise<ChangedEntry> {
    const permit = this.#deps.retryQueue.permit();
    const place = this.#deps.updateLines.join(key);
    // The default time counts from the end of the wait, so that any number of this client's updates get through.
    const { signal, timeoutMs } = options ?? {};
    const limits = { signal, timeoutMs: timeoutMs ?? Number.POSITIVE_INFINITY };
    const time = new CallTime(this.#deps, limits, undefined, sinceMs);
    try {
      await time
        .waitFor("this client's earlier updates of the key", () => during('lock', permit.acquire([key])))
        .catch((error: TransactionError) => {
          throw error.code === 'cancelled' ? error : new TransactionError('lockTimeout', error.message);
        });
      const rest = timeoutMs === undefined ? new CallTime(this.#deps, options) : time;
      if (this.#uniqueness?.isEnforced === false) await this.#checkUniqueness(rest);
      return await this.#swap(key, change, place, rest);
    } finally {
      place.leave();
      permit.release();
    }
  }

  /** Reads, changes and writes a key on the condition that it is unchanged. After a few failures a transaction takes over, which waits its turn. */
  async #swap(key: Uint8Array, change: EntryChange, place: UpdatePlace, time: CallTime): Promise<ChangedEntry> {
    const deps = this.#deps;
    const read = () => withinTime(deps, time, () => readEntry(deps, key, time));
    const overtaken = () => new TransactionError('conflict', `update: others kept changing ${describedKey(key)}`);
    const inherited = place.inherit();
    let pair = inherited === undefined ? await read() : inherited.pair;
    for (let tries = 0; tries < maxSwaps; tries += 1) {
      currentCall()?.noteRun();
      const value = await change(pair);
      // A write that the deadline cuts off would have an unknown outcome.
      if (time.isTooLateToAsk) throw time.explain(time.late('no time was left when the function of update returned'));
      const write = {
        op: value === undefined ? EntryOp.DeleteEntry : EntryOp.PutEntry,
        value: value ?? noBytes,
        key,
        hasCondition: true,
        ifCommitTs: pair?.commitTs ?? 0n,
        ifStartTs: pair?.startTs ?? 0n,
      };
      const passOn = place.beginWrite();
      const { answer, startTs } = await withinTime(deps, time, () => writeAnyEntry(deps, write, time, { pair }));
      if (!answer.isConditionFailed) {
        // Only the leader knows when a new expiry comes, and whether it has come already.
        const isKnown = !value || (!hasTimeToLive(value) && expiryOf(value) === (pair && expiryOf(pair.value)));
        if (isKnown) passOn({ pair: value && { key, value, commitTs: answer.commitTs, startTs } });
        return { answer, startTs, value };
      }
      time.heldUpBy(overtaken);
      pair = answer.present;
    }
    return changeInTransaction(deps, key, change, time).catch((error: unknown) => {
      throw error instanceof TransactionError && error.code === 'unavailable' ? time.explain(error) : error;
    });
  }

  #walk<Item>(
    call: 'scan' | 'keys' | 'page',
    givenRange: ReadOptions & EntryRange<Bound<Key>> = {},
    given: ReadOptions | undefined,
    itemOf: (pair: BytePair) => Item,
    pager?: Pager<Value, Key>,
  ): AsyncGenerator<Item> {
    const deps = this.#deps;
    return preparedNow(() => {
      const range = pager === undefined ? checkRange(call, givenRange, known.scan) : givenRange;
      const options = checkOptions(call, given, readOptions);
      const limits = {
        maxStaleMs: range.maxStaleMs,
        signal: range.signal,
        timeoutMs: range.timeoutMs,
        ...options,
        limit: checkedLimit(range),
      };
      const stored = { ...this.#shape.storedRange(range, range.reverse), keysOnly: call === 'keys' };
      const rest = pager?.rest(this.#shape.prefix, stored) ?? stored;
      const limit = pager?.scanLimit ?? limits.limit;
      const selector = selectorOf(this.#shape, range);
      const { maxStaleMs, signal, timeoutMs } = limits;
      const unlessCancelled = (pair: BytePair): Item => {
        throwIfCancelled(signal);
        return itemOf(pair);
      };
      const items =
        selector === undefined
          ? scanEntries(deps, nearbyReaderOf(deps, this.#shape.prefix, limits), rest, { ...limits, limit }, itemOf)
          : itemsOf(() => this.#snapshot({ maxStaleMs, signal, timeoutMs }), rest, selector, limit, unlessCancelled);
      return admittedItems(items, (first) =>
        admit(deps, limits, weightOfRange(range.limit), () => first(), kindOfRead(limits)),
      );
    });
  }
}

function versionOf({ answer, startTs }: WrittenEntry): string {
  return formatVersion(answer.commitTs, startTs);
}

/** A failed condition brings the newest entry, so that another try costs less than a transaction. */
const maxSwaps = 4;
const noBytes = new Uint8Array(0);
const absent = { commit: 0n, start: 0n };
