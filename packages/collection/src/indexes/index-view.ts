import { type CallPlans, observeMethods } from '@flotilla/client';
import { weightOfRange } from '@flotilla/client/routing';
import { indexCatalogKey, prefixEnd, successorOf } from '@flotilla/region';
import { inMilliseconds, isPlainObject } from '@flotilla/runtime';
import type { BytePair, FirstScan, PairReader } from '@flotilla/txn-client';
import { TransactionError } from '@flotilla/txn-client';
import {
  currentRowsFormat,
  decodeCatalog,
  IndexRows,
  isRebuild,
  type RowField,
  RowSelection,
} from '@flotilla/txn-format';
import { checkOptions, checkRange, invalid, type ReadOptions, shown, throwIfCancelled } from '../call-options.ts';
import { admittedItems } from '../entries/admitted-items.ts';
import { boundOptions, type CollectionShape, checkedLimit, type StoredRange } from '../entries/collection-shape.ts';
import type { Entry } from '../entries/entry.ts';
import { type Page, type PageOptions, Pager, type PlacedPair, pageOptions } from '../entries/pager.ts';
import { overlapOf, partsIn } from '../entries/part-bounds.ts';
import { preparedNow } from '../entries/prepared-items.ts';
import { boundToClosures } from '../entries/running-closures.ts';
import { indexCalls } from '../observed-calls.ts';
import type { Accumulation } from '../rows/accumulation.ts';
import { Aggregation, aggregateOptions } from '../rows/aggregation.ts';
import { isListing, Listing, listingOptions } from '../rows/listing.ts';
import { aggregateKeys } from '../rows/selected-reads.ts';
import { type Selector, selectorOf, whereOption } from '../rows/where.ts';
import { cursorScopesOf, isAnsweredByRows, isAnsweredIn, withDerivedRows } from './former-rows.ts';
import type { EntryDecoder, FoundEntry } from './found-entry.ts';
import type { IndexLookups, IndexRange, IndexScan, IndexValue } from './index-calls.ts';
import { checkIndexName } from './index-management.ts';
import { isRange, type RowRange, rowRange, wholeFieldsOf, withoutEquals } from './index-range.ts';
import { checkedFields } from './index-row.ts';
import { ownRowsOf } from './own-rows.ts';
import { type FoundRow, likelyPartOf, rowPages } from './row-pages.ts';
import { RowReading } from './row-reading.ts';
import type { KnownIndex, Lookup } from './unique-lookup.ts';

/** Where the lookups of an index read. */
export interface LookupSource {
  /** The names of the options that a call takes. */
  readonly options: object;
  /** A source of new snapshots may begin one with the first scan. */
  readonly reader: (options: ReadOptions, first?: FirstScan) => PairReader | Promise<PairReader>;
  /** The indexes that the client has looked up in, if each lookup has a new snapshot. */
  readonly knownIndexes?: Map<string, KnownIndex>;
  /** Looks up in a unique index without a snapshot, as `lookUpLatest` does. */
  readonly latest?: (
    known: KnownIndex,
    key: Uint8Array,
    fields: readonly unknown[],
    options: ReadOptions | undefined,
  ) => Promise<Lookup | undefined> | undefined;
  /** Admits a lookup that is a call of its own, and no step of a transaction or a snapshot. */
  readonly admit?: <Result>(limits: ReadOptions, weight: number, work: () => Promise<Result>) => Promise<Result>;
}

/** The rows that a call's bounds select in its snapshot. `fields` are the whole first fields that all of them have. */
interface OpenRange {
  readonly reader: PairReader;
  readonly rows: IndexRows;
  readonly range: RowRange;
  readonly fields: readonly unknown[];
}

type CallArguments<Options> = readonly [given?: unknown, options?: Options | undefined];

/** The entries of a page are in memory together. */
const firstPageRows = 32;
const maxPageRows = 256;
const countedPerPage = 1_024;

