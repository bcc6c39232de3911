import { DamageError } from '@flotilla/engine';
import { errorpb, kvrpcpb, type metapb } from '@flotilla/protocol';
import { epochOf } from '@flotilla/region';
import { assert } from '@flotilla/runtime';
import { clusterKeyOf, laterOf, momentOf, mostMsBetween, renewalPeriodMs, userKeyOf } from '@flotilla/txn-format';
import { followRow, followRows, type ReadAtOnce } from '../indexes/followed-rows.ts';
import { readSafePoint } from '../records/safe-point-record.ts';
import { checkReplica, type NamedKeys } from '../region-check.ts';
import { contextOf, type RegionSteps } from '../region-steps.ts';
import type { RegionOutcome, ReplicaView } from '../region-storage.ts';
import { spanOfRequest, spanOfScan } from '../request-span.ts';
import type { TransactionCounts } from '../transaction-stats.ts';
import { establishWatermark } from '../watermark-round.ts';
import { type ReplicaReading, ReplicaRecords } from './replica-records.ts';
import { ageAt, versionFor } from './replica-version.ts';
import { maxRoundMs, type ReplicaWatermark, ReplicaWatermarks } from './replica-watermarks.ts';

/** How a follower reaches the leaders on other stores. */
export interface WatermarkSource {
  /** Asks the peer that the request's context names. Resolves with `undefined` if no answer comes in time. */
  ask(request: kvrpcpb.WatermarkRequest, timeoutMs: number): Promise<kvrpcpb.WatermarkResponse | undefined>;
  close(): void;
}

type Response = kvrpcpb.NearbyReadResponse;

const { create } = kvrpcpb.NearbyReadResponse;
const busy = (reason: string) =>
  errorpb.Error.create({ message: reason, serverIsBusy: errorpb.ServerIsBusy.create({ reason }) });
const notRecentEnough = busy('the replica cannot promise a snapshot that is recent enough');
const damaged = busy('the replica is damaged');
const noKey = new Uint8Array(0);

/**
 * Answers the reads that allow a stale snapshot, from any replica of a store, and gives the watermarks of the regions that the store leads.
 *
 * Invariant: a replica reads at a timestamp only once it has applied the entry of a watermark that reaches the timestamp, in the same
 * version of the region. Its data then have what a leader would find at that timestamp.
 */
export class NearbyReads {
  readonly #steps: RegionSteps;
  readonly #counts: TransactionCounts;
  readonly #source: WatermarkSource | undefined;
  /** By region. */
  readonly #regions = new Map<number, { readonly context: kvrpcpb.Context; readonly watermarks: ReplicaWatermarks }>();
  /** At this many regions, those that the store no longer has are forgotten. */
  #pruneAt = 64;
  #isClosed = false;

  constructor(steps: RegionSteps, counts: TransactionCounts, source: WatermarkSource | undefined) {
    this.#steps = steps;
    this.#counts = counts;
    this.#source = source;
  }

