// The gets and short scans that a snapshot's reader makes before it waits for any I/O travel together: one request to each store, with a
// part for each region that the store leads. A read without company travels as the plain `KvGet` or `KvScan` that it is.
//
// Invariant: each read ends as it would have ended alone. What a store leaves unanswered is asked again, and after a refusal that one
// read may have caused, each read goes by itself.
import { currentCall, withinCall } from '@flotilla/client';
import { type RegionAnswer, weightOf, weightOfRange } from '@flotilla/client/routing';
import { flotillapb, kvrpcpb, type metapb, tinykvpb } from '@flotilla/protocol';
import { isKeyInRegion } from '@flotilla/region';
import { afterContinuations } from '@flotilla/runtime';
import { clusterKeyOf, holdsKey, leaderTimestamp, maxBatchGets, maxBatchScans } from '@flotilla/txn-format';
import type { ClientDependencies } from '../client/client-dependencies.ts';
import type { RegionRequests, Routable } from '../client/region-requests.ts';
import { toTransactionError } from '../input/transaction-error.ts';
import type { CallTime } from '../time/call-time.ts';

/** A read that waits for its answer. Its request has no context. */
interface Pending<Type, Request, Response> {
  readonly type: Type;
  readonly request: Request;
  readonly time: CallTime;
  /** The read's position in its caller's list. */
  readonly at: number;
  readonly resolve: (response: Response, region: metapb.Region, at: number) => void;
  readonly reject: (error: unknown) => void;
}

type Get = Pending<'get', kvrpcpb.GetRequest, kvrpcpb.GetResponse>;
type Scan = Pending<'scan', kvrpcpb.ScanRequest, kvrpcpb.ScanResponse> & Routable;
type Read = Get | Scan;

/** The reads of a request in one region. */
interface Part {
  readonly context: kvrpcpb.Context;
  readonly region: metapb.Region;
  readonly gets: Get[];
  readonly scans: Scan[];
}

/** A longer page is worth a request of its own, and would keep the other reads waiting. */
const maxSharedPairs = 256;
/** Reads share a request, and so its deadline, only if their own deadlines are this close. */
const deadlineSlackMs = 50;
/** The failures of a request that may be due to one of its reads. */
const refusals = new Set(['rejected', 'invalidArgument', 'damaged']);

const { kvGet, kvScan } = tinykvpb.TinyKv;
const { kvBatchRead } = flotillapb.Transactions;

/** Sends the reads of one snapshot. */
export class TurnReads {
  readonly #deps: ClientDependencies;
  #gathered: Read[] = [];

  constructor(deps: ClientDependencies) {
    this.#deps = deps;
  }

  /** Resolves with the responses in the order of the requests, of which there is at least one. Rejects at the first failure. */
  getAll(requests: readonly kvrpcpb.GetRequest[], time: CallTime): Promise<kvrpcpb.GetResponse[]> {
    return new Promise((resolveAll, reject) => {
      const responses = new Array<kvrpcpb.GetResponse>(requests.length);
      let open = requests.length;
      const resolve: Get['resolve'] = (response, _region, at) => {
        responses[at] = response;
        open -= 1;
        if (open === 0) resolveAll(responses);
      };
      requests.forEach((request, at) => {
        this.#add({ type: 'get', request, time, at, resolve, reject });
      });
    });
  }

  /** Scans in the region of `clusterKey`. */
  scan(
    clusterKey: Uint8Array,
    request: kvrpcpb.ScanRequest,
    time: CallTime,
  ): Promise<RegionAnswer<kvrpcpb.ScanResponse>> {
    return new Promise((resolveAnswer, reject) => {
      const resolve: Scan['resolve'] = (response, region) => resolveAnswer({ region, response });
      this.#add({ type: 'scan', clusterKey, request, time, at: 0, resolve, reject });
    });
  }

  #add(read: Read): void {
    const { requests, runtime } = this.#deps;
    const isApart =
      read.type === 'scan' && (read.request.limit > maxSharedPairs || read.request.version === leaderTimestamp);
    if (isApart || requests.hasDetour) this.#sendAlone(read);
    else if (this.#gathered.push(read) === 1) {
      // The callbacks of a turn share an asynchronous context, which may be that of another call.
      const call = currentCall();
      afterContinuations(runtime.timers, () => withinCall(call, () => this.#flush()));
    }
  }

  #flush(): void {
    let reads = this.#gathered;
    this.#gathered = [];
    if (reads.length === 1) {
      this.#sendAlone(reads[0] as Read);
      return;
    }
    while (reads.length > 0) {
      const [{ time }] = reads as [Read];
      const others = reads.filter((read) => !endsWith(read.time, time));
      this.#sendByStore(others.length === 0 ? reads : reads.filter((read) => endsWith(read.time, time)));
      reads = others;
    }
  }