const countOptions = { ...boundOptions, ...whereOption };
const totalsOptions = { ...boundOptions, ...aggregateOptions };
const scanOptions = { ...countOptions, limit: true, reverse: true };
const pagedOptions = { ...scanOptions, ...pageOptions, ...listingOptions };

/** The results of `namesOf`. Its arguments are constants, and joining them takes microseconds. */
const joinedNames = new WeakMap<object, WeakMap<object, object>>();

/** The names of the options of a call together with those of its source. */
function namesOf(ofCall: object, ofSource: object): object {
  const bySource = joinedNames.get(ofCall) ?? new WeakMap<object, object>();
  const names = bySource.get(ofSource) ?? { ...ofCall, ...ofSource };
  joinedNames.set(ofCall, bySource.set(ofSource, names));
  return names;
}

/** The indexes that transactions and snapshots have last found. They lie apart from the client's, since a snapshot may be old. */
const knownByShape = new WeakMap<object, Map<string, KnownIndex>>();

function knownThrough(shape: object): Map<string, KnownIndex> {
  const known = knownByShape.get(shape) ?? new Map<string, KnownIndex>();
  knownByShape.set(shape, known);
  return known;
}

/**
 * The index of that name in a snapshot.
 *
 * @throws {TransactionError} with code `invalidArgument` if there is none, and `unavailable` while it is being built.
 */
export async function readyIndex(reader: PairReader, collection: string, name: string): Promise<IndexRows> {
  const [catalog] = await reader.readPairs([indexCatalogKey(collection)]);
  return readyIndexIn(catalog, collection, name);
}

function readyIndexIn(catalog: BytePair | undefined, collection: string, name: string): IndexRows {
  const indexes = decodeCatalog(catalog?.value).indexes.filter((one) => !isRebuild(one));
  const index = indexes.find((one) => one.name === name);
  if (index?.isReady === true) return new IndexRows(collection, index);
  if (index !== undefined) {
    const text = `index ${shown(name)} of collection ${shown(collection)} is still being built; createIndex waits for it`;
    throw new TransactionError('unavailable', text);
  }
  const others = indexes.length === 0 ? '' : `; it has ${indexes.map((one) => shown(one.name)).join(', ')}`;
  throw invalid(`collection ${shown(collection)} has no index ${shown(name)}${others}`);
}

/** The first items, as many as the budget has left. */
function* within<Item>(budget: { left: number }, items: Iterable<Item>): Generator<Item> {
  for (const item of items) {
    budget.left -= 1;
    yield item;
    if (budget.left === 0) return;
  }
}

/** The entry that has all fields of a unique index. */
async function uniqueEntry(reader: PairReader, rows: IndexRows, shape: EntryDecoder, fields: readonly RowField[]) {
  const key = rows.keyOf(fields);
  const places = rows.fits({ key }) ? rows.placesOf({ key, variant: rows.variantOf(fields) }) : [];
  const found = places.length === 0 ? [] : (await reader.readPairs(places)).filter((row) => row !== undefined);
  const selection = new RowSelection(rows, { start: key, end: prefixEnd(key), isReverse: false }, fields);
  return (await new RowReading(reader, selection, shape).entriesOf(found)).next().value;
}

/** The first scan of a lookup that gives up to `limit` entries. With a selector no entry comes with its row, since it may not be wanted. */
function scanForEntries(
  range: StoredRange,
  limit: number,
  selector?: Selector,
): FirstScan & { readonly range: StoredRange } {
  const pairs = Number.isFinite(limit) ? Math.min(limit, maxPageRows) : firstPageRows;
  const withEntries = selector === undefined || undefined;
  return { range: { start: range.start, end: range.end, isReverse: range.isReverse, withEntries }, pairs };
}

/** Stands in for a snapshot that has not begun. Hardly any bound needs one. */
const noSnapshot = { readPairs: () => Promise.reject(invalid('the bounds need a snapshot')) };

