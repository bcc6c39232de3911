import { flotillapb, type MethodDefinition, metapb } from '@flotilla/protocol';
import { maxReceivedBytes } from '@flotilla/rpc';
import { onceAborted, type Runtime, untilAborted } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import { openClient } from '@flotilla/security/grpc';
import { type Client, type ClientUnaryCall, connectivityState, Metadata } from '@grpc/grpc-js';
import { failedOutcome } from './call-failure.ts';
import { openOwnCommandLink } from './command-link.ts';
import { CommandStream } from './command-stream.ts';
import type { RawClientConfig } from './config.ts';
import { FollowStream } from './follow-stream.ts';
import { GrpcStoreStream } from './grpc-store-stream.ts';
import { attemptLocally, type LocalStore, streamLocally } from './local-store.ts';
import { SharedStoreStream } from './shared-store-stream.ts';
import type { AttemptOutcome, StoreChannels, StoreStream } from './store-channels.ts';

interface Channel {
  readonly address: string;
  readonly client: Client;
  /** Carries most requests. */
  readonly commands: CommandStream;
  /** Carries the subscriptions to machines. */
  readonly follows: FollowStream;
  /** The connecting under way, shared by all who wait for it. */
  connecting: Promise<void> | undefined;
}

/** One gRPC connection to each store, found through the scheduler, made when first needed and kept. */
export class GrpcStoreChannels implements StoreChannels {
  readonly #scheduler: Pick<SchedulerClient, 'clusterId' | 'getStore'>;
  readonly #config: RawClientConfig;
  readonly #runtime: Runtime;
  readonly #local: LocalStore | undefined;
  readonly #metadata = new Metadata();
  readonly #channels = new Map<number, Channel>();
  readonly #resolving = new Map<number, Promise<Channel>>();
  /** Stores whose address is asked for again before the next attempt. */
  readonly #doubted = new Set<number>();
  readonly #closing = new AbortController();

  constructor(
    scheduler: Pick<SchedulerClient, 'clusterId' | 'getStore'>,
    config: RawClientConfig,
    runtime: Runtime,
    local?: LocalStore,
  ) {
    this.#scheduler = scheduler;
    this.#config = config;
    this.#runtime = runtime;
    this.#local = local;
    this.#metadata.set('flotilla-cluster-id', String(scheduler.clusterId));
  }

