import { types } from 'node:util';
import { type CallPlans, observeAs, observed, observeMethods, subjectOf } from '@flotilla/client';
import { type Runtime, rejecting } from '@flotilla/runtime';
import type { BytePair, ByteRange, EntryAccess, LockOptions, PairReader, ProgramReader } from '@flotilla/txn-client';
import { checkedIterable, type Many } from '@flotilla/txn-client';
import { checkOptions, checkRange, invalid, refuseOptions } from './call-options.ts';
import { boundOptions, type CollectionShape, checkedLimit } from './entries/collection-shape.ts';
import type { Entry } from './entries/entry.ts';
import {
  type deleteEntry,
  type EntryChange,
  incrementing,
  throwAsRefusal,
  type Updated,
  updating,
  valueIfAbsent,
} from './entries/entry-change.ts';
import { type IncrementOptions, incrementOptions, type Step, stepIn } from './entries/increment-bounds.ts';
import type { Bound, EntryRange, KeyRange } from './entries/key-range.ts';
import { type AddOptions, addOptions, newKey } from './entries/new-key.ts';
import { type Page, type PageOptions, Pager, pageOptions } from './entries/pager.ts';
import type { IfHolds, UnlessTuple } from './entries/possible-calls.ts';
import { preparedNow } from './entries/prepared-items.ts';
import { type ExpiryOptions, expiryOfWrite, expiryOptions } from './entries/write-expiry.ts';
import type { IndexLookups, NoClear } from './indexes/index-calls.ts';
import { IndexView } from './indexes/index-view.ts';
import { changeCall, transactionCalls, viewCalls } from './observed-calls.ts';
import { entryPatch } from './patches/entry-patch.ts';
import type { Patch } from './patches/patch-calls.ts';
import type { PendingUpdates } from './pending-updates.ts';
import { Aggregation, aggregateOptions } from './rows/aggregation.ts';
import { isListing, keySource, Listing, listingOptions } from './rows/listing.ts';
import type { FilterOrCount, ListedPage, ListingOptions } from './rows/listing-calls.ts';
import { selectedRuns } from './rows/selected-reads.ts';
import { type Selector, selectorOf, whereOption } from './rows/where.ts';
import type { Aggregated, FieldPaths, Groupings, SumPaths, TotalsOptions, WhereOption } from './rows/where-calls.ts';
import { andThen } from './values/value-schema.ts';

/** The names of the options of a scan. */
export const scanOptions: object = { ...boundOptions, ...whereOption, limit: true, reverse: true };

/** A collection in one snapshot. */
export class CollectionView<Value, Key = string> {
  readonly #shape: CollectionShape<Value, Key>;
  readonly #reader: (of?: readonly Uint8Array[] | ByteRange) => ProgramReader | Promise<ProgramReader>;

  static {
    observeMethods(CollectionView.prototype, viewCalls satisfies CallPlans<CollectionView<unknown>, 'by'>);
  }

  /** For `snapshot.in` and `tx.in`. `reader` is told the keys or the range of a read, but nothing by a lookup. */
  constructor(
    shape: CollectionShape<Value, Key>,
    reader: (of?: readonly Uint8Array[] | ByteRange) => ProgramReader | Promise<ProgramReader>,
  ) {
    this.#shape = shape;
    this.#reader = reader;
  }

  get(key: Key): Promise<Value | undefined>;
  get(key: Key, options?: unknown): Promise<Value | undefined> {
    return this.#read('get', [key], options, ([pair]) => pair && this.#shape.decode(pair.key, pair.value));
  }

  has(key: Key): Promise<boolean>;
  has(key: Key, options?: unknown): Promise<boolean> {
    return this.#read('has', [key], options, ([pair]) => pair !== undefined);
  }

  getMany(keys: Many<Key>): Promise<(Value | undefined)[]>;
  getMany(keys: Many<Key>, options?: unknown): Promise<(Value | undefined)[]> {
    const decode = (pair: BytePair | undefined) => pair && this.#shape.decode(pair.key, pair.value);
    return this.#read('getMany', keys, options, (pairs) => pairs.map(decode));
  }

  /** A transaction's own write has an empty version. */
  getEntry(key: Key): Promise<Entry<Value, Key> | undefined>;
  getEntry(key: Key, options?: unknown): Promise<Entry<Value, Key> | undefined> {
    return this.#read('getEntry', [key], options, ([pair]) => pair && this.#shape.entryOf(pair));
  }