/** The first argument of a call. Fields that are missing by mistake must not select everybody's entries. */
function givenIn(call: string, args: readonly unknown[]): unknown {
  if (args.length === 0) return {};
  const [given] = args;
  if (given !== undefined && !(Array.isArray(given) && given.length === 0)) return given;
  throw invalid(
    `${call}: expected fields or a range, got ${shown(given)}; ${call}() and ${call}({}) take the whole index`,
  );
}

/** The lookups of one index, in new snapshots or in that of a transaction. */
export class IndexView<Value, Key, Options> implements IndexLookups<Value, Key, Options> {
  readonly #shape: CollectionShape<Value, Key>;
  readonly #name: string;
  readonly #source: LookupSource;
  readonly #knownAs: string;

  static {
    observeMethods(IndexView.prototype, indexCalls satisfies CallPlans<IndexView<unknown, string, object>, 'clear'>);
  }

  /** @throws {TransactionError} with code `invalidArgument` for what is no name. */
  constructor(shape: CollectionShape<Value, Key>, name: string, source: LookupSource) {
    checkIndexName(name);
    this.#shape = shape;
    this.#name = name;
    this.#source = source;
    this.#knownAs = `${name.length} ${name}${shape.name}`;
  }

  async get(fields: IndexValue, options?: Options): Promise<Value | undefined> {
    const pair = await this.#admitFind('get', fields, options);
    return pair && this.#shape.valueIn(pair);
  }

  async getEntry(fields: IndexValue, options?: Options): Promise<Entry<Value, Key> | undefined> {
    const pair = await this.#admitFind('getEntry', fields, options);
    return pair && this.#shape.entryOf(pair);
  }

  async count(...args: [given?: IndexValue | (IndexRange<Key> & Options), options?: Options]): Promise<number> {
    return (await this.#aggregate('count', args, countOptions)).totals.count;
  }

  async aggregate<Result>(...args: [range?: IndexRange<Key> & Options, options?: Options]): Promise<Result> {
    return (await this.#aggregate('aggregate', args, totalsOptions)).result();
  }

  #aggregate(call: string, args: CallArguments<Options>, known: object): Promise<Aggregation> {
    const given = givenIn(call, args);
    if (isRange(given)) checkRange(call, given, namesOf(known, this.#source.options));
    const aggregation = new Aggregation(this.#shape, isRange(given) ? given : {});
    const selector = this.#selectorIn(given);
    return this.#admitRange(
      args,
      async () => {
        const opened = await this.#open(call, given, known, args[1], (all) => ({
          range: all,
          pairs: countedPerPage,
        }));
        await this.#addRange(opened, selector, aggregation);
        await aggregation.chooseGroups(opened.reader);
        return aggregation;
      },
      true,
    );
  }

