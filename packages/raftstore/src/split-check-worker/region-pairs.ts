import { dataRange, type EngineReader, type KeyValue, type StoredFamily, userKey } from '@flotilla/engine';
import { compareKeys, type KeyRange, withoutVersion } from '@flotilla/region';
import { firstWhere } from '@flotilla/runtime';

/** A pair of the database, and where a region that begins with it would begin. */
export interface BoundedPair {
  readonly pair: KeyValue;
  readonly bound: Uint8Array;
}

/** Neighbouring pairs of all column families. Most runs are only counted, so they are put in order on demand. */
export interface PairRun {
  readonly keys: number;
  readonly bytes: number;
  readonly lastBound: Uint8Array;
  inOrder(): BoundedPair[];
}

const pairsPerRead = 512;

/**
 * The pairs of a region in the order of their keys: values, and the records of transactions, which have short values inside. Locks come
 * and go, and count for nothing.
 */
export async function* readPairs(reader: EngineReader, range: KeyRange): AsyncGenerator<PairRun> {
  const families = (['default', 'write', 'history'] as const).map((family) => new FamilyPairs(reader, family, range));
  try {
    while (true) {
      for (const family of families) if (family.lastBound === undefined) await family.load();
      const [lastBound] = families.flatMap((family) => family.lastBound ?? []).sort(compareKeys);
      if (lastBound === undefined) return;
      yield runUpTo(lastBound, families);
    }
  } finally {
    for (const family of families) await family.close();
  }
}

function runUpTo(lastBound: Uint8Array, families: readonly FamilyPairs[]): PairRun {
  const parts = families.map((family) => ({ family, pairs: family.takeUpTo(lastBound) }));
  let [keys, bytes] = [0, 0];
  for (const { pairs } of parts) {
    keys += pairs.length;
    for (const { key, value } of pairs) bytes += key.length + value.length;
  }
  const inOrder = () =>
    parts
      .flatMap(({ family, pairs }) => pairs.map((pair) => ({ pair, bound: family.boundOf(pair) })))
      .sort((left, right) => compareKeys(left.bound, right.bound));
  return { keys, bytes, lastBound, inOrder };
}

/** The pairs of one column family, read a good many at a time. */
class FamilyPairs {
  readonly #family: StoredFamily;
  readonly #pages: AsyncIterator<KeyValue[]>;
  #page: readonly KeyValue[] = [];

  constructor(reader: EngineReader, family: StoredFamily, { endKey, startKey }: KeyRange) {
    const range = { ...dataRange(family, startKey, endKey), mayChange: true };
    this.#family = family;
    this.#pages = reader.iterate(range, pairsPerRead)[Symbol.asyncIterator]();
  }

  /** `undefined` when nothing is left of what was read. */
  get lastBound(): Uint8Array | undefined {
    const last = this.#page.at(-1);
    return last && this.boundOf(last);
  }

  boundOf({ key }: KeyValue): Uint8Array {
    return withoutVersion(userKey(this.#family, key));
  }

  async load(): Promise<void> {
    const next = await this.#pages.next();
    this.#page = next.done === true ? [] : next.value;
  }

  takeUpTo(bound: Uint8Array): readonly KeyValue[] {
    const page = this.#page;
    const end = firstWhere(0, page.length, (at) => compareKeys(this.boundOf(page[at] as KeyValue), bound) > 0);
    this.#page = page.slice(end);
    return page.slice(0, end);
  }

  async close(): Promise<void> {
    await this.#pages.return?.();
  }
}
