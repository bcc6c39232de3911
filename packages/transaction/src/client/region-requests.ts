import type { CallOptions } from '@flotilla/client';
import type { CachedRegion, RegionCaller, RegionDirectory } from '@flotilla/client/routing';
import type { errorpb, kvrpcpb, MethodDefinition, metapb } from '@flotilla/protocol';
import { isKeyInRegion } from '@flotilla/region';
import { clusterKeyOf } from '../key-encoding.ts';

/** Every answer can tell that the region refused the request. */
export interface RegionResponse {
  readonly regionError: errorpb.Error | undefined;
}

/** A request for the regions of some items' keys. */
export interface GroupRequest<Item, Request, Response> {
  readonly name: string;
  readonly method: MethodDefinition<Request, Response>;
  /** The request for those items that one region holds. */
  readonly build: (items: readonly Item[], context: kvrpcpb.Context) => Request;
}

/** The answer of one region, with the items that it is for. */
export interface GroupAnswer<Item, Response> {
  readonly items: readonly Item[];
  readonly response: Response;
}

/** Something with a key of the cluster. */
export interface Placed {
  readonly clusterKey: Uint8Array;
}

/** The most items of one request, and roughly the most bytes: what a store takes at once, with room to spare. */
const maxGroupItems = 256;
const maxGroupBytes = 1024 * 1024;

/** Sends the requests of transactions to the regions of their keys. All of them may be repeated: a store notices. */
export class RegionRequests {
  readonly #caller: RegionCaller;
  readonly #directory: RegionDirectory;

  constructor(caller: RegionCaller, directory: RegionDirectory) {
    this.#caller = caller;
    this.#directory = directory;
  }

  /** Asks the region of one user's key. */
  async single<Request, Response extends RegionResponse>(
    name: string,
    key: Uint8Array,
    method: MethodDefinition<Request, Response>,
    build: (context: kvrpcpb.Context) => Request,
    options: CallOptions,
  ): Promise<Response> {
    return (await this.byClusterKey(name, clusterKeyOf(key), method, build, options)).response;
  }

  /** Asks the region of a key of the cluster; tells which region answered, too. */
  byClusterKey<Request, Response extends RegionResponse>(
    name: string,
    key: Uint8Array,
    method: MethodDefinition<Request, Response>,
    build: (context: kvrpcpb.Context, region: metapb.Region) => Request,
    options: CallOptions,
  ): Promise<{ readonly response: Response; readonly region: metapb.Region }> {
    return this.#caller.call({ name, key, isWrite: false, readPreference: 'leader', method, build }, options);
  }

  /**
   * Asks the region of the first item, for as many of the items as it holds. Which they are is looked at again for each attempt:
   * after a split fewer go along.
   */
  group<Item extends Placed, Request, Response extends RegionResponse>(
    items: readonly Item[],
    { build, method, name }: GroupRequest<Item, Request, Response>,
    options: CallOptions,
  ): Promise<GroupAnswer<Item, Response>> {
    let sent: readonly Item[] = [];
    const [first] = items as readonly [Item];
    const buildFor = (context: kvrpcpb.Context, region: metapb.Region): Request => {
      sent = items.filter(({ clusterKey }) => isKeyInRegion(clusterKey, region));
      return build(sent, context);
    };
    return this.byClusterKey(name, first.clusterKey, method, buildFor, options).then(({ response }) => ({
      items: sent,
      response,
    }));
  }

  /** Whether the items fit into one request to a region that is known. */
  isOnePart<Item extends Placed>(items: readonly Item[], sizeOf: (item: Item) => number): boolean {
    const known = items[0] === undefined ? undefined : this.#directory.cache.find(items[0].clusterKey);
    if (known === undefined || items.length > maxGroupItems) return false;
    let bytes = 0;
    for (const item of items) {
      if (!isKeyInRegion(item.clusterKey, known.region)) return false;
      bytes += sizeOf(item);
    }
    return bytes <= maxGroupBytes;
  }

  /** Parts items by the regions that hold them, as far as those are known, and so that each part fits into a request. */
  async partByRegion<Item extends Placed>(
    items: readonly Item[],
    sizeOf: (item: Item) => number,
    signal: AbortSignal,
  ): Promise<Item[][]> {
    const parts: Item[][] = [];
    const open = new Map<number, { readonly part: Item[]; bytes: number }>();
    let known: CachedRegion | undefined;
    for (const item of items) {
      const { clusterKey } = item;
      if (known === undefined || !isKeyInRegion(clusterKey, known.region)) {
        known = this.#directory.cache.find(clusterKey) ?? (await this.#directory.locate(clusterKey, signal));
      }
      const regionId = known?.region.id ?? 0;
      let group = open.get(regionId);
      const size = sizeOf(item);
      if (group === undefined || group.part.length >= maxGroupItems || group.bytes + size > maxGroupBytes) {
        group = { part: [], bytes: 0 };
        open.set(regionId, group);
        parts.push(group.part);
      }
      group.part.push(item);
      group.bytes += size;
    }
    return parts;
  }
}