  /** A row that is certain stands for its entry, which the client then never sees. Other rows are checked against their entries. */
  async #addRange(
    { fields, range, reader, rows }: OpenRange,
    selector: Selector | undefined,
    accumulation: Accumulation,
  ): Promise<void> {
    const { totals } = accumulation;
    const selection = new RowSelection(rows, range, fields);
    const reading = new RowReading(reader, selection, this.#shape, selector);
    const { where } = reading;
    const isCount = totals.isCount && reading.isDecidedByRows;
    const addDoubtful = async (doubtful: readonly FoundRow[]) => {
      for (let from = 0; from < doubtful.length; from += maxPageRows) {
        for (const pair of await reading.entriesOf(doubtful.slice(from, from + maxPageRows))) accumulation.add(pair);
      }
    };
    const own = range.derived ?? ownRowsOf(reader.ownWrites, rows);
    const addPart = async (part: RowRange, rest: StoredRange) => {
      const needsRows = !isCount || !selection.trustsLastingRows || range.inspect || own || part.pieces;
      const size = Math.min(countedPerPage, reader.pagePairs ?? countedPerPage);
      for await (const page of rowPages(reader, rows, part, { rest, where, first: size, most: size })) {
        range.inspect?.(page);
        const { certain, doubtful } = reading.divide(page);
        if (isCount) totals.addCount(certain.length);
        else
          await aggregateKeys(
            reader,
            certain.map(({ value }) => rows.entryKeyOf(value)),
            accumulation,
          );
        await addDoubtful(doubtful);
        // The first page has come with the snapshot, and mostly is all. The stores count the rest.
        const last = page.length < size ? undefined : page.at(-1);
        if (needsRows || last === undefined || reader.countLasting === undefined) continue;
        const counted = await reader.countLasting({ ...rest, start: successorOf(last.key), where }, addDoubtful);
        totals.addCount(counted);
        break;
      }
    };
    const { end, isReverse, pieces, start } = range;
    const exact = isCount && own === undefined ? pieces?.find((one) => one.isExact && one.isLikely) : undefined;
    if (exact === undefined) return addPart(range, { start, end, isReverse });
    // The stores can count that piece by themselves.
    const rest = { ...overlapOf(range, exact), isReverse };
    await addPart(rest, rest);
    await addPart({ ...range, pieces: (pieces ?? []).filter((one) => one !== exact) }, { start, end, isReverse });
  }

  scan(
    ...args: [given?: IndexValue | (IndexScan<Key> & Options), options?: Options]
  ): AsyncGenerator<Entry<Value, Key>> {
    return this.#walk('scan', args, (pair) => this.#shape.entryOf(pair));
  }

  keys(...args: [given?: IndexValue | (IndexScan<Key> & Options), options?: Options]): AsyncGenerator<Key> {
    return this.#walk('keys', args, ({ key }) => this.#shape.keyOf(key));
  }

  /** The type of the result follows from `total`, and so is the caller's to name. */
  page<Listed>(given?: IndexRange<Key> & PageOptions<Value, Key> & Options, options?: Options): Promise<Listed>;
  async page(
    ...args: [given?: IndexRange<Key> & PageOptions<Value, Key> & Options, options?: Options]
  ): Promise<Page<Value, Key>> {
    const given = givenIn('page', args);
    const pager = new Pager<Value, Key>(isRange(given) ? given : {});
    const selector = this.#selectorIn(given);
    const listing = isRange(given) && isListing(given) ? new Listing(this.#shape, given, pager) : undefined;
    const pairs: AsyncGenerator<PlacedPair> = listing
      ? this.#listedPairs(given, args[1], listing, selector)
      : this.#pagePairs(given, args[1], pager, selector);
    // As in a scan, only the first step counts as admitted: the filter may wait for anything, also for other calls.
    const admitted = admittedItems(pairs, (first) => this.#admitRange(args, first, listing !== undefined));
    return (listing ?? pager).read(admitted, (pair) => this.#shape.entryOf(pair));
  }

  async clear(): Promise<number> {
    throw invalid('clear: works in transactions of its own; call it on collection.by(name)');
  }

  async *#listedPairs(
    given: unknown,
    options: Options | undefined,
    listing: Listing<Value, Key>,
    selector: Selector | undefined,
  ): AsyncGenerator<PlacedPair> {
    const opened = await this.#open('page', given, pagedOptions, options, (all) => ({
      range: all,
      pairs: countedPerPage,
    }));
    const { fields, range, reader, rows } = opened;
    const runsOf = (rest: StoredRange, limit: number) =>
      this.#entryRuns(reader, rows, range, fields, limit, selector, rest);
    yield* listing.pairs({
      reader,
      prefix: rows.prefix,
      cursorScopes: cursorScopesOf(rows, range),
      range,
      addTo: (totals) => this.#addRange({ ...opened, range: { ...range, isReverse: false } }, selector, totals),
      async *pairs(rest, limit) {
        for await (const run of runsOf(rest, limit)) yield* run;
      },
      places: (rest) => this.#givingRows(opened, rest, selector),
    });
  }

  /** The rows of `rest` that give entries. The entry of a row that decides the condition, and is certain, is not read. */
  async *#givingRows({ fields, range, reader, rows }: OpenRange, rest: StoredRange, selector: Selector | undefined) {
    const reading = new RowReading(reader, new RowSelection(rows, range, fields), this.#shape, selector);
    const { isDecidedByRows, where } = reading;
    for await (const page of rowPages(reader, rows, range, {
      rest,
      where,
      first: countedPerPage,
      most: countedPerPage,
    })) {
      const { certain, doubtful } = reading.divide(page);
      if (isDecidedByRows && doubtful.length === 0) yield certain;
      else
        for (let from = 0; from < page.length; from += maxPageRows)
          yield (await reading.entriesOf(page.slice(from, from + maxPageRows))).map(({ rowKey }) => ({
            key: rowKey,
          }));
    }
  }

  async *#pagePairs(
    given: unknown,
    options: Options | undefined,
    pager: Pager<Value, Key>,
    selector: Selector | undefined,
  ): AsyncGenerator<FoundEntry> {
    const { fields, range, reader, rows } = await this.#open(
      'page',
      given,
      pagedOptions,
      options,
      (all, _limit, known) =>
        scanForEntries(pager.rest(known.prefix, all, cursorScopesOf(known)), pager.scanLimit, selector),
    );
    const runs = this.#entryRuns(
      reader,
      rows,
      range,
      fields,
      pager.scanLimit,
      selector,
      pager.rest(rows.prefix, range, cursorScopesOf(rows, range)),
    );
    for await (const run of runs) for (const pair of run) yield pair;
  }

  #walk<Item>(call: string, args: CallArguments<Options>, itemOf: (pair: FoundEntry) => Item): AsyncGenerator<Item> {
    return preparedNow(() => {
      const given = givenIn(call, args);
      // A copy, because the generator reads its arguments only at its first step.
      const own = isPlainObject(given) ? { ...given } : given;
      const items = this.#scan(call, own, args[1], this.#selectorIn(own), itemOf);
      return this.#source.admit === undefined
        ? items
        : admittedItems(
            items,
            boundToClosures((first) => this.#admitRange([own, args[1]], first)),
          );
    });
  }

  #selectorIn(given: unknown): Selector | undefined {
    return isRange(given) ? selectorOf(this.#shape, given) : undefined;
  }

  #admitRange<Result>(
    [given, options]: CallArguments<Options>,
    work: () => Promise<Result>,
    readsAll = false,
  ): Promise<Result> {
    const { limit, maxStaleMs, signal, timeoutMs }: IndexScan<Key> & ReadOptions = isRange(given) ? given : {};
    // Each row leads to an entry.
    return (
      this.#source.admit?.(
        inMilliseconds({ maxStaleMs, signal, timeoutMs, ...options }, invalid),
        2 * weightOfRange(readsAll ? undefined : limit),
        work,
      ) ?? work()
    );
  }

  #admitFind(call: string, given: IndexValue, options: Options | undefined): Promise<FoundEntry | undefined> {
    const find = () => this.#find(call, given, options);
    return this.#source.admit?.(inMilliseconds({ ...options }, invalid), 1, find) ?? find();
  }

  async *#scan<Item>(
    call: string,
    given: unknown,
    options: Options | undefined,
    selector: Selector | undefined,
    itemOf: (pair: FoundEntry) => Item,
  ): AsyncGenerator<Item> {
    const { fields, limit, range, reader, rows, signal } = await this.#open(
      call,
      given,
      scanOptions,
      options,
      (all, most) => scanForEntries(all, most, selector),
    );
    using use = reader.keepOpen?.();
    for await (const run of this.#entryRuns(reader, rows, range, fields, limit, selector)) {
      for (const pair of run) {
        throwIfCancelled(signal);
        use?.note();
        yield itemOf(pair);
      }
    }
  }

  async #find(call: string, given: IndexValue, givenOptions: Options | undefined): Promise<FoundEntry | undefined> {
    const fields = partsIn(given);
    const bounds = { prefix: fields as IndexValue };
    const options = checkOptions(call, givenOptions, this.#source.options);
    const known = this.#source.knownIndexes?.get(this.#knownAs);
    const isLikeKnown = known?.rows.kinds.length === fields.length && known.rows.canHold(fields);
    const isUnique = isLikeKnown && known.rows.isUnique(fields) && this.#readsStored(known.rows, bounds);
    const unique = isUnique ? known.rows : undefined;
    const fieldsIn = (rows: IndexRows) => checkedFields(rows, this.#shape, call, fields);
    if (known !== undefined && unique?.variantOf(fields) === '') {
      const key = unique.keyOf(fieldsIn(unique));
      const limits = options as ReadOptions | undefined;
      const latest = unique.fits({ key }) ? await this.#source.latest?.(known, key, fields, limits) : undefined;
      if (latest !== undefined) return latest.pair;
    }
    const planned =
      isLikeKnown && unique === undefined
        ? await this.#plan(bounds, false, call, (all) => scanForEntries(all, 1))
        : undefined;
    const reader = await this.#source.reader({ ...options }, planned?.first);
    // A hit needs no look at the catalog: the rows of a dropped unique index are gone before `dropIndex` resolves, and before a namesake is built.
    const hit = unique && (await uniqueEntry(reader, unique, this.#shape, fieldsIn(unique)));
    if (hit !== undefined) return hit;
    const { range, rows } = await this.#rangeIn(reader, await this.#readyIndex(reader), bounds, false, call);
    const { id, name, on } = rows.index;
    if (fields.length < on.length) {
      throw invalid(`${call}: index ${shown(name)} has the fields ${shown(on)}, got ${shown(given)}; scan takes fewer`);
    }
    if (rows.index.unique && !rows.isUnique(fields))
      throw invalid(
        `${call}: in the unique index ${shown(name)}, many entries may lack a field, so null names none of them; scan finds them`,
      );
    if (id === unique?.index.id || !rows.fits({ key: range.start })) return undefined;
    if (rows.index.unique && (range.derived ?? ownRowsOf(reader.ownWrites, rows)) === undefined)
      return uniqueEntry(reader, rows, this.#shape, fieldsIn(rows));
    for await (const run of this.#entryRuns(reader, rows, range, fields, 1)) for (const pair of run) return pair;
    return undefined;
  }

  /** Whether a lookup is known to read the stored rows, and not to work rows out from the entries. */
  #readsStored(rows: IndexRows, bounds: IndexRange<Key>): boolean {
    return isAnsweredByRows(rows, this.#shape as CollectionShape<unknown, unknown>, bounds);
  }

  /** The rows that a lookup reads, and their range. */
  async #rangeIn(
    reader: PairReader,
    stored: IndexRows,
    bounds: IndexRange<Key>,
    isReverse: boolean,
    prefixField: string,
  ) {
    const shape = this.#shape as CollectionShape<unknown, Key>;
    if (
      !(stored.isCurrent || (await isAnsweredIn(reader, stored, shape as CollectionShape<unknown, unknown>, bounds)))
    ) {
      const rows = new IndexRows(stored.collection, stored.index, currentRowsFormat);
      const range = await rowRange(reader, rows, shape, bounds, isReverse, prefixField);
      return { rows, range: await withDerivedRows(reader, shape as CollectionShape<unknown, unknown>, rows, range) };
    }
    return { rows: stored, range: await rowRange(reader, stored, shape, bounds, isReverse, prefixField) };
  }

  /** The index in a snapshot. A catalog that the client has read before is not decoded again. */
  async #readyIndex(reader: PairReader): Promise<IndexRows> {
    const { knownIndexes = knownThrough(this.#shape) } = this.#source;
    const [catalog] = await reader.readPairs([indexCatalogKey(this.#shape.name)]);
    const known = knownIndexes.get(this.#knownAs);
    if (known !== undefined && catalog?.commitTs !== undefined && known.catalogCommit === catalog.commitTs)
      return known.rows;
    knownIndexes.delete(this.#knownAs);
    const rows = readyIndexIn(catalog, this.#shape.name, this.#name);
    knownIndexes.set(this.#knownAs, { rows, catalogCommit: catalog?.commitTs });
    return rows;
  }

  /**
   * The range and the first scan of a lookup, if the index is still as the client knows it. The snapshot's catalog decides that later, and
   * so it also decides whether the bounds are wrong.
   */
  async #plan(
    bounds: IndexRange<Key>,
    isReverse: boolean,
    prefixField: string,
    firstOf: (range: StoredRange, rows: IndexRows) => FirstScan,
  ) {
    const rows = this.#source.knownIndexes?.get(this.#knownAs)?.rows;
    if (rows === undefined || !this.#readsStored(rows, bounds)) return undefined;
    try {
      const shape = this.#shape as CollectionShape<unknown, Key>;
      const range = await rowRange(noSnapshot, rows, shape, bounds, isReverse, prefixField);
      const { pairs, range: scanned } = firstOf(range, rows);
      const { end, probe, start, withEntries } = likelyPartOf(range, scanned as StoredRange);
      return { rows, range, first: { pairs, range: { start, end, isReverse, withEntries, withCatalog: true, probe } } };
    } catch (error) {
      if (error instanceof TransactionError) return undefined;
      throw error;
    }
  }

  async #open(
    call: string,
    given: unknown,
    known: object,
    givenOptions: Options | undefined,
    firstOf: (range: StoredRange, limit: number, rows: IndexRows) => FirstScan,
  ) {
    const names = namesOf(known, this.#source.options);
    const bounds: IndexScan<Key> & ReadOptions = isRange(given)
      ? { ...checkRange(call, given, names) }
      : { prefix: partsIn(given) as IndexValue };
    const asked = withoutEquals(bounds);
    const options = checkOptions(call, givenOptions, this.#source.options);
    const limit = checkedLimit(bounds);
    const limits = { maxStaleMs: bounds.maxStaleMs, signal: bounds.signal, timeoutMs: bounds.timeoutMs, ...options };
    const isReverse = bounds.reverse === true;
    const prefixField = isRange(given) ? (asked === bounds ? 'prefix' : 'equals') : call;
    // A transaction's reader is taken at once, so that it sees the writes as they are at the call.
    const planned =
      this.#source.knownIndexes &&
      (await this.#plan(asked, isReverse, prefixField, (all, known) => firstOf(all, limit, known)));
    const reader = await this.#source.reader(limits, planned?.first);
    const stored = await this.#readyIndex(reader);
    const { range, rows } =
      planned?.rows === stored ? planned : await this.#rangeIn(reader, stored, asked, isReverse, prefixField);
    return { fields: wholeFieldsOf(asked), limit, range, reader, rows, signal: limits.signal };
  }

  /** The entries of a range, as far as their rows lie in `rest`. A run has to be read to its end before the next is asked for. */
  async *#entryRuns(
    reader: PairReader,
    rows: IndexRows,
    range: RowRange,
    fields: readonly unknown[],
    limit: number,
    selector?: Selector,
    rest: StoredRange = range,
  ): AsyncGenerator<Iterable<FoundEntry>> {
    if (limit === 0) return;
    const budget = { left: limit };
    const first = scanForEntries(rest, limit, selector);
    const reading = new RowReading(reader, new RowSelection(rows, range, fields), this.#shape, selector);
    for await (const page of rowPages(reader, rows, range, {
      rest: first.range,
      where: reading.where,
      first: first.pairs,
      most: maxPageRows,
    })) {
      range.inspect?.(page);
      yield within(budget, await reading.entriesOf(page));
      if (budget.left === 0) return;
    }
  }
}
