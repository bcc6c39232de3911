import { flotillapb, type LeadHistory, type MethodDefinition, type metapb, schedulerpb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import type { Links, Runtime } from '@flotilla/runtime';
import { type Observable, Subject } from 'rxjs';
import type { BootstrapOutcome, RegionWithLeader, RosterFields, SchedulerClient } from '../scheduler-client.ts';
import { isSchedulerError, SchedulerError } from '../scheduler-error.ts';
import { checkSplitCount } from '../split-exchange.ts';
import { checkTimestampCount } from '../timestamp-count.ts';
import {
  type GrpcSchedulerClientConfig,
  type ResolvedClientConfig,
  resolveGrpcSchedulerClientConfig,
} from './grpc-client-config.ts';
import { type HeartbeatCounts, HeartbeatStream } from './heartbeat-stream.ts';
import { learnClusterId } from './learn-cluster-id.ts';
import { SchedulerConnection } from './scheduler-connection.ts';
import { TimestampCalls } from './timestamp-calls.ts';

/** Options of `GrpcSchedulerClient.connect`. */
export interface GrpcSchedulerClientOptions {
  /** Schedulers of one cluster, each `host:port`; the addresses of the other members are learned from them. */
  readonly endpoints: readonly string[];
  readonly runtime: Runtime;
  readonly config?: Partial<GrpcSchedulerClientConfig>;
  /** Gives up connecting. */
  readonly signal?: AbortSignal;
  /**
   * Whether the client is a node's, whose endpoints may be stale. Any other client refuses endpoints of different clusters, and goes on with the
   * cluster that is restored or recovered from its own; its `clusterId` changes then.
   */
  readonly isOfNode?: boolean | undefined;
  /** Hears each time that `connectTimeoutMs` has passed in vain. Connecting then goes on, over the connections that are being made. */
  readonly onUnreached?: ((error: SchedulerError) => void) | undefined;
}

/** A request without its header, which the client adds. */
type Body<Request> = Partial<Omit<Request, 'header'>>;

/** Regions in one answer to a scan; longer scans take several calls. */
const regionsPerPage = 1024;

/**
 * A client to schedulers in other processes. Each attempt has a deadline; calls that may be repeated without harm are repeated,
 * with growing pauses, while no scheduler can be reached. A bootstrap is not repeated before its outcome is looked up.
 */
export class GrpcSchedulerClient implements SchedulerClient {
  readonly #connection: SchedulerConnection;
  readonly #heartbeats: HeartbeatStream;
  readonly #timestamps: TimestampCalls;
  readonly #responses = new Subject<schedulerpb.RegionHeartbeatResponse>();
  readonly #runtime: Runtime;

  private constructor(connection: SchedulerConnection, runtime: Runtime, config: ResolvedClientConfig) {
    this.#connection = connection;
    this.#runtime = runtime;
    this.#timestamps = new TimestampCalls(connection, config);
    this.#heartbeats = new HeartbeatStream(connection, runtime, config, (answer) => this.#responses.next(answer));
  }

  /**
   * Reaches a scheduler and learns which cluster it serves; goes on trying for `connectTimeoutMs`.
   *
   * @throws {SchedulerError} with code `unavailable`, `cancelled`, `clusterIdMismatch`, or `invalidArgument` for an endpoint that is none.
   * @throws {GrpcSchedulerClientConfigError} when the configuration cannot be used.
   */
  static async connect(options: GrpcSchedulerClientOptions): Promise<GrpcSchedulerClient> {
    const { endpoints, runtime, signal } = options;
    const config = resolveGrpcSchedulerClientConfig(options.config);
    const connection = new SchedulerConnection(endpoints, runtime, config);
    try {
      await learnClusterId(connection, runtime, config, signal, options.isOfNode !== true, options.onUnreached);
      return new GrpcSchedulerClient(connection, runtime, config);
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  /**
   * A client of a cluster that is known already; it is there at once, without waiting for a scheduler, and refuses those of
   * any other cluster.
   *
   * @throws {SchedulerError} with code `invalidArgument` for an endpoint that is none.
   */
  static resume(options: GrpcSchedulerClientOptions, clusterId: number): GrpcSchedulerClient {
    const { endpoints, runtime } = options;
    const config = resolveGrpcSchedulerClientConfig(options.config);
    const connection = new SchedulerConnection(endpoints, runtime, config);
    connection.followMembers(clusterId);
    return new GrpcSchedulerClient(connection, runtime, config);
  }

  get clusterId(): number {
    return this.#connection.clusterId;
  }

  get endpoints(): readonly string[] {
    return this.#connection.endpoints;
  }

  get links(): Links {
    return this.#connection.links;
  }

  get regionHeartbeatResponses(): Observable<schedulerpb.RegionHeartbeatResponse> {
    return this.#responses;
  }

  /** Heartbeats sent and lost so far. */
  get heartbeatCounts(): HeartbeatCounts {
    return this.#heartbeats.counts;
  }

  /**
   * Asks for the bootstrap. When an attempt's outcome is unknown, it is looked up: the cluster is ours if its first region
   * has our region's id, which no other store was given.
   */
  async bootstrap(store: metapb.Store, region: metapb.Region, signal?: AbortSignal): Promise<BootstrapOutcome> {
    const startMs = this.#runtime.clock.monotonicMs();
    for (let failures = 0; ;) {
      if (failures > 0 && (await this.isBootstrapped(signal))) return this.#whoseCluster(region, signal);
      try {
        await this.#connection.call(schedulerpb.Scheduler.bootstrap, this.#bootstrapRequest(store, region), {
          signal,
          clusterId: this.clusterId,
          waitForReady: failures > 0,
        });
        return 'bootstrapped';
      } catch (error) {
        if (isSchedulerError(error, 'alreadyBootstrapped')) {
          return failures === 0 ? 'alreadyBootstrapped' : this.#whoseCluster(region, signal);
        }
        failures += 1;
        if (!this.#connection.isWorthAnother(error, failures, startMs)) throw error;
        await this.#connection.pause(failures, signal);
      }
    }
  }

  async isBootstrapped(signal?: AbortSignal): Promise<boolean> {
    return (await this.#ask(schedulerpb.Scheduler.isBootstrapped, {}, signal)).bootstrapped;
  }

  async allocId(signal?: AbortSignal, storeAddress = ''): Promise<number> {
    return (await this.#ask(schedulerpb.Scheduler.allocID, { storeAddress }, signal)).id;
  }

  async allocateTimestamps(count: number, signal?: AbortSignal): Promise<schedulerpb.Timestamp> {
    checkTimestampCount(count);
    return this.#connection.repeat(signal, () => this.#timestamps.allocate(count, signal));
  }

  async getGcSafePoint(signal?: AbortSignal): Promise<number> {
    return (await this.#ask(schedulerpb.Scheduler.getGCSafePoint, {}, signal)).safePoint;
  }

  async getLeadHistory(signal?: AbortSignal): Promise<LeadHistory> {
    return (await this.#ask(schedulerpb.Scheduler.getGCSafePoint, {}, signal)).leadHistory ?? [];
  }

  async getVersionLifetime(signal?: AbortSignal): Promise<number> {
    const listed = await this.#ask(flotillapb.Scheduling.listSettings, {}, signal);
    const seconds = listed.settings.find(({ name }) => name === 'versionLifetimeSec')?.value ?? 0;
    return Math.round(Number(seconds) * 1_000);
  }

  async changeVersionLifetime(lifetimeMs: number, signal?: AbortSignal): Promise<void> {
    const settings = [{ key: 'versionLifetimeSec', value: String(lifetimeMs / 1_000) }];
    await this.#ask(flotillapb.Scheduling.changeSettings, { settings, isDryRun: false }, signal);
  }

  async updateGcSafePoint(safePoint: number, signal?: AbortSignal): Promise<number> {
    return (await this.#ask(schedulerpb.Scheduler.updateGCSafePoint, { safePoint }, signal)).newSafePoint;
  }

  async putStore(store: metapb.Store, signal?: AbortSignal): Promise<void> {
    await this.#ask(schedulerpb.Scheduler.putStore, { store }, signal);
  }

  async getStore(storeId: number, signal?: AbortSignal): Promise<metapb.Store | undefined> {
    return (await this.#ask(schedulerpb.Scheduler.getStore, { storeId }, signal)).store;
  }

  async getAllStores(signal?: AbortSignal): Promise<readonly metapb.Store[]> {
    const request = { excludeTombstoneStores: false };
    return (await this.#ask(schedulerpb.Scheduler.getAllStores, request, signal)).stores;
  }

  roster(fields: RosterFields, signal?: AbortSignal): Promise<schedulerpb.RosterResponse> {
    const request = schedulerpb.RosterRequest.create({ ...fields, header: { clusterId: this.clusterId } });
    return this.#ask(schedulerpb.Scheduler.roster, request, signal);
  }

  async getRegion(key: Uint8Array, signal?: AbortSignal): Promise<RegionWithLeader | undefined> {
    return toRegion(await this.#ask(schedulerpb.Scheduler.getRegion, { regionKey: key }, signal));
  }

  async getRegionById(regionId: number, signal?: AbortSignal): Promise<RegionWithLeader | undefined> {
    return toRegion(await this.#ask(schedulerpb.Scheduler.getRegionByID, { regionId }, signal));
  }

  async scanRegions(
    startKey: Uint8Array,
    endKey: Uint8Array,
    limit: number,
    signal?: AbortSignal,
  ): Promise<readonly RegionWithLeader[]> {
    const found: RegionWithLeader[] = [];
    for (let nextKey = startKey; found.length < limit;) {
      const pageLimit = Math.min(limit - found.length, regionsPerPage);
      const request = { startKey: nextKey, endKey, limit: pageLimit };
      const { regions, leaders } = await this.#ask(schedulerpb.Scheduler.scanRegions, request, signal);
      regions.forEach((region, position) => {
        found.push({ region, leader: knownPeer(leaders[position]) });
      });
      const last = regions.at(-1);
      if (last === undefined || last.endKey.length === 0) break;
      if (endKey.length > 0 && compareKeys(last.endKey, endKey) >= 0) break;
      nextKey = last.endKey;
    }
    return found;
  }

  async askSplit(region: metapb.Region, count: number, signal?: AbortSignal): Promise<schedulerpb.AskSplitResponse> {
    const request = { region, splitCount: checkSplitCount(count) };
    const answer = await this.#ask(schedulerpb.Scheduler.askSplit, request, signal);
    if (answer.ids.length === count) return answer;
    if (count === 1 && answer.ids.length === 0) {
      // A scheduler that does not know the field `ids` hands out ids for one region in the old ones.
      return { ...answer, ids: [{ newRegionId: answer.newRegionId, newPeerIds: answer.newPeerIds }] };
    }
    throw new SchedulerError('unknown', `askSplit: ids for ${answer.ids.length} regions instead of ${count}`);
  }

  async reportSplit(regions: readonly metapb.Region[], signal?: AbortSignal): Promise<void> {
    const request = { left: regions[0], right: regions.at(-1), regions: regions.length > 2 ? regions : [] };
    await this.#ask(schedulerpb.Scheduler.reportSplit, request, signal);
  }

  async storeHeartbeat(stats: schedulerpb.StoreStats, signal?: AbortSignal): Promise<void> {
    await this.#ask(schedulerpb.Scheduler.storeHeartbeat, { stats }, signal);
  }

  regionHeartbeat(heartbeat: schedulerpb.RegionHeartbeatRequest): void {
    this.#heartbeats.send({ ...heartbeat, header: { clusterId: this.clusterId } });
  }

  async close(): Promise<void> {
    if (this.#connection.isClosed) return;
    this.#heartbeats.close();
    this.#timestamps.close();
    this.#connection.close();
    this.#responses.complete();
  }

  #ask<Request, Response extends { readonly header: schedulerpb.ResponseHeader | undefined }>(
    method: MethodDefinition<Request, Response>,
    body: Body<Request>,
    signal: AbortSignal | undefined,
  ): Promise<Response> {
    const request = { header: { clusterId: this.clusterId }, ...body } as Request;
    return this.#connection.callRepeatedly(method, request, { signal, clusterId: this.clusterId });
  }

  #bootstrapRequest(store: metapb.Store, region: metapb.Region): schedulerpb.BootstrapRequest {
    return schedulerpb.BootstrapRequest.create({ header: { clusterId: this.clusterId }, store, region });
  }

  async #whoseCluster(region: metapb.Region, signal: AbortSignal | undefined): Promise<BootstrapOutcome> {
    return (await this.getRegionById(region.id, signal)) === undefined ? 'alreadyBootstrapped' : 'bootstrapped';
  }
}

function toRegion(answer: schedulerpb.GetRegionResponse): RegionWithLeader | undefined {
  return answer.region === undefined ? undefined : { region: answer.region, leader: knownPeer(answer.leader) };
}

/** A repeated field cannot hold nothing, so that an unknown leader in a scan is a peer without an id. */
function knownPeer(peer: metapb.Peer | undefined): metapb.Peer | undefined {
  return peer === undefined || peer.id === 0 ? undefined : peer;
}