  #sendByStore(reads: readonly Read[]): void {
    const byStore = new Map<number, Read[]>();
    const unplaced: Read[] = [];
    let known: ReturnType<RegionRequests['knownLeaderOf']>;
    for (const read of reads) {
      if (known === undefined || !liesIn(read, known.region)) known = this.#deps.requests.knownLeaderOf(routeOf(read));
      const storeId = known?.leader.storeId;
      if (storeId === undefined) unplaced.push(read);
      else if (byStore.get(storeId)?.push(read) === undefined) byStore.set(storeId, [read]);
    }
    for (const ofStore of byStore.values()) this.#sendAll(ofStore);
    if (unplaced.length > 0) void this.#sendByRegion(unplaced);
  }

  /** Gives each region a request of its own, whose retries find the region's leader. */
  async #sendByRegion(reads: readonly Read[]): Promise<void> {
    const [{ time }] = reads as [Read];
    let batches: readonly (readonly Read[])[];
    try {
      const routed = reads.map((read) => ({ ...read, clusterKey: routeOf(read) }));
      batches = await this.#deps.requests.batchByRegion(routed, () => 0, time);
    } catch {
      // Each read meets the failure by itself, unless its region is known.
      batches = reads.map((read) => [read]);
    }
    for (const batch of batches) this.#sendAll(batch);
  }

  /** Sends reads in as few requests as a store's limits allow. */
  #sendAll(reads: readonly Read[]): void {
    let from = 0;
    let scans = 0;
    reads.forEach(({ type }, at) => {
      if (type === 'scan' ? scans === maxBatchScans : at - from - scans === maxBatchGets) {
        void this.#send(reads.slice(from, at));
        from = at;
        scans = 0;
      }
      if (type === 'scan') scans += 1;
    });
    void this.#send(from === 0 ? reads : reads.slice(from));
  }

  /** Sends reads to the leader of the first one's region. Which others go along is looked at again for each attempt. */
  async #send(reads: readonly Read[]): Promise<void> {
    const [first] = reads as [Read];
    if (reads.length === 1) return this.#sendAlone(first);
    const { requests } = this.#deps;
    let parts: readonly Part[] = [];
    let rest: Read[] = [];
    const build = (context: kvrpcpb.Context, region: metapb.Region) => {
      ({ parts, rest } = this.#partsOf(reads, context, region));
      const [own, ...further] = parts.map((part) => ({
        context: part.context,
        gets: part.gets.map(({ request }) => request),
        scans: part.scans.map(({ request }) => request),
      }));
      return kvrpcpb.BatchReadRequest.create({ ...own, further });
    };
    const weight = weightOf(reads.reduce((keys, read) => keys + (read.type === 'get' ? 1 : read.request.limit / 8), 0));
    try {
      const { options } = first.time;
      const asked = requests.byClusterKey(first.type, routeOf(first), kvBatchRead, build, options, undefined, weight);
      const { regions } = (await asked).response;
      for (const [at, { gets, region, scans }] of parts.entries()) {
        rest.push(...answer(gets, regions[at]?.gets, region), ...answer(scans, regions[at]?.scans, region));
      }
    } catch (error) {
      const isRefused = refusals.has(toTransactionError(error).code);
      for (const read of reads) {
        if (isRefused) this.#sendAlone(read);
        else read.reject(error);
      }
      return;
    }
    if (rest.length === reads.length) for (const read of rest) this.#sendAlone(read);
    else if (rest.length > 0) await this.#sendByRegion(rest);
  }

  /** Sorts reads into the part of the region that is asked, those of other regions with a leader on the same store, and the rest. */
  #partsOf(reads: readonly Read[], context: kvrpcpb.Context, region: metapb.Region) {
    const parts: Part[] = [{ context, region, gets: [], scans: [] }];
    const rest: Read[] = [];
    for (const read of reads) {
      let part = partWith(read, parts);
      const known = part === undefined ? this.#deps.requests.knownLeaderOf(routeOf(read)) : undefined;
      if (known !== undefined && known.leader.storeId === context.peer?.storeId) {
        const { id: regionId, regionEpoch } = known.region;
        part = {
          context: { ...context, regionId, regionEpoch, peer: known.leader },
          region: known.region,
          gets: [],
          scans: [],
        };
        parts.push(part);
      }
      if (part === undefined) rest.push(read);
      else if (read.type === 'get') part.gets.push(read);
      else part.scans.push(read);
    }
    return { parts, rest };
  }

  #sendAlone(read: Read): void {
    const { requests } = this.#deps;
    const { time } = read;
    const clusterKey = routeOf(read);
    if (read.type === 'get') {
      const build = (context: kvrpcpb.Context) => ({ ...read.request, context });
      requests
        .byClusterKey('get', clusterKey, kvGet, build, time.options)
        .then(({ region, response }) => read.resolve(response, region, read.at), read.reject);
      return;
    }
    const build = (context: kvrpcpb.Context) => ({ ...read.request, context });
    const weight = weightOfRange(read.request.limit);
    requests
      .byClusterKey('scan', clusterKey, kvScan, build, time.options, undefined, weight)
      .then(({ region, response }) => read.resolve(response, region, read.at), read.reject);
  }
}

/** The key of the cluster by which a read finds its region. Most gets go along with another, and never need that key. */
function routeOf(read: Read): Uint8Array {
  return read.type === 'get' ? clusterKeyOf(read.request.key) : read.clusterKey;
}

function liesIn(read: Read, region: metapb.Region): boolean {
  return read.type === 'get' ? holdsKey(region, read.request.key) : isKeyInRegion(read.clusterKey, region);
}

function partWith(read: Read, parts: readonly Part[]): Part | undefined {
  for (const part of parts) if (liesIn(read, part.region)) return part;
  return undefined;
}

/** Gives reads their answers, and returns the reads that have none. */
function answer<One extends Read>(
  reads: readonly One[],
  responses: readonly (kvrpcpb.GetResponse | kvrpcpb.ScanResponse)[] | undefined = [],
  region: metapb.Region,
): readonly One[] {
  reads.forEach(({ at, resolve }, place) => {
    if (place < responses.length) resolve(responses[place] as never, region, at);
  });
  return reads.slice(responses.length);
}

/** Whether two calls are cancelled together, and have about the same deadline. */
function endsWith({ options: one }: CallTime, { options: other }: CallTime): boolean {
  const apartMs = Math.abs((one.sinceMs ?? 0) - (other.sinceMs ?? 0));
  return one.signal === other.signal && one.timeoutMs === other.timeoutMs && apartMs <= deadlineSlackMs;
}
