import { types } from 'node:util';
import { type CallPlans, observed, observeMethods, subjectOf } from '@flotilla/client';
import { weightOf, weightOfRange } from '@flotilla/client/routing';
import { kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import { inMilliseconds } from '@flotilla/runtime';
import type { BytePair, WrittenValue } from '@flotilla/txn-client';
import { admit, CallTime, checkedIterable, goesNearby, type Many, NearbyReader } from '@flotilla/txn-client';
import { entryValue } from '@flotilla/txn-format';
import {
  callOptions,
  checkedTtl,
  checkOptions,
  checkRange,
  invalid,
  type CollectionCallOptions as Options,
  type ReadOptions,
  readOptions,
} from './call-options.ts';
import type { Collection } from './collection-calls.ts';
import type { CollectionDependencies } from './collection-dependencies.ts';
import { scanOptions } from './collection-view.ts';
import type { BatchWrite, Condition } from './entries/batch-write.ts';
import { applyBatch, storedWrites } from './entries/collection-batch.ts';
import { registerCollection } from './entries/collection-home.ts';
import { boundOptions, type CollectionShape } from './entries/collection-shape.ts';
import type { Entry } from './entries/entry.ts';
import { readEntry, type WrittenEntry } from './entries/entry-calls.ts';
import { incrementing, updating, valueIfAbsent } from './entries/entry-change.ts';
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
import { readEntryNearby } from './entries/nearby-reads.ts';
import { type AddOptions, addOptions, failureOfAdd, newKey } from './entries/new-key.ts';
import { type Page, type PageOptions, Pager, pageOptions } from './entries/pager.ts';
import { failingWith } from './entries/prepared-items.ts';
import { beginOuterRead, refuseInClosures } from './entries/running-closures.ts';
import { freshReader, withinTime } from './entries/timed-call.ts';
import { formatVersion, looksLikeVersion } from './entries/version.ts';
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
import { lookUpLatest } from './indexes/unique-lookup.ts';
import { collectionCalls } from './observed-calls.ts';
import { entryPatch } from './patches/entry-patch.ts';
import { kindOfRead, RangeReads } from './range-reads.ts';
import { type RewriteOptions, type RewriteResult, rewriteEntries } from './rewrite.ts';
import { aggregateOptions } from './rows/aggregation.ts';
import { isListing, Listing, listingOptions } from './rows/listing.ts';
import { whereOption } from './rows/where.ts';
import { SingleWrites } from './single-writes.ts';
import type { ChangeWithPrevious, WatchOptions } from './watch/watch-calls.ts';
import { watchOf } from './watch/watch-wording.ts';
import { storedRangeOf } from './watch/watched-ranges.ts';

const { EntryOp } = kvrpcpb;
const known = {
  put: { ...callOptions, ...expiryOptions, ifVersion: true },
  add: { ...callOptions, ...addOptions },
  delete: { ...callOptions, ifVersion: true },
  update: { ...callOptions, ...expiryOptions },
  increment: { ...callOptions, ...incrementOptions },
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
  readonly #writes: SingleWrites<Value, Key>;
  readonly #ranges: RangeReads<Value, Key>;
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
    this.#writes = new SingleWrites(shape, deps, this.#uniqueness);
    this.#ranges = new RangeReads(shape, deps);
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
    const outerRead = beginOuterRead(this.#deps.home);
    const maxStaleMs = outerRead === undefined ? options?.maxStaleMs : undefined;
    const read = async (time: CallTime) => {
      const nearby = NearbyReader.for(this.#deps, maxStaleMs, { type: 'entries', keys: stored });
      const reader = nearby ?? (await freshReader(this.#deps, time));
      const pairs = await reader.getPairs(stored, () => time);
      if (outerRead !== undefined) for (const key of stored) outerRead.addKey(keyText(key));
      return pairs.map((pair) => pair && this.#shape.decode(pair.key, pair.value));
    };
    return admit(
      this.#deps,
      options,
      weightOf(stored.length),
      (time) => withinTime(this.#deps, time, read),
      kindOfRead(options),
    );
  }

  put(key: Key, value: Value, given?: Options & ExpiryOptions & Condition): Promise<string> {
    return this.#put(key, value, given, false);
  }

  /** This is not `async`, because a suspended function would be a fifth of the memory that a waiting put of a burst takes. */
  #put(
    key: Key,
    value: Value,
    given: (Options & ExpiryOptions & Condition) | undefined,
    isNew: boolean,
  ): Promise<string> {
    try {
      const options = checkOptions('put', given, known.put);
      const storedKey = this.#shape.storedKey(key);
      const send = (late: WrittenValue) => this.#writes.put(storedKey, isNew ? valueIfAbsent(late) : late, options);
      const stored = this.#shape.storedValue(value, expiryOfWrite('put', options));
      return (types.isPromise(stored) ? stored.then(send) : send(stored)).then(versionOf);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async add(value: Value, given?: Options & AddOptions): Promise<Key> {
    const options = checkOptions('add', given, known.add);
    const key = newKey(this.#shape, this.#deps.runtime);
    try {
      await this.#put(key, value, options, true);
    } catch (error) {
      throw failureOfAdd(error, key as string | Uint8Array);
    }
    return key;
  }

  async delete(key: Key, given?: Options & Condition): Promise<void> {
    const options = checkOptions('delete', given, known.delete);
    const storedKey = this.#shape.storedKey(key);
    await this.#writes.write({ op: EntryOp.DeleteEntry, key: storedKey }, options);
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
      if (bounds === undefined) return (await this.#writes.write(write, options)).answer.number;
      const { isOutOfBounds, number } = (await this.#writes.write(Object.assign(write, { bounds }), options)).answer;
      if (isOutOfBounds) throw new BoundsError(placeOf(this.#shape, storedKey), number, by, bounds);
      return number;
    }
    // The leader knows neither schemas nor codecs.
    const change = incrementing(this.#shape, storedKey, step, expiry);
    const { value = noBytes } = await this.#writes.change(storedKey, change, options);
    return this.#shape.numberIn(storedKey, value);
  }

  async patch(key: Key, given: unknown, givenOptions?: Options & ExpiryOptions): Promise<Value> {
    const options = checkOptions('patch', givenOptions, known.update);
    const storedKey = this.#shape.storedKey(key);
    const patch = entryPatch(this.#shape, storedKey, given, options);
    const { encoded } = patch;
    if (encoded === undefined) {
      const { value = noBytes } = await this.#writes.change(
        storedKey,
        (present) => patch.apply(present?.value, true),
        options,
      );
      return this.#shape.decode(storedKey, value);
    }
    const { answer } = await this.#writes.send({ op: EntryOp.PatchEntry, key: storedKey, value: encoded }, options);
    if (answer.refusedPatch !== undefined) throw patch.errorOf(answer.refusedPatch);
    return this.#shape.decode(storedKey, answer.patched ?? noBytes);
  }

  async touch(key: Key, ttlMs: number, given?: Options): Promise<boolean> {
    const options = checkOptions('touch', given, callOptions);
    const write = { op: EntryOp.TouchEntry, key: this.#shape.storedKey(key), value: entryValue('', checkedTtl(ttlMs)) };
    return (await this.#writes.write(write, options)).answer.commitTs > 0n;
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
      const update = updating(this.#shape, storedKey, change, expiryOfWrite('update', options), this.#deps.home);
      return this.#writes
        .change(storedKey, update, options)
        .then(({ value }) => (value && this.#shape.decode(storedKey, value)) as Result);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async batch(writes: Many<BatchWrite<Value, Key>>, given: Options = {}): Promise<string> {
    const options = checkOptions('batch', given, callOptions);
    const stored = await storedWrites(this.#shape, writes, this.#deps.config);
    const bytes = stored.reduce((sum, { value }) => sum + (value ? valueIfAbsent(value).length : 0), 0);
    const reads = stored.some(
      ({ ifVersion, value }) => ifVersion !== undefined || (value && !types.isUint8Array(value)),
    );
    const { committed } = await (reads ? this.#deps.transact : this.#deps.transactWithoutSnapshot)(
      async (tx) => {
        if (bytes > 0 && this.#uniqueness?.isEnforced === false)
          await this.#writes.checkUniqueness(new CallTime(this.#deps, options));
        await applyBatch(tx.entries(), this.#shape, stored);
        return tx;
      },
      options,
      weightOf(stored.length, bytes),
    );
    return formatVersion(committed?.commit ?? 0n, committed?.start ?? 0n);
  }

  scan(range?: ReadOptions & EntryRange<Bound<Key>>, options?: ReadOptions): AsyncGenerator<Entry<Value, Key>> {
    return this.#ranges.walk('scan', range, options, (pair) => this.#shape.entryOf(pair));
  }

  keys(range?: ReadOptions & EntryRange<Bound<Key>>, options?: ReadOptions): AsyncGenerator<Key> {
    return this.#ranges.walk('keys', range, options, ({ key }) => this.#shape.keyOf(key));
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
    if (isListing(range)) return this.#ranges.list(range, options, new Listing(shape, range, pager));
    const pairs = this.#ranges.walk('page', range, options, (pair) => pair, pager);
    return pager.read(pairs, (pair) => shape.entryOf(pair));
  }

  async count(givenRange: ReadOptions & KeyRange<Bound<Key>> = {}, given?: ReadOptions): Promise<number> {
    const range = checkRange('count', givenRange, known.count);
    const options = checkOptions('count', given, readOptions);
    return (await this.#ranges.aggregate(range, options)).totals.count;
  }

  async aggregate<Result>(givenRange: ReadOptions & KeyRange<Bound<Key>> = {}, given?: ReadOptions): Promise<Result> {
    const range = checkRange('aggregate', givenRange, known.aggregate);
    const options = checkOptions('aggregate', given, readOptions);
    return (await this.#ranges.aggregate(range, options)).result();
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
      (time) => this.#writes.checkUniqueness(time),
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
    const { home, indexes } = this.#deps;
    return new CollectionIndexView(this.#shape, name, this.#deps, {
      options: readOptions,
      reader: (options, first) => this.#ranges.snapshot(options, beginOuterRead(home), first),
      knownIndexes: indexes.knownIndexes,
      latest: (known, key, fields, options) =>
        !goesNearby(this.#deps, options?.maxStaleMs) && beginOuterRead(home) === undefined
          ? withinTime(this.#deps, options, (time) => lookUpLatest(this.#deps, this.#shape, known, key, fields, time))
          : undefined,
      admit: (limits, weight, work) => admit(this.#deps, limits, weight, () => work(), kindOfRead(limits)),
    });
  }

  #read(call: string, key: Key, given: ReadOptions | undefined): Promise<BytePair | undefined> {
    const options = checkOptions(call, given, readOptions);
    const stored = this.#shape.storedKey(key);
    const outerRead = beginOuterRead(this.#deps.home);
    const maxStaleMs = outerRead === undefined ? options?.maxStaleMs : undefined;
    const read = (time: CallTime) =>
      maxStaleMs === undefined
        ? readEntry(this.#deps, stored, time)
        : readEntryNearby(this.#deps, stored, maxStaleMs, time);
    const reading = admit(this.#deps, options, 1, (time) => withinTime(this.#deps, time, read), kindOfRead(options));
    if (outerRead === undefined) return reading;
    return reading.then((pair) => {
      outerRead.addKey(keyText(stored));
      return pair;
    });
  }
}

function versionOf({ answer, startTs }: WrittenEntry): string {
  return formatVersion(answer.commitTs, startTs);
}

const noBytes = new Uint8Array(0);
