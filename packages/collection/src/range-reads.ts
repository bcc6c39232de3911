import { type CallKind, weightOfRange } from '@flotilla/client/routing';
import type { BytePair, FirstScan, OuterRead, PairReader } from '@flotilla/txn-client';
import { admit, goesNearby } from '@flotilla/txn-client';
import { checkOptions, checkRange, type ReadOptions, readOptions, throwIfCancelled } from './call-options.ts';
import type { CollectionDependencies } from './collection-dependencies.ts';
import { itemsOf, scanOptions } from './collection-view.ts';
import { admittedItems } from './entries/admitted-items.ts';
import { type CollectionShape, checkedLimit } from './entries/collection-shape.ts';
import { scanEntries, visitEntries } from './entries/entry-ranges.ts';
import type { Bound, EntryRange, KeyRange } from './entries/key-range.ts';
import { nearbyReaderOf } from './entries/nearby-reads.ts';
import type { Page, Pager } from './entries/pager.ts';
import { preparedNow } from './entries/prepared-items.ts';
import { beginOuterRead } from './entries/running-closures.ts';
import { Aggregation } from './rows/aggregation.ts';
import { keySource, type Listing } from './rows/listing.ts';
import { selectorOf } from './rows/where.ts';

const reading: CallKind = { line: 'reads' };
const readingNearby: CallKind = { line: 'nearby' };

/** How a read waits for admission. */
export const kindOfRead = (options: ReadOptions | undefined) =>
  options?.maxStaleMs === undefined ? reading : readingNearby;

const knownOfScan = { ...readOptions, ...scanOptions };

/** The reads of ranges of one collection. Each chooses between a scan, a pushdown scan and nearby replicas. */
export class RangeReads<Value, Key> {
  readonly #shape: CollectionShape<Value, Key>;
  readonly #deps: CollectionDependencies;

  constructor(shape: CollectionShape<Value, Key>, deps: CollectionDependencies) {
    this.#shape = shape;
    this.#deps = deps;
  }

  /** The snapshot of one call. `outerRead` is what `beginOuterRead` has returned for the call. */
  snapshot(options: ReadOptions, outerRead: OuterRead | undefined, first?: FirstScan): Promise<PairReader> {
    if (outerRead !== undefined) return this.#deps.snapshotReader(options, first, outerRead);
    return (
      nearbyReaderOf(this.#deps, this.#shape.prefix, options)?.forLookup(options, first) ??
      this.#deps.snapshotReader(options, first)
    );
  }

  list(
    range: ReadOptions & EntryRange<Bound<Key>>,
    given: ReadOptions | undefined,
    listing: Listing<Value, Key>,
  ): Promise<Page<Value, Key>> {
    const options = checkOptions('page', given, readOptions);
    const limits = { maxStaleMs: range.maxStaleMs, signal: range.signal, timeoutMs: range.timeoutMs, ...options };
    const shape = this.#shape;
    const stored = shape.storedRange(range, range.reverse);
    const selector = selectorOf(shape, range);
    const outerRead = beginOuterRead(this.#deps.home);
    const snapshot = () => this.snapshot(limits, outerRead);
    async function* pairs() {
      yield* listing.pairs(keySource(await snapshot(), shape.prefix, stored, selector));
    }
    const admitted = admittedItems(pairs(), (first) =>
      admit(this.#deps, limits, weightOfRange(undefined), () => first(), kindOfRead(limits)),
    );
    return listing.read(admitted, (pair) => shape.entryOf(pair));
  }

  aggregate(range: ReadOptions & KeyRange<Bound<Key>>, options: ReadOptions | undefined): Promise<Aggregation> {
    const limits = { maxStaleMs: range.maxStaleMs, signal: range.signal, timeoutMs: range.timeoutMs, ...options };
    const stored = this.#shape.storedRange(range);
    const aggregation = new Aggregation(this.#shape, range);
    const deps = this.#deps;
    const outerRead = beginOuterRead(deps.home);
    const read = async () => {
      const { totals } = aggregation;
      // Nearby replicas have no pushdown scans, but can count.
      if (
        totals.isCount &&
        totals.where === undefined &&
        outerRead === undefined &&
        goesNearby(deps, limits.maxStaleMs)
      )
        totals.addCount(
          await visitEntries(deps, stored, false, limits, nearbyReaderOf(deps, this.#shape.prefix, limits)),
        );
      else await aggregation.addRange(await this.snapshot(limits, outerRead), stored);
      return aggregation;
    };
    return admit(deps, limits, weightOfRange(undefined), read, kindOfRead(limits));
  }

  walk<Item>(
    call: 'scan' | 'keys' | 'page',
    givenRange: ReadOptions & EntryRange<Bound<Key>> = {},
    given: ReadOptions | undefined,
    itemOf: (pair: BytePair) => Item,
    pager?: Pager<Value, Key>,
  ): AsyncGenerator<Item> {
    const deps = this.#deps;
    return preparedNow(() => {
      const range = pager === undefined ? checkRange(call, givenRange, knownOfScan) : givenRange;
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
      const outerRead = beginOuterRead(deps.home);
      const snapshot = () => this.snapshot({ maxStaleMs, signal, timeoutMs }, outerRead);
      const items =
        selector === undefined && outerRead === undefined
          ? scanEntries(deps, nearbyReaderOf(deps, this.#shape.prefix, limits), rest, { ...limits, limit }, itemOf)
          : itemsOf(snapshot, rest, selector, limit, unlessCancelled);
      return admittedItems(items, (first) =>
        admit(deps, limits, weightOfRange(range.limit), () => first(), kindOfRead(limits)),
      );
    });
  }
}
