import { flotillapb, type MethodDefinition, metapb } from '@flotilla/protocol';
import { Connection } from '@flotilla/rpc';
import { Deadline, type Runtime, untilAborted } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import { failedOutcome } from './call-failure.ts';
import { CommandStream } from './command-stream.ts';
import type { RawClientConfig } from './config.ts';
import { FollowStream } from './follow-stream.ts';
import { GrpcStoreStream } from './grpc-store-stream.ts';
import { attemptLocally, type LocalStore, streamLocally } from './local-store.ts';
import { SharedStoreStream } from './shared-store-stream.ts';
import type { AttemptOutcome, StoreChannels, StoreStream } from './store-channels.ts';

interface Channel {
  readonly connection: Connection;
  /** The cluster that the connection names. */
  readonly clusterId: number;
  /** Carries most requests. */
  readonly commands: CommandStream;
  /** Carries the subscriptions to machines. */
  readonly follows: FollowStream;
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
  readonly #channels = new Map<number, Channel>();
  readonly #resolving = new Map<number, Promise<Channel>>();
  /** Stores whose address is asked for again before the next attempt. */
  readonly #doubted = new Set<number>();
  readonly #closing = new AbortController();
  #listing: Listing | undefined;

  constructor(
    scheduler: Pick<SchedulerClient, 'clusterId' | 'getStore' | 'links'>,
    config: RawClientConfig,
    runtime: Runtime,
    local?: LocalStore,
  ) {
    this.#scheduler = scheduler;
    this.#config = config;
    this.#runtime = { ...runtime, links: runtime.links ?? scheduler.links };
    this.#local = local;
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
      channel = this.#known(storeId) ?? (await this.#find(storeId, signal));
    } catch (cause) {
      this.doubt(storeId);
      return { type: 'notSent', cause };
    }
    const limits = { signal, timeoutMs };
    let outcome = await channel.commands.send(method, request, limits);
    if (outcome === undefined || outcome === 'unsupported') {
      const single = await channel.connection.call(method, request, limits);
      outcome = single.type === 'answered' ? single : failedOutcome(single);
    }
    if (outcome.type !== 'answered' && !(signal.aborted && channel.commands.isAnswering)) this.doubt(storeId);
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
    if (method.path !== flotillapb.Machines.subscribe.path) {
      const connect = async (signal: AbortSignal) => (await this.#find(storeId, signal)).connection;
      return new GrpcStoreStream({ method, request, connect, onLost });
    }
    return new SharedStoreStream({
      request: request as flotillapb.MachineSubscribeRequest,
      connect: async (signal) => (await this.#find(storeId, signal)).follows,
      onLost,
    }) as StoreStream<unknown> as StoreStream<Response>;
  }

  commandsTo(storeId: number): CommandStream | undefined {
    const commands = this.#doubted.has(storeId) ? undefined : this.#channels.get(storeId)?.commands;
    return commands?.isOpen === true ? commands : undefined;
  }

  isAnswering(storeId: number): boolean {
    return storeId === this.#local?.storeId || this.#channels.get(storeId)?.commands.isAnswering === true;
  }

  noteRefusedCalls(calls: number): void {
    if (this.#local?.noteRefusedCalls !== undefined) this.#local.noteRefusedCalls(calls);
    else [...this.#channels.values()].find(({ commands }) => commands.isAnswering)?.commands.noteRefusedCalls(calls);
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
    channel?.commands.close();
    channel?.follows.close();
    channel?.connection.end();
  }

  /** The channel to a store, unless its address has to be looked up. */
  #known(storeId: number): Channel | undefined {
    const channel = this.#doubted.has(storeId) ? undefined : this.#channels.get(storeId);
    return channel === undefined || this.#isSilent(channel) ? undefined : channel;
  }

  #isSilent({ connection }: Channel): boolean {
    return this.#runtime.links?.routeTo(connection.address).type === 'none';
  }

  async #find(storeId: number, signal: AbortSignal): Promise<Channel> {
    const former = this.#channels.get(storeId);
    if (former !== undefined && this.#isSilent(former)) {
      // The store may have moved. But the scheduler may be silent with it, and another store can serve meanwhile.
      this.#resolveOnce(storeId).catch(() => {});
      throw new Error(`${former.connection.address} does not answer`);
    }
    return this.#known(storeId) ?? untilAborted(this.#resolveOnce(storeId), signal);
  }

  #resolveOnce(storeId: number): Promise<Channel> {
    return this.#resolving.getOrInsertComputed(storeId, () =>
      this.#resolve(storeId).finally(() => this.#resolving.delete(storeId)),
    );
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
    former?.commands.end();
    former?.connection.end();
    const { connectTimeoutMs, keepaliveTimeMs, keepaliveTimeoutMs } = this.#config;
    const { clusterId } = this.#scheduler;
    const patience = { connectTimeoutMs, keepaliveTimeMs, keepaliveTimeoutMs };
    const runtime = this.#runtime;
    const connection = new Connection({ address, clusterId, ...patience, runtime });
    const commands = new CommandStream(connection, runtime, connectTimeoutMs);
    const channel: Channel = { connection, clusterId, commands, follows: new FollowStream(connection, runtime.timers) };
    this.#channels.set(storeId, channel);
    return channel;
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
