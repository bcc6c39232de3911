import { type CallOptions, firstChoice } from '@flotilla/client';
import type {
  Admission,
  CachedRegion,
  RegionAnswer,
  RegionCaller,
  RegionDirectory,
  RegionResponse,
} from '@flotilla/client/routing';
import { weightOf } from '@flotilla/client/routing';
import { kvrpcpb, type MethodDefinition, type metapb, tinykvpb } from '@flotilla/protocol';
import { isKeyInRegion } from '@flotilla/region';
import { clusterKeyOf } from '@flotilla/txn-format';
import { sessionOf } from '../nearby/nearby-session.ts';
import type { ReadFloor } from '../nearby/read-floor.ts';
import { noteAnswer, noteGet } from '../nearby/seen-answers.ts';
import type { CallTime } from '../time/call-time.ts';
import { Batching } from './batching.ts';

/** A request for the regions of some items' keys. */
export interface GroupRequest<Item, Request, Response> {
  readonly name: string;
  readonly method: MethodDefinition<Request, Response>;
  /** The request for those items that one region holds. */
  readonly build: (items: readonly Item[], context: kvrpcpb.Context, region: metapb.Region) => Request;
  /** Called for each attempt whose outcome is unknown. */
  readonly onUnknownOutcome?: () => void;
  /** The bytes of the items' values, if they have some. */
  readonly bytes?: number;
}

/** The answer of one region, with the items that it is for. */
export interface GroupAnswer<Item, Response> {
  readonly items: readonly Item[];
  readonly response: Response;
}

/** Something with a key of the cluster. */
export interface Routable {
  readonly clusterKey: Uint8Array;
}

/** A user's key with its key of the cluster. */
export interface PlacedKey extends Routable {
  readonly key: Uint8Array;
}

/** Pairs a user's key with its key in the cluster, by which requests are routed. */
export function routable({ key }: { readonly key: Uint8Array }): PlacedKey {
  return { key, clusterKey: clusterKeyOf(key) };
}

/** Another route for a request than that to its leader. Returns `undefined` for a request that it does not take. */
export type Detour = <Request, Response extends RegionResponse>(
  name: string,
  key: Uint8Array,
  method: MethodDefinition<Request, Response>,
  build: (context: kvrpcpb.Context, region: metapb.Region) => Request,
  options: CallOptions,
) => Promise<{ readonly response: Response; readonly region: metapb.Region }> | undefined;

const neverAborted = new AbortController().signal;

/** Sends the requests of transactions to the regions of their keys. All of them may be repeated: a store notices. */
export class RegionRequests {
  readonly #caller: RegionCaller;
  readonly #directory: RegionDirectory;
  readonly #floor: ReadFloor;
  readonly #detour: Detour | undefined;

  constructor(caller: RegionCaller, directory: RegionDirectory, detour?: Detour) {
    this.#caller = caller;
    this.#directory = directory;
    this.#floor = sessionOf(directory).floor;
    this.#detour = detour;
  }