  async read(request: kvrpcpb.NearbyReadRequest): Promise<Response> {
    const response = await this.#answer(request).catch((error: unknown) => {
      if (error instanceof DamageError) return create({ regionError: damaged });
      throw error;
    });
    if (request.isProbe) return response;
    if (response.regionError !== undefined || response.needsLeader) this.#counts.add('nearbyRefusals');
    else this.#counts.add('nearbyReads');
    if (response.hasWaited) this.#counts.add('nearbyWaits');
    return response;
  }

  /** A new watermark of a region that the store leads. */
  async watermark(request: kvrpcpb.WatermarkRequest): Promise<kvrpcpb.WatermarkResponse> {
    const steps = this.#steps;
    const context = contextOf(request);
    const { create } = kvrpcpb.WatermarkResponse;
    const before = steps.enter(request, {});
    if (before.type === 'refused') return create({ regionError: before.error });
    const { endKey, startKey } = before.value;
    const range = { startKey: userKeyOf(startKey) ?? noKey, endKey: userKeyOf(endKey) ?? noKey };
    const [upTo] = await Promise.all([
      establishWatermark(steps, context, range, true),
      steps.prepared(context, before),
    ]);
    if (upTo.type === 'refused') return create({ regionError: upTo.error });
    const after = steps.withSafePoint(steps.storage.view(context));
    if (after.type === 'refused') return create({ regionError: after.error });
    this.#counts.add('watermarks');
    const { appliedIndex: logIndex = 0 } = after.value;
    after.value.announceApplied?.();
    const safePoint = steps.knowledge.safePoint(after.value);
    return create({ upTo: upTo.value, logIndex, safePoint, nowMs: steps.nowMs() });
  }

  close(): void {
    this.#isClosed = true;
    for (const { watermarks } of this.#regions.values()) watermarks.close();
    this.#source?.close();
  }

  async #answer(request: kvrpcpb.NearbyReadRequest): Promise<Response> {
    const { isFixed, isProbe, maxStaleMs, preferredAgeMs } = request;
    const { runtime, storage } = this.#steps;
    const context = contextOf(request);
    const named = namedIn(request);
    let seen = checkReplica(storage, context, named);
    if (seen.type === 'refused') return create({ regionError: seen.error });
    if (this.#isClosed) return create({ regionError: notRecentEnough });
    const news = isProbe ? newsOfReplicas(seen.value, context) : undefined;
    if (news !== undefined) return create({ regionError: news });
    if (named.keys !== undefined) seen.value.meter?.noteRequest('read', named.keys, spanOfRequest);
    if (named.ranges !== undefined) seen.value.meter?.noteRequest('scan', named.ranges, spanOfScan);
    const watermarks = this.#watermarksOf(seen.value, context);
    const arrival = { at: momentOf(runtime.clock), round: watermarks.nextRound };
    watermarks.keepRenewing(renewalPeriodMs(maxStaleMs));
    for (let hasWaited = false; ; hasWaited = true) {
      const view = seen.value;
      const watermark = watermarks.usableIn(view);
      const isLastLook = isProbe || watermarks.isStuck || (watermark?.round ?? 0) >= arrival.round;
      if (watermark !== undefined) {
        const safePoint = safePointOf(view, watermark);
        const maxAgeMs = isLastLook ? maxStaleMs : Math.min(maxStaleMs, preferredAgeMs);
        const version = versionFor(request, arrival, watermark, { maxAgeMs, safePoint });
        if (version !== undefined) {
          assert(version >= request.minVersion, "a nearby read is not older than its client's floor");
          const records = this.#recordsOf({ view, version, safePoint }, watermark);
          const answer = await this.#readRecords(request, records, this.#readerOfReplicas(view, version, maxStaleMs));
          return create({ version, watermark: watermark.upTo, ageMs: ageAt(arrival, watermark), hasWaited, ...answer });
        }
        if (isFixed && request.version < safePoint) return create({ needsLeader: true, hasWaited });
      }
      watermarks.want(arrival.round);
      if (isLastLook) return create({ regionError: isProbe ? undefined : notRecentEnough, hasWaited });
      await watermarks.news();
      seen = checkReplica(storage, context, named);
      if (seen.type === 'refused') return create({ regionError: seen.error, hasWaited: true });
    }
  }

  #recordsOf(reading: Omit<ReplicaReading, 'leaderNowMs'>, watermark: ReplicaWatermark): ReplicaRecords {
    const { askedAt, logIndex, nowMs, upTo } = watermark;
    const { safePoint, version, view } = reading;
    assert(logIndex <= view.appliedIndex, "a replica reads only once it has applied its watermark's entry");
    assert(safePoint <= version && version <= upTo, 'a replica reads between the safe point and its watermark');
    const leaderNowMs = nowMs + mostMsBetween(askedAt, momentOf(this.#steps.runtime.clock));
    return new ReplicaRecords(this.#steps, { ...reading, leaderNowMs });
  }

  async #readRecords(
    { count, get, scan }: kvrpcpb.NearbyReadRequest,
    records: ReplicaRecords,
    readFollowed: ReadAtOnce,
  ): Promise<Partial<Response>> {
    if (get !== undefined) {
      const row = await records.get(get);
      if (row === undefined || get.withEntry !== true) return answerIn('get', row);
      return { get: { ...row, followed: followRow(this.#steps, get.key, row, readFollowed) } };
    }
    if (scan === undefined) return count === undefined ? {} : answerIn('count', await records.count(count));
    const page = await records.scan(scan);
    if (page === undefined || !(scan.withCatalog || scan.withEntries)) return answerIn('scan', page);
    return { scan: { ...page, followed: followRows(this.#steps, scan, page, readFollowed) } };
  }

  /** Reads the keys to which the rows of a lookup lead, in every region that this store can answer for at once. All reads are of one turn. */
  #readerOfReplicas({ regionAt }: ReplicaView, version: bigint, maxStaleMs: number): ReadAtOnce {
    let byRegion: Map<metapb.Region, ReplicaRecords | undefined> | undefined;
    return (key) => {
      const region = regionAt(clusterKeyOf(key));
      if (region === undefined) return undefined;
      byRegion ??= new Map();
      if (!byRegion.has(region)) byRegion.set(region, this.#recordsAt(region, version, maxStaleMs));
      return byRegion.get(region)?.getAtOnce(key);
    };
  }

  /** The records of a region at a timestamp; `undefined` unless the replica has a watermark that reaches it. */
  #recordsAt(
    { id: regionId, regionEpoch }: metapb.Region,
    version: bigint,
    maxStaleMs: number,
  ): ReplicaRecords | undefined {
    const context = kvrpcpb.Context.create({ regionId, regionEpoch });
    const seen = this.#viewOf(context);
    if (seen.type === 'refused' || this.#isClosed) return undefined;
    const view = seen.value;
    const watermarks = this.#watermarksOf(view, context);
    watermarks.keepRenewing(renewalPeriodMs(maxStaleMs));
    const watermark = watermarks.usableIn(view);
    if (watermark === undefined || watermark.upTo < version) return undefined;
    const safePoint = safePointOf(view, watermark);
    return version < safePoint ? undefined : this.#recordsOf({ view, version, safePoint }, watermark);
  }

  #watermarksOf({ regionId, version }: ReplicaView, context: kvrpcpb.Context): ReplicaWatermarks {
    const known = this.#regions.get(regionId)?.watermarks;
    if (known?.version === version) return known;
    known?.close();
    if (this.#regions.size >= this.#pruneAt) this.#prune();
    const watermarks = new ReplicaWatermarks(version, {
      runtime: this.#steps.runtime,
      view: () => this.#viewOf(context),
      ask: (view) => this.#askLeader(view, context),
    });
    this.#regions.set(regionId, { context, watermarks });
    return watermarks;
  }

  #viewOf(context: kvrpcpb.Context): RegionOutcome<ReplicaView> {
    return checkReplica(this.#steps.storage, context, {});
  }

  async #askLeader(
    { isLeader, leader: peer, regionId }: ReplicaView,
    { regionEpoch }: kvrpcpb.Context,
  ): Promise<kvrpcpb.WatermarkResponse | undefined> {
    if (peer === undefined) return undefined;
    const request = { context: kvrpcpb.Context.create({ regionId, regionEpoch, peer }) };
    try {
      const answer = await (isLeader ? this.watermark(request) : this.#source?.ask(request, maxRoundMs));
      return answer?.regionError === undefined ? answer : undefined;
    } catch (error) {
      this.#steps.runtime.logger.debug('a replica has got no watermark', { regionId, error });
      return undefined;
    }
  }

  #prune(): void {
    for (const [regionId, { context, watermarks }] of this.#regions) {
      if (this.#viewOf(context).type === 'done') continue;
      watermarks.close();
      this.#regions.delete(regionId);
    }
    this.#pruneAt = 2 * this.#regions.size + 64;
  }
}

/** Tells a client that the region has other replicas than it knows. No read or write is refused for that, so only a probe finds it out. */
function newsOfReplicas(view: ReplicaView, { regionEpoch }: kvrpcpb.Context): errorpb.Error | undefined {
  const region = view.regionAt(view.startKey);
  if (region === undefined || epochOf(region).confVer <= (regionEpoch?.confVer ?? 0)) return undefined;
  return errorpb.Error.create({
    message: 'the region has other replicas',
    epochNotMatch: { currentRegions: [region] },
  });
}

/** A garbage collection that began after the watermark has written its safe point before it removed anything. */
function safePointOf(view: ReplicaView, watermark: ReplicaWatermark): bigint {
  return laterOf(watermark.safePoint, readSafePoint(view).safePoint);
}

function answerIn<Field extends keyof Response>(field: Field, answer: Response[Field]): Partial<Response> {
  return answer === undefined ? { needsLeader: true } : { [field]: answer };
}

function namedIn({ count, get, scan }: kvrpcpb.NearbyReadRequest): NamedKeys {
  if (get !== undefined) return { keys: [get.key] };
  const range = scan ?? count;
  return range === undefined ? {} : { ranges: [{ startKey: range.startKey, endKey: range.endKey ?? noKey }] };
}
