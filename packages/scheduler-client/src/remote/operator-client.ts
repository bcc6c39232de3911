import { type Codec, flotillapb, type MethodDefinition, type metapb, schedulerpb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import { RegionMirror } from '../region-mirror.ts';
import { SchedulerError } from '../scheduler-error.ts';
import { type GrpcSchedulerClientConfig, resolveGrpcSchedulerClientConfig } from './grpc-client-config.ts';
import { learnClusterId } from './learn-cluster-id.ts';
import { SchedulerConnection } from './scheduler-connection.ts';

/** Options of `OperatorClient.connect`. */
export interface OperatorClientOptions {
  /** Schedulers of one cluster, each `host:port`. */
  readonly endpoints: readonly string[];
  readonly runtime: Runtime;
  readonly config?: Partial<GrpcSchedulerClientConfig>;
  readonly signal?: AbortSignal;
  /** As that of `GrpcSchedulerClient.connect`. */
  readonly onUnreached?: ((error: SchedulerError) => void) | undefined;
}

/** An order for a region; fields that its type does not need may be left out. */
export type OrderFields = Partial<flotillapb.RegionOrder> & Pick<flotillapb.RegionOrder, 'type'>;

/** A change of the schedulers; fields that its type does not need may be left out. */
export type SchedulerChangeFields = Partial<Omit<flotillapb.ChangeSchedulerRequest, 'header'>> &
  Pick<flotillapb.ChangeSchedulerRequest, 'change' | 'type'>;

/** The subject of an explanation: a region, or a scheduler by its name. */
export type ExplainedThing = { readonly regionId: number } | { readonly scheduler: string };

/** Changes to a store's attributes. Omitted fields keep their values. */
export type StoreChangeFields = Partial<Omit<flotillapb.ChangeStoreRequest, 'header'>> &
  Pick<flotillapb.ChangeStoreRequest, 'storeId'>;

/** A member that is to be added, or that has moved. */
export type MemberFields = Partial<Omit<flotillapb.AddMemberRequest, 'header'>> &
  Pick<flotillapb.AddMemberRequest, 'address' | 'name'>;

/** The administrator's gRPC client of a scheduler. Every call rejects with a `SchedulerError` of a stable `code`. */
export class OperatorClient implements AsyncDisposable {
  readonly clusterId: number;
  readonly #connection: SchedulerConnection;

  private constructor(connection: SchedulerConnection, clusterId: number) {
    this.#connection = connection;
    this.clusterId = clusterId;
  }

  /** @throws {SchedulerError} with code `unavailable`, `cancelled`, or `invalidArgument` for an endpoint that is none. */
  static async connect(options: OperatorClientOptions): Promise<OperatorClient> {
    const { endpoints, runtime, signal } = options;
    const config = resolveGrpcSchedulerClientConfig(options.config);
    const connection = new SchedulerConnection(endpoints, runtime, config);
    try {
      const clusterId = await learnClusterId(connection, runtime, config, signal, false, options.onUnreached);
      return new OperatorClient(connection, clusterId);
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  /**
   * Orders a change of a region. Not repeated: after `unavailable` it may have been taken, as `listOperators` tells.
   *
   * @throws {SchedulerError} with code `impossible` and what is in the way, or `regionNotFound`.
   */
  async order(regionId: number, order: OrderFields, signal?: AbortSignal): Promise<flotillapb.OperatorInfo> {
    const request = flotillapb.OrderOperatorRequest.create({
      header: this.#header,
      regionId,
      order: flotillapb.RegionOrder.create(order),
    });
    const { operator } = await this.#connection.call(flotillapb.Operators.orderOperator, request, {
      signal,
      clusterId: this.clusterId,
    });
    if (operator === undefined) throw new SchedulerError('unknown', 'OrderOperator: the answer names no operator');
    return operator;
  }

  /** An operator that is under way or ended lately; undefined when the scheduler does not know it. */
  async find(operatorId: number, signal?: AbortSignal): Promise<flotillapb.OperatorInfo | undefined> {
    return (await this.#ask(flotillapb.Operators.findOperator, { operatorId }, signal)).operator;
  }

  /** Cancels an operator without undoing its finished steps. Returns `undefined` for an unknown operator. */
  async cancel(operatorId: number, signal?: AbortSignal): Promise<flotillapb.OperatorInfo | undefined> {
    return (await this.#ask(flotillapb.Operators.cancelOperator, { operatorId }, signal)).operator;
  }

  /** Operators that have not ended, then those that ended last. */
  async listOperators(signal?: AbortSignal): Promise<readonly flotillapb.OperatorInfo[]> {
    return (await this.operatorHistory(signal)).operators;
  }

  /** The same operators, and how far back the scheduler's leader remembers them. */
  operatorHistory(signal?: AbortSignal): Promise<flotillapb.ListOperatorsResponse> {
    return this.#ask(flotillapb.Operators.listOperators, {}, signal);
  }

  /** @throws {SchedulerError} with code `regionNotFound`. */
  async getRegion(regionId: number, signal?: AbortSignal): Promise<flotillapb.RegionInfo> {
    const [region] = (await this.#ask(flotillapb.Operators.listRegions, { regionId }, signal)).regions;
    if (region === undefined) throw new SchedulerError('regionNotFound', `region ${regionId} is unknown`);
    return region;
  }

  /** The region that holds a key; undefined while none is known. */
  async getRegionAt(key: Uint8Array, signal?: AbortSignal): Promise<flotillapb.RegionInfo | undefined> {
    const [found] = (await this.#ask(flotillapb.Operators.listRegions, { startKey: key, limit: 1 }, signal)).regions;
    const isAhead = found?.region === undefined || Buffer.compare(found.region.startKey, key) > 0;
    return isAhead ? undefined : found;
  }

  /**
   * Lists every region in key order. A caller that polls should pass the same `mirror` each time: then only the regions that have
   * changed are fetched, and the others are returned as the same objects.
   */
  async listRegions(signal?: AbortSignal, mirror = new RegionMirror()): Promise<readonly flotillapb.RegionInfo[]> {
    return mirror.refresh((fields) => this.#ask(flotillapb.Operators.listRegions, fields, signal));
  }

  /** Every store by rising id. */
  async listStores(signal?: AbortSignal): Promise<readonly flotillapb.StoreInfo[]> {
    return (await this.#ask(flotillapb.Operators.listStores, {}, signal)).stores;
  }

  /** The schedulers that there are, by name. */
  async listSchedulers(signal?: AbortSignal): Promise<readonly flotillapb.SchedulerInfo[]> {
    return (await this.#ask(flotillapb.Scheduling.listSchedulers, {}, signal)).schedulers;
  }

  /**
   * Adds, removes, pauses or resumes a scheduler. Not repeated: after `unavailable` it may have been done, as `listSchedulers` tells.
   *
   * @throws {SchedulerError} with code `impossible` or `invalidArgument` and what is in the way.
   */
  async changeScheduler(fields: SchedulerChangeFields, signal?: AbortSignal): Promise<void> {
    const request = flotillapb.ChangeSchedulerRequest.create({ header: this.#header, ...fields });
    const options = { signal, clusterId: this.clusterId };
    await this.#connection.call(flotillapb.Scheduling.changeScheduler, request, options);
  }

  /** Why a region is where it is, or what a scheduler does and why. */
  async explain(about: ExplainedThing, signal?: AbortSignal): Promise<flotillapb.ExplainResponse> {
    return this.#ask(flotillapb.Scheduling.explain, about, signal);
  }

  /** Every setting of placement, with its default and what it is for. */
  async listSettings(signal?: AbortSignal): Promise<readonly flotillapb.SettingInfo[]> {
    return (await this.#ask(flotillapb.Scheduling.listSettings, {}, signal)).settings;
  }

  /**
   * Changes settings by name; with `isDryRun` tells the moves that this would bring, and changes nothing.
   *
   * @throws {SchedulerError} with code `invalidArgument` that names everything wrong with them.
   */
  async changeSettings(
    settings: readonly flotillapb.Label[],
    isDryRun: boolean,
    signal?: AbortSignal,
  ): Promise<flotillapb.ChangeSettingsResponse> {
    return this.#ask(flotillapb.Scheduling.changeSettings, { settings, isDryRun }, signal);
  }

  /** Makes the cluster the successor of former ones: its timestamps are later than `timestampMs`, and their clients go on with it. */
  async inherit(timestampMs: number, formerClusterIds: readonly number[], signal?: AbortSignal): Promise<void> {
    await this.#ask(flotillapb.Scheduling.inherit, { timestampMs, formerClusterIds }, signal);
  }

  /** Changes a store's labels, weights or namespace. */
  async changeStore(fields: StoreChangeFields, signal?: AbortSignal): Promise<void> {
    await this.#ask(flotillapb.Scheduling.changeStore, fields, signal);
  }

  /**
   * Takes a store out of the cluster, or keeps it after all; returns the store as it is then.
   *
   * @throws {SchedulerError} with code `impossible` and what is in the way.
   */
  async changeStoreState(
    storeId: number,
    change: flotillapb.StoreStateChange,
    signal?: AbortSignal,
  ): Promise<metapb.Store> {
    const { store } = await this.#ask(flotillapb.Operators.changeStoreState, { storeId, change }, signal);
    if (store === undefined) throw new SchedulerError('unknown', 'ChangeStoreState: the answer names no store');
    return store;
  }

  /** The members that replicate the scheduler, and which of them leads, as any of them knows it. */
  async getMembers(signal?: AbortSignal): Promise<schedulerpb.GetMembersResponse> {
    return this.#ask(schedulerpb.Scheduler.getMembers, { header: undefined }, signal);
  }

  /** The members that replicate the scheduler, as the leading one sees them. */
  async listMembers(signal?: AbortSignal): Promise<readonly flotillapb.MemberInfo[]> {
    return (await this.#ask(flotillapb.Members.listMembers, {}, signal)).members;
  }

  /**
   * Asks for a member at an address to be added; or, with the id of one that exists, tells where it is now. The answer names no member
   * when it was to be added only `ifNeeded`, and none is wanted at the address.
   *
   * @throws {SchedulerError} with code `impossible` when another member is alive at the address.
   */
  async addMember(fields: MemberFields, signal?: AbortSignal): Promise<flotillapb.AddMemberResponse> {
    const answer = await this.#ask(flotillapb.Members.addMember, fields, signal);
    if (answer.members.length > 0) this.#connection.learn({ members: answer.members, leader: undefined });
    return answer;
  }

  /**
   * Removes a member for good.
   *
   * @throws {SchedulerError} with code `impossible` and what is in the way.
   */
  async removeMember(memberId: number, signal?: AbortSignal): Promise<void> {
    await this.#ask(flotillapb.Members.removeMember, { memberId }, signal);
  }

  async close(): Promise<void> {
    this.#connection.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  get #header(): schedulerpb.RequestHeader {
    return schedulerpb.RequestHeader.create({ clusterId: this.clusterId });
  }

  /** Makes a call that may be repeated. The request has the cluster's header, and defaults for the fields that are left out. */
  #ask<Request, Response extends { readonly header: schedulerpb.ResponseHeader | undefined }>(
    method: MethodDefinition<Request, Response> & { readonly request: Pick<Codec<NoInfer<Request>>, 'create'> },
    fields: NoInfer<Partial<Request>>,
    signal: AbortSignal | undefined,
  ): Promise<Response> {
    const request = method.request.create({ header: this.#header, ...fields });
    return this.#connection.callRepeatedly(method, request, { signal, clusterId: this.clusterId });
  }
}
