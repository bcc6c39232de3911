import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import { compareKeys, entriesPrefix, indexCatalogKey, indexJobsPrefix } from '@flotilla/region';
import type { ClientDependencies } from '@flotilla/txn-client';
import { clusterKeyOf, decodeCatalog, queueCollectionPrefix } from '@flotilla/txn-format';
import type { CollectionCallOptions } from './call-options.ts';
import { keyBehind } from './entries/entry-ranges.ts';
import { freshReader, withinTime } from './entries/timed-call.ts';

/** An estimate of what the entries of a collection, or the rows of an index, take on the disk of one replica. Old versions count until they are collected. */
export interface CollectionSize {
  readonly collection: string;
  readonly kind: 'collection' | 'queue' | 'index';
  /** The name of an index; absent for one that was dropped. */
  readonly index?: string | undefined;
  readonly approximateBytes: number;
}

/** The sizes of all collections that the user may read, in the order of their names, each followed by its indexes. */
export async function estimateSizes(
  deps: ClientDependencies,
  limits: CollectionCallOptions,
): Promise<CollectionSize[]> {
  const byCollection = await sumOverRegions(deps, limits);
  const indexed = [...byCollection].flatMap(([name, parts]) => (parts.size > (parts.has('') ? 1 : 0) ? name : []));
  const pairs =
    indexed.length === 0
      ? []
      : await withinTime(deps, limits, async (time) =>
          (await freshReader(deps, time)).getPairs(indexed.map(indexCatalogKey), () => time),
        );
  const catalogs = new Map(indexed.map((name, at) => [name, decodeCatalog(pairs[at]?.value)]));
  return [...byCollection.keys()].sort().flatMap((collection) =>
    Array.from(byCollection.get(collection) ?? [], ([id, approximateBytes]): CollectionSize => {
      if (id === '')
        return {
          collection,
          kind: collection.startsWith(queueCollectionPrefix) ? 'queue' : 'collection',
          approximateBytes,
        };
      const index = catalogs.get(collection)?.indexes.find((one) => one.id === id)?.name;
      return { collection, kind: 'index', index, approximateBytes };
    }),
  );
}

/** The bytes by collection, and by the id of an index or by '' for the entries, which come first. */
async function sumOverRegions(deps: ClientDependencies, limits: CollectionCallOptions) {
  const sums = new Map<string, Map<string, number>>();
  const end = clusterKeyOf(indexJobsPrefix);
  for (
    let next: Uint8Array | undefined = clusterKeyOf(entriesPrefix);
    next !== undefined && compareKeys(next, end) < 0;
  ) {
    const from: Uint8Array = next;
    const build = (context: kvrpcpb.Context) => kvrpcpb.EstimateSizesRequest.create({ context, from });
    const { region, response } = await withinTime(deps, limits, (time) =>
      deps.requests.byClusterKey('sizes', from, flotillapb.Transactions.kvEstimateSizes, build, time.options),
    );
    for (const { bytes, collection, indexId } of response.sizes) {
      const parts = sums.get(collection) ?? new Map<string, number>();
      sums.set(collection, parts.set(indexId, (parts.get(indexId) ?? 0) + bytes));
    }
    next = response.resumeKey.length > 0 ? response.resumeKey : keyBehind(region);
  }
  return sums;
}
