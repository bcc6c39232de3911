import { flotillapb, type MethodDefinition, metapb } from '@flotilla/protocol';
import { Connection, type FramePreference } from '@flotilla/rpc/client';
import { Deadline, type Runtime, untilAborted } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import { failedOutcome } from './call-failure.ts';
import { openOwnCommandLink } from './command-link.ts';
import { CommandStream } from './command-stream.ts';
import type { RawClientConfig } from './config.ts';
import { FollowStream } from './follow-stream.ts';
import { GrpcStoreStream } from './grpc-store-stream.ts';
import { attemptLocally, type LocalStore, streamLocally } from './local-store.ts';
import { SharedStoreStream } from './shared-store-stream.ts';
import type { AttemptOutcome, StoreChannels, StoreStream } from './store-channels.ts';

/** The streams that share a store's gRPC connection. */
interface Streams {
  /** Carries most requests. */
  readonly commands: CommandStream;
  /** Carries the subscriptions to machines. */
  readonly follows: FollowStream;
}

interface Channel {
  readonly connection: Connection;
  /** The cluster that the connection names. */
  readonly clusterId: number;
  /** Made at their first use, since they load gRPC. */
  streams: Streams | undefined;
}

/** The stores of a list that have not been looked up since. */
interface Listing {
  readonly stores: Promise<Map<number, metapb.Store>>;
  readonly untilMs: number;
}

/** A list of stores stands in for look-ups for this long. An address that has gone silent since would cost a whole connection timeout. */
const listingMs = 5_000;

/** One connection to each store, found through the scheduler, made when first needed and kept. */
export class GrpcStoreChannels implements StoreChannels {
  readonly #scheduler: Pick<SchedulerClient, 'clusterId' | 'getStore' | 'links'>;
  readonly #config: RawClientConfig;
  readonly #runtime: Runtime;
  readonly #local: LocalStore | undefined;
  readonly #prefersFrames: FramePreference;
  readonly #channels = new Map<number, Channel>();
  readonly #resolving = new Map<number, Promise<Channel>>();
  /** Stores whose address is asked for again before the next attempt. */
  readonly #doubted = new Set<number>();
  readonly #closing = new AbortController();
  #listing: Listing | undefined;
  #connectionChanges = 0;

  constructor(
    scheduler: Pick<SchedulerClient, 'clusterId' | 'getStore' | 'links'>,
    config: RawClientConfig,
    runtime: Runtime,
    local?: LocalStore,
    prefersFrames: FramePreference = false,
  ) {
    this.#scheduler = scheduler;
    this.#config = config;
    this.#runtime = { ...runtime, links: runtime.links ?? scheduler.links };
    this.#local = local;
    this.#prefersFrames = prefersFrames;
  }

  get connectionChanges(): number {
    return this.#connectionChanges + (this.#local?.connectionChanges ?? 0);
  }

  async attempt<Request, Response>(
    storeId: number,
    method: MethodDefinition<Request, Response>,
    request: Request,
    signal: AbortSignal,
    timeoutMs?: number,
  ): Promise<AttemptOutcome<Response>> {
    if (storeId === this.#local?.storeId) {
      const outcome = attemptLocally(this.#local, method, request, { signal, timeoutMs }, this.#runtime);
      if (outcome !== undefined) return outcome;
    }
    let channel: Channel;
    try {
      channel = this.#connected(storeId) ?? (await this.#reach(storeId, signal, 'single'));
    } catch (cause) {
      this.doubt(storeId);
      return { type: 'notSent', cause };
    }
    const { connection } = channel;
    const limits = { signal, timeoutMs };
    const streamed = connection.usesFrames
      ? undefined
      : this.#streamsOf(channel).commands.send(method, request, limits);
    let outcome = streamed === undefined ? undefined : await streamed;
    if (outcome === undefined || outcome === 'unsupported') {
      const single = await connection.call(method, request, { ...limits, connectSignal: signal });
      outcome = single.type === 'refused' ? failedOutcome(single.cause) : (single as AttemptOutcome<Response>);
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
        connect: async (signal) => (await this.#reach(storeId, signal, 'stream')).connection.grpc,
        onLost,
      });
    if (method.path !== flotillapb.Machines.subscribe.path) return openAlone();
    return new SharedStoreStream({
      request: request as flotillapb.MachineSubscribeRequest,
      connect: async (signal) => this.#streamsOf(await this.#reach(storeId, signal, 'stream')).follows,
      openAlone: openAlone as () => StoreStream<flotillapb.MachinePiece>,
      onLost,
    }) as StoreStream<unknown> as StoreStream<Response>;
  }

  commandsTo(storeId: number): CommandStream | undefined {
    const commands = this.#doubted.has(storeId) ? undefined : this.#channels.get(storeId)?.streams?.commands;
    return commands?.isOpen === true ? commands : undefined;
  }

  doubt(storeId: number): void {
    this.#doubted.add(storeId);
  }

  expect(stores: Promise<readonly metapb.Store[]>): void {
    this.#listing = {
      stores: stores.catch(() => []).then((listed) => new Map(listed.map((store) => [store.id, store]))),
      untilMs: this.#runtime.clock.monotonicMs() + listingMs,
    };
  }