  async attempt<Request, Response>(
    storeId: number,
    method: MethodDefinition<Request, Response>,
    request: Request,
    signal: AbortSignal,
    timeoutMs?: number,
  ): Promise<AttemptOutcome<Response>> {
    if (storeId === this.#local?.storeId) {
      const outcome = attemptLocally(this.#local, method, request, { signal, timeoutMs, timers: this.#runtime.timers });
      if (outcome !== undefined) return outcome;
    }
    let channel: Channel;
    try {
      channel = this.#connected(storeId) ?? (await this.#reach(storeId, signal));
    } catch (cause) {
      this.doubt(storeId);
      return { type: 'notSent', cause };
    }
    const streamed = channel.commands.send(method, request, { signal, timeoutMs });
    let outcome = streamed === undefined ? undefined : await streamed;
    if (outcome === undefined || outcome === 'unsupported') {
      outcome = await this.#send(channel.client, method, request, signal, timeoutMs);
    }
    if (outcome.type !== 'answered') this.doubt(storeId);
    return outcome;
  }

  stream<Request, Response>(
    storeId: number,
    method: MethodDefinition<Request, Response>,
    request: Request,
  ): StoreStream<Response> {
    const local = storeId === this.#local?.storeId ? streamLocally(this.#local, method, request) : undefined;
    if (local !== undefined) return local;
    const onLost = (): void => this.doubt(storeId);
    const openAlone = (): StoreStream<Response> =>
      new GrpcStoreStream({
        method,
        request,
        metadata: this.#metadata,
        connect: async (signal) => (await this.#reach(storeId, signal)).client,
        onLost,
      });
    if (method.path !== flotillapb.Machines.subscribe.path) return openAlone();
    return new SharedStoreStream({
      request: request as flotillapb.MachineSubscribeRequest,
      connect: async (signal) => (await this.#reach(storeId, signal)).follows,
      openAlone: openAlone as () => StoreStream<flotillapb.MachinePiece>,
      onLost,
    }) as StoreStream<unknown> as StoreStream<Response>;
  }

  commandsTo(storeId: number): CommandStream | undefined {
    const commands = this.#doubted.has(storeId) ? undefined : this.#channels.get(storeId)?.commands;
    return commands?.isOpen === true ? commands : undefined;
  }

  doubt(storeId: number): void {
    this.#doubted.add(storeId);
  }

  close(): void {
    this.#closing.abort(new Error('the client was closed'));
    for (const storeId of this.#channels.keys()) this.#drop(storeId);
  }

  /** Ends the connection to a store and forgets its address. */
  #drop(storeId: number): void {
    const channel = this.#channels.get(storeId);
    this.#channels.delete(storeId);
    channel?.commands.close();
    channel?.follows.close();
    channel?.client.close();
  }

  /** The connection to a store, if it stands. */
  #connected(storeId: number): Channel | undefined {
    const channel = this.#doubted.has(storeId) ? undefined : this.#channels.get(storeId);
    return channel !== undefined && this.#connecting(storeId, channel) === undefined ? channel : undefined;
  }

  /** Makes a connection to a store, or waits for the one that is being made. */
  async #reach(storeId: number, signal: AbortSignal): Promise<Channel> {
    const known = this.#doubted.has(storeId) ? undefined : this.#channels.get(storeId);
    const channel = known ?? (await untilAborted(this.#resolveOnce(storeId), signal));
    const connecting = this.#connecting(storeId, channel);
    if (connecting !== undefined) await untilAborted(connecting, signal);
    return channel;
  }

  #resolveOnce(storeId: number): Promise<Channel> {
    let resolving = this.#resolving.get(storeId);
    if (resolving === undefined) {
      resolving = this.#resolve(storeId).finally(() => this.#resolving.delete(storeId));
      this.#resolving.set(storeId, resolving);
    }
    return resolving;
  }

  async #resolve(storeId: number): Promise<Channel> {
    const known = this.#channels.get(storeId);
    let store: metapb.Store | undefined;
    try {
      store = await this.#lookUp(storeId);
    } catch (error) {
      // Without a scheduler, where the store was last is the best guess. If it is wrong, the next attempt comes here again.
      if (known === undefined || this.#closing.signal.aborted) throw error;
      this.#doubted.delete(storeId);
      return known;
    }
    this.#closing.signal.throwIfAborted();
    if (store === undefined) throw new Error(`store ${storeId} is not known to the scheduler`);
    if (store.state === metapb.StoreState.Tombstone) {
      this.#drop(storeId);
      throw new Error(`store ${storeId} was removed from the cluster`);
    }
    if (store.address === '') throw new Error(`store ${storeId} cannot be found: another store answers at its address`);
    this.#doubted.delete(storeId);
    if (known !== undefined && known.address === store.address) return known;
    return this.#open(storeId, store.address);
  }

  /** Opens a channel that replaces the one to the store's old address; calls under way on the old one end by themselves. */
  #open(storeId: number, address: string): Channel {
    const former = this.#channels.get(storeId);
    former?.commands.end();
    former?.client.close();
    const client = this.#connect(address);
    const own = { address, clusterId: this.#scheduler.clusterId, config: this.#config, runtime: this.#runtime };
    const commands = new CommandStream(client, this.#metadata, this.#runtime.timers, (events, signal) =>
      openOwnCommandLink({ ...own, signal }, events),
    );
    const follows = new FollowStream(client, this.#metadata, this.#runtime.timers);
    const channel = { address, client, commands, follows, connecting: undefined };
    this.#channels.set(storeId, channel);
    return channel;
  }

  /** Looks a store up at the scheduler. A stalled scheduler is not waited for long, since another peer may answer. */
  async #lookUp(storeId: number): Promise<metapb.Store | undefined> {
    const patience = new AbortController();
    const reason = new Error('the scheduler does not answer');
    const timer = this.#runtime.timers.after(this.#config.connectTimeoutMs, () => patience.abort(reason));
    const signal = AbortSignal.any([this.#closing.signal, patience.signal]);
    try {
      return await untilAborted(this.#scheduler.getStore(storeId, signal), signal);
    } finally {
      timer.cancel();
    }
  }

  #connect(address: string): Client {
    const { keepaliveTimeMs, keepaliveTimeoutMs, retryMaxMs } = this.#config;
    return openClient(address, this.#runtime, {
      'grpc.keepalive_time_ms': keepaliveTimeMs,
      'grpc.keepalive_timeout_ms': keepaliveTimeoutMs,
      'grpc.max_receive_message_length': maxReceivedBytes,
      'grpc.initial_reconnect_backoff_ms': Math.max(100, this.#config.retryInitialMs),
      'grpc.max_reconnect_backoff_ms': Math.max(100, retryMaxMs),
      // Retries are ours alone: only we know which requests may be repeated.
      'grpc.enable_retries': 0,
    });
  }

  /** Resolves when the connection stands, rejects as soon as it cannot be made; `undefined` when it stands already. */
  #connecting(storeId: number, channel: Channel): Promise<void> | undefined {
    if (channel.client.getChannel().getConnectivityState(true) === connectivityState.READY) return undefined;
    channel.connecting ??= this.#waitUntilReady(channel)
      .catch((error: unknown) => {
        // The next attempt begins afresh and looks the name up again: the store may have come back elsewhere behind it.
        if (this.#channels.get(storeId) === channel) this.#open(storeId, channel.address);
        throw error;
      })
      .finally(() => {
        channel.connecting = undefined;
      });
    return channel.connecting;
  }

  #waitUntilReady({ address, client }: Channel): Promise<void> {
    const channel = client.getChannel();
    const { connectTimeoutMs } = this.#config;
    return new Promise((resolve, reject) => {
      let isOver = false;
      const timer = this.#runtime.timers.after(connectTimeoutMs, () => {
        isOver = true;
        reject(new Error(`no connection to ${address} within ${connectTimeoutMs} ms`));
      });
      const end = (settle: () => void): void => {
        isOver = true;
        timer.cancel();
        settle();
      };
      const look = (): void => {
        if (isOver) return;
        const state = channel.getConnectivityState(true);
        if (state === connectivityState.READY) end(resolve);
        else if (state === connectivityState.TRANSIENT_FAILURE || state === connectivityState.SHUTDOWN) {
          end(() => reject(new Error(`cannot connect to ${address}`)));
        } else channel.watchConnectivityState(state, Number.POSITIVE_INFINITY, look);
      };
      look();
    });
  }

  #send<Request, Response>(
    client: Client,
    method: MethodDefinition<Request, Response>,
    request: Request,
    signal: AbortSignal,
    timeoutMs: number | undefined,
  ): Promise<AttemptOutcome<Response>> {
    const { path, requestSerialize, responseDeserialize } = method;
    return new Promise((resolve) => {
      if (signal.aborted) {
        resolve({ type: 'notSent', cause: signal.reason });
        return;
      }
      const cancel = (): void => call.cancel();
      const timer = timeoutMs === undefined ? undefined : this.#runtime.timers.after(timeoutMs, cancel);
      onceAborted(signal, cancel);
      const call: ClientUnaryCall = client.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        request,
        this.#metadata,
        (error, response) => {
          timer?.cancel();
          signal.removeEventListener('abort', cancel);
          if (error === null && response !== undefined) resolve({ type: 'answered', response });
          else resolve(failedOutcome(error));
        },
      );
    });
  }
}
