import { type MethodDefinition, metapb } from '@flotilla/protocol';
import { FramedCalls } from '@flotilla/rpc';
import type { Runtime } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import { failedOutcome } from './call-failure.ts';
import { type RawClientConfig, resolveRawClientConfig } from './config.ts';
import { GrpcStoreChannels } from './grpc-store-channels.ts';
import type { AttemptOutcome, StoreChannels, StoreStream } from './store-channels.ts';

/** The dependencies of `FramedStoreChannels`. */
export interface FramedStoreChannelsOptions {
  /** Finds stores. The caller closes it. */
  readonly schedulerClient: Pick<SchedulerClient, 'clusterId' | 'getStore'>;
  readonly runtime: Runtime;
  readonly config?: Partial<RawClientConfig> | undefined;
}

/**
 * The way to stores for programs that end soon: single requests go over frames, since gRPC takes more time to load than such a program needs
 * for all of them. Streams, and a store that cannot be asked over frames, are left to gRPC.
 */
export class FramedStoreChannels implements StoreChannels {
  readonly #options: FramedStoreChannelsOptions;
  readonly #config: RawClientConfig;
  /** By store; undefined for one that is left to gRPC. */
  readonly #calls = new Map<number, Promise<FramedCalls | undefined>>();
  #grpc: GrpcStoreChannels | undefined;
  #isClosed = false;

  constructor(options: FramedStoreChannelsOptions) {
    this.#options = options;
    this.#config = resolveRawClientConfig(options.config);
  }

  async attempt<Request, Response>(
    storeId: number,
    method: MethodDefinition<Request, Response>,
    request: Request,
    signal: AbortSignal,
    timeoutMs?: number,
  ): Promise<AttemptOutcome<Response>> {
    const calls = await this.#callsTo(storeId, signal);
    const outcome = await calls?.call(method, request, { signal, timeoutMs });
    if (outcome?.type === 'answered') return outcome;
    if (outcome?.type === 'refused') {
      const { code, details } = outcome;
      return failedOutcome(Object.assign(new Error(details), { code, details }));
    }
    this.#leaveToGrpc(storeId);
    if (outcome?.type === 'broken') return { type: 'broken', cause: outcome.cause };
    return this.#overGrpc().attempt(storeId, method, request, signal, timeoutMs);
  }

  stream<Request, Response>(
    storeId: number,
    method: MethodDefinition<Request, Response>,
    request: Request,
  ): StoreStream<Response> {
    return this.#overGrpc().stream(storeId, method, request);
  }

  doubt(storeId: number): void {
    this.#leaveToGrpc(storeId);
    this.#grpc?.doubt(storeId);
  }

  close(): void {
    this.#isClosed = true;
    for (const storeId of this.#calls.keys()) this.#leaveToGrpc(storeId);
    this.#grpc?.close();
  }

  #callsTo(storeId: number, signal: AbortSignal): Promise<FramedCalls | undefined> {
    let calls = this.#calls.get(storeId);
    if (calls === undefined) {
      // What is wrong with a store is told by gRPC, which asks for it again.
      calls = this.#open(storeId, signal).catch(() => undefined);
      this.#calls.set(storeId, calls);
    }
    return calls;
  }

  async #open(storeId: number, signal: AbortSignal): Promise<FramedCalls | undefined> {
    const { runtime, schedulerClient } = this.#options;
    const store = await schedulerClient.getStore(storeId, signal);
    const isThere = store !== undefined && store.address !== '' && store.state !== metapb.StoreState.Tombstone;
    if (!isThere || this.#isClosed) return undefined;
    const { connectTimeoutMs, keepaliveTimeMs, keepaliveTimeoutMs } = this.#config;
    return new FramedCalls({
      address: store.address,
      clusterId: schedulerClient.clusterId,
      keepaliveTimeMs,
      keepaliveTimeoutMs: Math.min(keepaliveTimeoutMs, connectTimeoutMs),
      runtime,
    });
  }

  #leaveToGrpc(storeId: number): void {
    void this.#calls.get(storeId)?.then((calls) => calls?.close());
    this.#calls.set(storeId, Promise.resolve(undefined));
  }

  #overGrpc(): GrpcStoreChannels {
    const { runtime, schedulerClient } = this.#options;
    this.#grpc ??= new GrpcStoreChannels(schedulerClient, this.#config, runtime);
    return this.#grpc;
  }
}