  close(): void {
    this.#closing.abort(new Error('the client was closed'));
    for (const storeId of this.#channels.keys()) this.#drop(storeId);
  }

  /** Ends the connection to a store and forgets its address. */
  #drop(storeId: number): void {
    const channel = this.#channels.get(storeId);
    this.#channels.delete(storeId);
    channel?.streams?.commands.close();
    channel?.streams?.follows.close();
    channel?.connection.end();
  }

  /** The connection to a store, if it stands. */
  #connected(storeId: number): Channel | undefined {
    const channel = this.#doubted.has(storeId) ? undefined : this.#channels.get(storeId);
    return channel !== undefined && (channel.connection.usesFrames || channel.connection.grpc.isReady)
      ? channel
      : undefined;
  }

  /** Makes a connection to a store, or waits for the one that is being made. */
  async #reach(storeId: number, signal: AbortSignal, use: 'single' | 'stream'): Promise<Channel> {
    const address = this.#channels.get(storeId)?.connection.address;
    if (address !== undefined && this.#runtime.links?.wayTo(address).type === 'none') {
      // The store may have moved. But the scheduler may be silent with it, and another store can serve meanwhile.
      this.#resolveOnce(storeId).catch(() => {});
      throw new Error(`${address} does not answer`);
    }
    const known = this.#doubted.has(storeId) ? undefined : this.#channels.get(storeId);
    const channel = known ?? (await untilAborted(this.#resolveOnce(storeId), signal));
    const { connection } = channel;
    if ((use === 'single' && connection.usesFrames) || connection.grpc.isReady) return channel;
    const connecting = connection.ready().catch((error: unknown) => {
      // The next attempt begins afresh and looks the name up again: the store may have come back elsewhere behind it.
      if (this.#channels.get(storeId) === channel && !connection.isHandshaking) this.#open(storeId, connection.address);
      throw error;
    });
    await untilAborted(connecting, signal);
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
    if (known?.connection.address === store.address && known.clusterId === this.#scheduler.clusterId) return known;
    return this.#open(storeId, store.address);
  }

  /** Opens a channel that replaces the one to the store's old address; calls under way on the old one end by themselves. */
  #open(storeId: number, address: string): Channel {
    const former = this.#channels.get(storeId);
    former?.streams?.commands.end();
    former?.connection.end();
    const { connectTimeoutMs, keepaliveTimeMs, keepaliveTimeoutMs, retryInitialMs, retryMaxMs } = this.#config;
    const channelOptions = {
      'grpc.initial_reconnect_backoff_ms': Math.max(100, retryInitialMs),
      'grpc.max_reconnect_backoff_ms': Math.max(100, retryMaxMs),
      // Retries are ours alone: only we know which requests may be repeated.
      'grpc.enable_retries': 0,
    };
    const { clusterId } = this.#scheduler;
    const patience = { connectTimeoutMs, keepaliveTimeMs, keepaliveTimeoutMs };
    const onChange = (event: 'connected' | 'lost'): void => {
      // A client's first connections replace none.
      if (event === 'lost' || this.#connectionChanges > 0) this.#connectionChanges += 1;
      // With a login the commands stay on gRPC, where a stream would remain on a connection that its server has retired.
      if (event === 'lost' && this.#runtime.certificates?.place.login !== undefined) channel.streams?.commands.renew();
    };
    const connection = new Connection(
      { address, clusterId, ...patience, channelOptions, onChange, runtime: this.#runtime },
      {
        prefersFrames: former === undefined && this.#prefersFrames,
        onRerouted: () => {
          channel.streams?.commands.end();
          channel.streams?.follows.close();
          channel.streams = undefined;
        },
      },
    );
    const channel: Channel = { connection, clusterId, streams: undefined };
    this.#channels.set(storeId, channel);
    return channel;
  }

  #streamsOf(channel: Channel): Streams {
    if (channel.streams !== undefined) return channel.streams;
    const { address, grpc } = channel.connection;
    const { links, timers } = this.#runtime;
    const own = { address, clusterId: this.#scheduler.clusterId, config: this.#config, runtime: this.#runtime };
    channel.streams = {
      commands: new CommandStream(
        grpc.client,
        grpc.headers,
        this.#runtime,
        (events, signal) => openOwnCommandLink({ ...own, signal }, events),
        () => links?.whenSure?.(address),
      ),
      follows: new FollowStream(grpc.client, grpc.headers, timers),
    };
    return channel.streams;
  }

  /** Looks a store up at the scheduler. A stalled scheduler is not waited for long, since another peer may answer. */
  async #lookUp(storeId: number): Promise<metapb.Store | undefined> {
    const limits = { timeoutMs: this.#config.connectTimeoutMs, signal: this.#closing.signal };
    const errors = { timeout: () => new Error('the scheduler does not answer'), cancelled: (cause: unknown) => cause };
    using deadline = new Deadline(this.#runtime, limits, errors);
    if (this.#listing !== undefined && this.#runtime.clock.monotonicMs() < this.#listing.untilMs) {
      const stores = await untilAborted(this.#listing.stores, deadline.signal);
      const listed = stores.get(storeId);
      if (stores.delete(storeId)) return listed;
    }
    return await untilAborted(this.#scheduler.getStore(storeId, deadline.signal), deadline.signal);
  }
}