  /** The entries of a range. A transaction's own writes have an empty version. */
  scan<Same = Value>(range?: EntryRange<Bound<Key>> & WhereOption<Same>): AsyncGenerator<Entry<Value, Key>>;
  scan(range?: EntryRange<Bound<Key>>): AsyncGenerator<Entry<Value, Key>>;
  scan(range: EntryRange<Bound<Key>> = {}, options?: unknown): AsyncGenerator<Entry<Value, Key>> {
    return this.#walk('scan', range, options, (pair) => this.#shape.entryOf(pair));
  }

  keys<Same = Value>(range?: EntryRange<Bound<Key>> & WhereOption<Same>): AsyncGenerator<Key>;
  keys(range?: EntryRange<Bound<Key>>): AsyncGenerator<Key>;
  keys(range: EntryRange<Bound<Key>> = {}, options?: unknown): AsyncGenerator<Key> {
    return this.#walk('keys', range, options, ({ key }) => this.#shape.keyOf(key));
  }

  /** Some entries of a range, with the cursor that leads to the next ones. */
  page<Same = Value, Total extends boolean = boolean>(
    range?: KeyRange<Bound<Key>> &
      PageOptions<Value, Key> &
      WhereOption<Same> &
      ListingOptions<Same, Total> &
      FilterOrCount,
  ): Promise<ListedPage<Value, Key, Total>>;
  page(range?: KeyRange<Bound<Key>> & PageOptions<Value, Key>): Promise<Page<Value, Key>>;
  async page(
    givenRange: KeyRange<Bound<Key>> & PageOptions<Value, Key> = {},
    options?: unknown,
  ): Promise<Page<Value, Key>> {
    refuseOptions('page', options);
    const range = checkRange('page', givenRange, { ...scanOptions, ...pageOptions, ...listingOptions });
    const shape = this.#shape;
    const pager = new Pager(range);
    const stored = shape.storedRange(range, range.reverse);
    if (isListing(range)) {
      const listing = new Listing(shape, range, pager);
      const selector = selectorOf(shape, range);
      const coming = this.#reader(stored);
      const source = keySource(types.isPromise(coming) ? await coming : coming, shape.prefix, stored, selector);
      return listing.read(listing.pairs(source), (pair) => shape.entryOf(pair));
    }
    const rest = pager.rest(shape.prefix, stored);
    const pairs = itemsOf(this.#reader, rest, selectorOf(shape, range), pager.scanLimit, (pair) => pair);
    return pager.read(pairs, (pair) => shape.entryOf(pair));
  }

  /** Counts the entries of a range, with a transaction's own writes. */
  count<Same = Value>(range?: KeyRange<Bound<Key>> & WhereOption<Same>): Promise<number>;
  count(range?: KeyRange<Bound<Key>>): Promise<number>;
  async count(range: KeyRange<Bound<Key>> = {}, options?: unknown): Promise<number> {
    return (await this.#aggregate('count', range, whereOption, options)).totals.count;
  }

  /** Counts and adds up the entries of a range, with a transaction's own writes. */
  aggregate<
    const Sum extends SumPaths<Value> = never,
    const Min extends FieldPaths<Value> = never,
    const Max extends FieldPaths<Value> = never,
    const By extends Groupings<Value> = never,
    Same = Value,
  >(
    range?: KeyRange<Bound<Key>> & WhereOption<Same> & TotalsOptions<Sum, Min, Max, By>,
  ): Promise<NoInfer<Aggregated<Value, Key, Sum, Min, Max, By>>>;
  async aggregate(range: KeyRange<Bound<Key>> = {}, options?: unknown): Promise<unknown> {
    return (await this.#aggregate('aggregate', range, aggregateOptions, options)).result();
  }

  /** The lookups of an index, which see a transaction's own writes. */
  by(name: string): IndexLookups<Value, Key> & NoClear {
    const view = new IndexView<Value, Key, Record<never, never>>(this.#shape, name, {
      options: {},
      reader: () => this.#reader(),
    });
    return observed(view, subjectOf(this)?.index(name));
  }

  async #aggregate(
    call: string,
    givenRange: KeyRange<Bound<Key>>,
    known: object,
    options: unknown,
  ): Promise<Aggregation> {
    refuseOptions(call, options);
    const range = checkRange(call, givenRange, { ...boundOptions, ...known });
    const stored = this.#shape.storedRange(range);
    const aggregation = new Aggregation(this.#shape, range);
    const coming = this.#reader(stored);
    await aggregation.addRange(types.isPromise(coming) ? await coming : coming, stored);
    return aggregation;
  }

  #read<Result>(
    call: string,
    keys: Many<Key>,
    options: unknown,
    resultOf: (pairs: (BytePair | undefined)[]) => Result,
  ): Promise<Result> {
    return rejecting(() => {
      refuseOptions(call, options);
      const stored = Array.from(checkedIterable('keys', keys), (key) => this.#shape.storedKey(key));
      const reader = this.#reader(stored);
      // Not awaited unless it has to be: the read sees the transaction's writes as they are at the call.
      if (!types.isPromise(reader)) return reader.readFor(stored, resultOf);
      return reader.then((ready) => ready.readFor(stored, resultOf));
    });
  }

  #walk<Item>(
    call: 'scan' | 'keys',
    givenRange: EntryRange<Bound<Key>>,
    options: unknown,
    itemOf: (pair: BytePair) => Item,
  ): AsyncGenerator<Item> {
    const reader = this.#reader;
    return preparedNow(() => {
      refuseOptions(call, options);
      const range = checkRange(call, givenRange, scanOptions);
      const limit = checkedLimit(range);
      const stored = { ...this.#shape.storedRange(range, range.reverse), keysOnly: call === 'keys' };
      return itemsOf(reader, stored, selectorOf(this.#shape, range), limit, itemOf);
    });
  }
}

/** The only layer of a scan that hands out single entries. */
export async function* itemsOf<Item>(
  reader: (range: ByteRange) => PairReader | Promise<PairReader>,
  range: ByteRange,
  selector: Selector | undefined,
  limit: number,
  itemOf: (pair: BytePair) => Item,
): AsyncGenerator<Item> {
  const coming = reader(range);
  const source = types.isPromise(coming) ? await coming : coming;
  using use = source.keepOpen?.();
  for await (const run of selectedRuns(source, range, selector, limit)) {
    for (const pair of run) {
      use?.note();
      yield itemOf(pair);
    }
  }
}

/** A collection in one transaction. */
export class TransactionCollection<Value, Key = string, Input = Value> extends CollectionView<Value, Key> {
  readonly #shape: CollectionShape<Value, Key>;
  readonly #writer: EntryAccess;
  readonly #updates: () => PendingUpdates;
  readonly #runtime: Runtime;
  readonly #noteValue: (() => void) | undefined;

  static {
    type Others = keyof CollectionView<unknown> | 'increment' | 'update';
    observeMethods(
      TransactionCollection.prototype,
      transactionCalls satisfies CallPlans<TransactionCollection<unknown>, Others>,
    );
  }

  /** For `tx.in`. `noteValue` hears of each call that may store a value. */
  constructor(
    shape: CollectionShape<Value, Key>,
    writer: EntryAccess,
    updates: () => PendingUpdates,
    runtime: Runtime,
    noteValue?: () => void,
  ) {
    super(shape, (of) => writer.reader(of ?? shape.storedRange({})));
    this.#shape = shape;
    this.#writer = writer;
    this.#updates = updates;
    this.#runtime = runtime;
    this.#noteValue = noteValue;
  }

  /** Reads a key and keeps others from writing it until the transaction ends. */
  async getForUpdate(key: Key, given: LockOptions = {}): Promise<Value | undefined> {
    const options = checkOptions('getForUpdate', given, { waitMs: true });
    const storedKey = this.#shape.storedKey(key);
    const value = await this.#writer.lock(storedKey, options);
    return value && this.#shape.decode(storedKey, value);
  }

  /** As `getForUpdate` for a list, with one request for each region. The values have the order of the keys. */
  async getManyForUpdate(keys: Many<Key>, given: LockOptions = {}): Promise<(Value | undefined)[]> {
    const options = checkOptions('getManyForUpdate', given, { waitMs: true });
    const listed = [...checkedIterable('keys', keys)];
    this.#writer.checkLockCount(listed.length);
    const stored = listed.map((key, at) => this.#shape.storedKey(key, `keys[${at}]`));
    const writer = this.#writer;
    const values = await (writer.lockMany?.(stored, options) ??
      Promise.all(stored.map((key) => writer.lock(key, options))));
    return values.map((value, at) => value && this.#shape.decode(stored[at] as Uint8Array, value));
  }

  /** Writes a key when the transaction commits; `ttlMs` counts from then. */
  put(key: Key, value: Input, given?: ExpiryOptions): void {
    this.#put(key, value, checkOptions('put', given, expiryOptions), false);
  }

  #put(key: Key, value: Input, options: ExpiryOptions | undefined, isNew: boolean): void {
    const storedKey = this.#writableKey('put', key);
    const stored = this.#shape.storedValue(value, expiryOfWrite('put', options));
    const checked = types.isPromise(stored) ? stored.catch(throwAsRefusal) : stored;
    const written = isNew ? andThen(checked, valueIfAbsent) : checked;
    // A transaction that has ended refuses the write, and nobody waits for its value.
    if (types.isPromise(written)) written.catch(() => {});
    this.#noteValue?.();
    this.#writer.write(storedKey, written);
  }

  /** Writes a value under a new key when the transaction commits, and returns that key at once. Each run of the transaction makes another key. */
  add(this: UnlessTuple<Key>, value: Input, options?: AddOptions): Key;
  add(value: Input, given?: AddOptions): Key {
    const options = checkOptions('add', given, addOptions);
    const key = newKey(this.#shape, this.#runtime);
    this.#put(key, value, options, true);
    return key;
  }

  /** Replaces a value by what `change` returns, and deletes the key for `deleteEntry`. `undefined` is refused unless the key is absent. The expiry stays, unless an option says otherwise. */
  update<Next extends Input | Value | typeof deleteEntry | undefined>(
    key: Key,
    change: (value: Value | undefined) => Next | Promise<Next>,
    given?: ExpiryOptions,
  ): Promise<Value | (Updated<Next> & undefined)> {
    const prepare = (storedKey: Uint8Array) => {
      const options = checkOptions('update', given, expiryOptions);
      return updating(this.#shape, storedKey, change, expiryOfWrite('update', options));
    };
    return this.#change('update', key, prepare, (storedKey, value) => this.#shape.decode(storedKey, value));
  }

  /** Adds to a number, from 0 for an absent key. Like any write of a transaction, it conflicts with other writes of the key. @throws {BoundsError} */
  increment(
    this: IfHolds<Value, bigint>,
    key: Key,
    by: bigint,
    options?: IncrementOptions<number | bigint>,
  ): Promise<bigint>;
  increment(this: IfHolds<Value, number>, key: Key, ...step: Step<IncrementOptions>): Promise<number>;
  increment(key: Key, ...args: Step<IncrementOptions<number | bigint>, number | bigint>): Promise<number | bigint> {
    const prepare = (storedKey: Uint8Array) => {
      const options = checkOptions('increment', args[1], incrementOptions);
      return incrementing(this.#shape, storedKey, stepIn(this.#shape, args), expiryOfWrite('increment', options));
    };
    return this.#change('increment', key, prepare, (storedKey, value) => this.#shape.numberIn(storedKey, value));
  }

  /**
   * Changes fields of the key's newest value when the transaction commits. Unless the transaction also reads the key, this conflicts with no other write. A patch that is
   * refused makes the commit fail, for a bound with a `BoundsError`. `ttlMs` and `expiresAt` apply when the key is created.
   */
  patch<Same = Value>(key: Key, patch: Patch<NoInfer<Same>>, given?: ExpiryOptions): void {
    const options = checkOptions('patch', given, expiryOptions);
    const storedKey = this.#writableKey('patch', key);
    if (this.#writer.patch === undefined) throw invalid('patch: this transaction takes no patches');
    this.#writer.patch(storedKey, entryPatch(this.#shape, storedKey, patch, options));
    this.#noteValue?.();
  }

  /** Deletes a key when the transaction commits. */
  delete(key: Key, options?: Record<string, never>): void {
    checkOptions('delete', options, {});
    const storedKey = this.#writableKey('delete', key);
    this.#writer.write(storedKey, undefined);
  }

  /** An earlier change that ended after this write would undo it. */
  #writableKey(call: string, key: Key): Uint8Array {
    const storedKey = this.#shape.storedKey(key);
    if (!this.#updates().has(storedKey)) return storedKey;
    throw invalid(`${call}: an update or increment of ${this.#shape.describe(storedKey)} is under way; await it first`);
  }

  /** Runs a change after the earlier ones of its key. This is not `async`, because the commit has to wait for the very promise that the caller gets. */
  #change<Result>(
    call: string,
    key: Key,
    prepare: (key: Uint8Array) => EntryChange,
    resultOf: (key: Uint8Array, value: Uint8Array) => unknown,
  ): Promise<Result> {
    try {
      const storedKey = this.#shape.storedKey(key);
      const change = prepare(storedKey);
      this.#noteValue?.();
      const run = async (): Promise<Result> => {
        const [present] = await (await this.#writer.reader([storedKey])).readPairs([storedKey]);
        const value = await change(present);
        this.#writer.write(storedKey, value);
        return (value && resultOf(storedKey, value)) as Result;
      };
      return this.#updates().run(storedKey, () => observeAs(this, call, changeCall, [key], run));
    } catch (error) {
      return Promise.reject(error);
    }
  }
}
