import { dataRange, type Engine, userKey } from '@flotilla/engine';
import { kvrpcpb } from '@flotilla/protocol';
import {
  collectionPrefix,
  compareKeys,
  entriesPrefix,
  hasPrefix,
  indexCatalogKey,
  indexJobsPrefix,
  indexOfRow,
  type KeyRange,
  prefixEnd,
  splitEntryKey,
  successorOf,
} from '@flotilla/region';
import { assert, type Clock } from '@flotilla/runtime';
import { clusterKeyOf, keyAfterVersions, rowsPrefixOf, userKeyOf } from '@flotilla/txn-format';
import { checkRegion } from './region-check.ts';
import type { RegionStorage } from './region-storage.ts';
import type { KeyRights } from './verified-resolution.ts';

/** Locks come and go. */
const families = ['default', 'write', 'history'] as const;
/** A seek reads about a block, in which it finds several small collections at once. */
const seekLimits = { limit: 32, maxBytes: 4_096 };
const sizesPerAnswer = 256;
/** The sizes of the whole store are used again for so many times as long as they took. */
const reuseRatio = 50;
const longestReuseMs = 300_000;
/** All entries and rows, as keys of the cluster. */
const everything: KeyRange = { startKey: clusterKeyOf(entriesPrefix), endKey: clusterKeyOf(indexJobsPrefix) };

/** The entries of a collection or the rows of an index, from one key of the cluster up to another. */
interface PlacedPart {
  readonly collection: string;
  readonly indexId: string;
  readonly start: Uint8Array;
  readonly behind: Uint8Array;
}

/**
 * What collections and indexes take in a store's database, with their old versions. Each costs at most one seek, which finds its name, and LevelDB's
 * estimates for its range. Nothing is scanned.
 */
export class StoredSizes {
  readonly #engine: Engine | undefined;
  readonly #storage: RegionStorage;
  readonly #clock: Clock;
  #ofStore: { readonly sizes: Promise<kvrpcpb.StoredSize[]>; untilMs: number } | undefined;

  constructor(engine: Engine | undefined, storage: RegionStorage, clock: Clock) {
    this.#engine = engine;
    this.#storage = storage;
    this.#clock = clock;
  }

  /** The answer names no collection that the sender may not read, not even in its `resumeKey`. */
  async ofRegion(
    { context = kvrpcpb.Context.create(), from }: kvrpcpb.EstimateSizesRequest,
    sender?: KeyRights,
  ): Promise<kvrpcpb.EstimateSizesResponse> {
    const { create } = kvrpcpb.EstimateSizesResponse;
    const region = checkRegion(this.#storage, context, {});
    if (region.type === 'refused') return create({ regionError: region.error });
    const { endKey, startKey } = region.value;
    const range = {
      startKey: laterOf(laterOf(from, startKey), everything.startKey),
      endKey: endKey.length === 0 ? everything.endKey : earlierOf(endKey, everything.endKey),
    };
    // The catalog belongs to those who have the whole collection.
    const isShown = (collection: string): boolean => sender?.mayRead(indexCatalogKey(collection)) !== false;
    const sizes: kvrpcpb.StoredSize[] = [];
    for await (const { behind, size } of this.#walk(range, isShown))
      if (sizes.push(size) === sizesPerAnswer) return create({ sizes, resumeKey: behind });
    return create({ sizes });
  }

  /** The sizes of all replicas here. */
  ofStore(): Promise<kvrpcpb.StoredSize[]> {
    const beganMs = this.#clock.monotonicMs();
    if (this.#ofStore !== undefined && beganMs < this.#ofStore.untilMs) return this.#ofStore.sizes;
    const gather = async (): Promise<kvrpcpb.StoredSize[]> => {
      const sizes: kvrpcpb.StoredSize[] = [];
      for await (const { size } of this.#walk(everything, () => true)) sizes.push(size);
      return sizes;
    };
    const latest = { sizes: gather(), untilMs: Number.POSITIVE_INFINITY };
    this.#ofStore = latest;
    return latest.sizes.finally(() => {
      const nowMs = this.#clock.monotonicMs();
      latest.untilMs = nowMs + Math.min(longestReuseMs, reuseRatio * (nowMs - beganMs));
    });
  }

  async *#walk({ endKey, startKey }: KeyRange, isShown: (collection: string) => boolean) {
    const engine = this.#engine;
    assert(engine !== undefined, 'a store that is asked for sizes has its database');
    const buffered = await engine.space?.bufferedBytes?.();
    const estimate = async ({ behind, collection, indexId, start }: PlacedPart) => {
      const ranges = families.map((family) => dataRange(family, start, behind));
      const inTables = await Promise.all(ranges.map((range) => engine.approximateSize(range)));
      const bytes = ranges.reduce((sum, range, at) => sum + (inTables[at] ?? 0) + (buffered?.(range) ?? 0), 0);
      return { size: { collection, indexId, bytes }, behind };
    };
    for (let from = startKey; compareKeys(from, endKey) < 0;) {
      const heads = await engine.scan({ ...dataRange('write', from, endKey), ...seekLimits });
      if (heads.length === 0) return;
      const parts: PlacedPart[] = [];
      for (const head of heads) {
        const found = userKey('write', head.key);
        if (compareKeys(found, from) < 0) continue;
        const key = userKeyOf(found);
        const part = key && partOf(key);
        if (part === undefined) {
          from = laterOf(successorOf(found), key === undefined ? found : keyAfterVersions(clusterKeyOf(key)));
          continue;
        }
        const start = laterOf(from, clusterKeyOf(part.prefix));
        from = earlierOf(endKey, clusterKeyOf(prefixEnd(part.prefix)));
        if (isShown(part.collection)) parts.push({ ...part, start, behind: from });
      }
      yield* await Promise.all(parts.map(estimate));
    }
  }
}

/** The entries or the index to which a key belongs, with the prefix of all their keys. */
function partOf(key: Uint8Array) {
  const row = indexOfRow(key);
  if (row !== undefined)
    return { collection: row.collection, indexId: row.id, prefix: rowsPrefixOf(row.collection, row.id) };
  const collection = splitEntryKey(key)?.name;
  if (collection === undefined) return undefined;
  const prefix = collectionPrefix(collection);
  return hasPrefix(key, prefix) ? { collection, indexId: '', prefix } : undefined;
}

function laterOf(left: Uint8Array, right: Uint8Array): Uint8Array {
  return compareKeys(left, right) >= 0 ? left : right;
}

function earlierOf(left: Uint8Array, right: Uint8Array): Uint8Array {
  return compareKeys(left, right) <= 0 ? left : right;
}
