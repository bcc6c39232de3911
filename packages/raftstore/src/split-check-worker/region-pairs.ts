import { type ColumnFamily, dataRange, type EngineReader, type KeyValue, userKey } from '@flotilla/engine';
import { type KeyRange, withoutVersion } from '@flotilla/region';

/** A pair of the database, and where a region that begins with it would begin. */
export interface BoundedPair {
  readonly pair: KeyValue;
  readonly bound: Uint8Array;
}

const pairsPerRead = 512;

/**
 * The pairs of a region in the order of their keys: values, and the records of transactions, which have short values inside. Locks come
 * and go, and count for nothing.
 */
export async function* readPairs(reader: EngineReader, range: KeyRange): AsyncGenerator<readonly BoundedPair[]> {
  const values = new FamilyPairs(reader, 'default', range);
  const records = new FamilyPairs(reader, 'write', range);
  while (true) {
    if (values.isEmpty) await values.load();
    if (records.isEmpty) await records.load();
    if (values.isEmpty && records.isEmpty) return;
    yield mergeLoaded(values, records);
  }
}

/** Merges the loaded pairs of two column families, until one of them has to load more. */
function mergeLoaded(left: FamilyPairs, right: FamilyPairs): BoundedPair[] {
  const merged: BoundedPair[] = [];
  while ((!left.isEmpty || left.hasEnded) && (!right.isEmpty || right.hasEnded)) {
    const [first, second] = [left.current, right.current];
    if (first === undefined && second === undefined) break;
    const isLeft = second === undefined || (first !== undefined && Buffer.compare(first.bound, second.bound) <= 0);
    merged.push((isLeft ? left : right).take());
  }
  return merged;
}

/** The pairs of one column family, read a good many at a time. */
class FamilyPairs {
  readonly #family: ColumnFamily;
  readonly #pages: AsyncIterator<KeyValue[]>;
  #page: readonly KeyValue[] = [];
  #position = 0;
  #current: BoundedPair | undefined;
  hasEnded = false;

  constructor(reader: EngineReader, family: ColumnFamily, { endKey, startKey }: KeyRange) {
    this.#family = family;
    this.#pages = reader.iterate(dataRange(family, startKey, endKey), pairsPerRead)[Symbol.asyncIterator]();
  }

  /** Whether nothing is left of what was read. */
  get isEmpty(): boolean {
    return this.#current === undefined;
  }

  get current(): BoundedPair | undefined {
    return this.#current;
  }

  async load(): Promise<void> {
    if (this.hasEnded) return;
    const next = await this.#pages.next();
    this.hasEnded = next.done === true;
    this.#page = next.done === true ? [] : next.value;
    this.#position = -1;
    this.#advance();
  }

  take(): BoundedPair {
    const taken = this.#current as BoundedPair;
    this.#advance();
    return taken;
  }

  #advance(): void {
    this.#position += 1;
    const pair = this.#page[this.#position];
    this.#current = pair && { pair, bound: withoutVersion(userKey(this.#family, pair.key)) };
  }
}