  /** The same requests, of which some take a detour. */
  readingFrom(detour: Detour): RegionRequests {
    return new RegionRequests(this.#caller, this.#directory, detour);
  }

  /** Whether some requests go elsewhere than to leaders. */
  get hasDetour(): boolean {
    return this.#detour !== undefined;
  }

  get admission(): Admission {
    return this.#caller.admission;
  }

  /** Whether `getAtOnce` and `scanAtOnce` may answer anything. */
  get readsAtOnce(): boolean {
    return this.#caller.hasLeaderReads && this.#detour === undefined;
  }

  /** The answers for the first keys, as far as a leader in this process has them at once. There is at least one key. */
  getAtOnce(keys: readonly Uint8Array[], version: bigint): readonly kvrpcpb.GetResponse[] {
    const leader = this.#caller.localLeaderOf(clusterKeyOf(keys[0] as Uint8Array));
    const answers = leader?.reads.get(leader.context, keys, version) ?? [];
    answers.forEach((answer, at) => {
      noteGet(this.#floor, { key: keys[at] as Uint8Array, version }, answer);
    });
    return answers;
  }

  /** Scans in the region of a key of the cluster, if a leader in this process has the answer at once. */
  scanAtOnce(clusterKey: Uint8Array, scan: kvrpcpb.ScanRequest): RegionAnswer<kvrpcpb.ScanResponse> | undefined {
    const leader = this.#caller.localLeaderOf(clusterKey);
    const response = leader?.reads.scan({ ...scan, context: leader.context });
    if (leader === undefined || response === undefined) return undefined;
    noteAnswer(this.#floor, tinykvpb.TinyKv.kvScan, scan, response);
    return { region: leader.region, response };
  }

  /** Asks the region of one user's key. */
  async single<Request, Response extends RegionResponse>(
    name: string,
    key: Uint8Array,
    method: MethodDefinition<Request, Response>,
    build: (context: kvrpcpb.Context) => Request,
    options: CallOptions,
    onUnknownOutcome?: () => void,
  ): Promise<Response> {
    return (await this.byClusterKey(name, clusterKeyOf(key), method, build, options, onUnknownOutcome)).response;
  }

  /** Asks the region of a key of the cluster; tells which region answered, too. `weight` is that of a `RegionRequest`. */
  byClusterKey<Request, Response extends RegionResponse>(
    name: string,
    key: Uint8Array,
    method: MethodDefinition<Request, Response>,
    build: (context: kvrpcpb.Context, region: metapb.Region) => Request,
    options: CallOptions,
    onUnknownOutcome?: () => void,
    weight?: number,
  ): Promise<{ readonly response: Response; readonly region: metapb.Region }> {
    const elsewhere = this.#detour?.(name, key, method, build, options);
    if (elsewhere !== undefined) return elsewhere;
    let sent: Request;
    const buildAndKeep = (context: kvrpcpb.Context, region: metapb.Region): Request => {
      sent = build(context, region);
      return sent;
    };
    return this.#caller.callFor(
      (response: Response, _request: unknown, region: metapb.Region) => {
        noteAnswer(this.#floor, method, sent, response);
        return { response, region };
      },
      { name, key, isWrite: false, readPreference: 'leader', method, weight, build: buildAndKeep, onUnknownOutcome },
      options,
    );
  }

  /**
   * Asks the region of the first item, for as many of the items as it holds. Which they are is looked at again for each attempt:
   * after a split fewer go along.
   */
  group<Item extends Routable, Request, Response extends RegionResponse>(
    items: readonly Item[],
    { build, bytes, method, name, onUnknownOutcome }: GroupRequest<Item, Request, Response>,
    options: CallOptions,
  ): Promise<GroupAnswer<Item, Response>> {
    let sent: readonly Item[] = [];
    const [first] = items as readonly [Item];
    const buildFor = (context: kvrpcpb.Context, region: metapb.Region): Request => {
      const isHere = ({ clusterKey }: Item): boolean => isKeyInRegion(clusterKey, region);
      sent = items.every(isHere) ? items : items.filter(isHere);
      return build(sent, context, region);
    };
    const weight = weightOf(items.length, bytes);
    return this.byClusterKey(name, first.clusterKey, method, buildFor, options, onUnknownOutcome, weight).then(
      ({ response }) => ({
        items: sent,
        response,
      }),
    );
  }

  /** Sends a request for all items of a batch, to several regions in a row if the batch's region has split. Answers are not looked at. */
  async sendAll<Item extends Routable, Request, Response extends RegionResponse>(
    batch: readonly Item[],
    request: GroupRequest<Item, Request, Response>,
    options: CallOptions,
  ): Promise<void> {
    for (let open = batch; open.length > 0;) open = without(open, (await this.group(open, request, options)).items);
  }

  /** The context of a request to the leader of an item's region, if the client knows that leader. */
  leaderOf({ clusterKey }: Routable): kvrpcpb.Context | undefined {
    const known = this.#directory.cache.find(clusterKey);
    if (known?.leader === undefined) return undefined;
    return kvrpcpb.Context.create({
      regionId: known.region.id,
      regionEpoch: known.region.regionEpoch,
      peer: known.leader,
    });
  }

  /** The region of a key of the cluster, if the client has it in its cache. */
  knownRegionOf(key: Uint8Array): metapb.Region | undefined {
    return this.#directory.cache.find(key)?.region;
  }

  /** The region of a key of the cluster with the peer that the client takes for its leader, if the region is cached. */
  knownLeaderOf(key: Uint8Array): { readonly region: metapb.Region; readonly leader: metapb.Peer } | undefined {
    const known = this.#directory.cache.find(key);
    const leader = known && firstChoice(known);
    return known && leader && { region: known.region, leader };
  }

  /** The region of a key of the cluster, as far as the client knows. */
  async regionOf(key: Uint8Array, signal: AbortSignal = neverAborted): Promise<metapb.Region | undefined> {
    return (await this.#directory.locate(key, signal))?.region;
  }

  /** Groups items by the regions that hold them, so that each batch fits into a request. Waits only for regions that are not cached. */
  batchByRegion<Item extends Routable>(
    items: readonly Item[],
    sizeOf: (item: Item) => number,
    time?: CallTime,
    maxItems?: number,
  ): Item[][] | Promise<Item[][]> {
    const batching = new Batching(sizeOf, maxItems);
    if (this.#batchKnown(items, 0, batching) === items.length) return batching.batches;
    const batch = () => this.#batchAll(items, new Batching(sizeOf, maxItems));
    return time?.askScheduler('the scheduler to tell the regions', batch) ?? batch();
  }

  /** Returns the position of the first item whose region is not cached. */
  #batchKnown<Item extends Routable>(items: readonly Item[], from: number, batching: Batching<Item>): number {
    let known: CachedRegion | undefined;
    for (let at = from; at < items.length; at += 1) {
      const item = items[at] as Item;
      const { clusterKey } = item;
      if (known === undefined || !isKeyInRegion(clusterKey, known.region))
        known = this.#directory.cache.find(clusterKey);
      if (known === undefined) return at;
      batching.add(item, known.region.id);
    }
    return items.length;
  }

  async #batchAll<Item extends Routable>(items: readonly Item[], batching: Batching<Item>): Promise<Item[][]> {
    for (
      let at = this.#batchKnown(items, 0, batching);
      at < items.length;
      at = this.#batchKnown(items, at + 1, batching)
    ) {
      const item = items[at] as Item;
      batching.add(item, (await this.#directory.locate(item.clusterKey, neverAborted))?.region.id ?? 0);
    }
    return batching.batches;
  }
}

/** The items that are left when `done`, which are some of them, have been answered. */
export function without<Item>(items: readonly Item[], done: readonly Item[]): readonly Item[] {
  if (done.length === items.length) return [];
  const answered = new Set(done);
  return items.filter((item) => !answered.has(item));
}
