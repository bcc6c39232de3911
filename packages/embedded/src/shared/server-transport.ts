import { createServer, type Server } from 'node:net';
import type { LocalSender, LocalStream } from '@flotilla/client';
import { flotillapb } from '@flotilla/protocol';
import { type CloseOptions, Closing, nextTurn, type Runtime } from '@flotilla/runtime';
import { openSupervisedDatabase, type SupervisedDatabase } from '../database-supervisor.ts';
import type { LocalUse } from '../local-database.ts';
import { serveFrames } from './framed-protocol.ts';
import { type Greeting, type Identity, type SchedulerCall, schedulerCalls } from './question.ts';
import { type Holder, ServedClient } from './served-client.ts';
import { listenIn } from './socket-file.ts';

/** A holder that leaves waits for the calls under way. Only a stalled disk makes that take long. */
const answering = { reserveMs: 300, leastMs: 500 };
/** The holder then waits for its clients to go. */
const parting = { leastMs: 300, usualMs: 2_000 };
/** The peers of a holder that has gone find the next one within this time. */
const reconnectionMs = 3_000;

/** Reaches a shared directory in the process that holds it, and serves the other processes. */
export class ServerTransport implements Holder {
  readonly identity: Identity;
  readonly #local: SupervisedDatabase;
  readonly #runtime: Runtime;
  readonly #onRelief: (() => void) | undefined;
  readonly #clients = new Set<ServedClient>();
  readonly #underWay = new Set<Promise<unknown>>();
  #server: Server | undefined;
  #removeSocket: (() => Promise<void>) | undefined;
  #listensSinceMs = Number.POSITIVE_INFINITY;

  private constructor(local: SupervisedDatabase, runtime: Runtime, onRelief: (() => void) | undefined) {
    const { localStore, schedulerClient } = local;
    const { clusterId } = schedulerClient;
    this.identity = { clusterId, storeId: localStore.storeId, isStandIn: onRelief !== undefined };
    this.#local = local;
    this.#runtime = runtime;
    this.#onRelief = onRelief;
    local.upkeep.startCollecting();
  }

  /**
   * A holder with `onRelief` is a stand-in: it serves no process that may hold the directory itself, and calls `onRelief` when one comes.
   * `prepare` runs before anything is served or collected, and closes the database if it fails.
   *
   * A directory of release 0.9 keeps its format while a program of that release may have to hold it: under a stand-in, and after a takeover
   * until all peers are upgraded.
   *
   * @throws {EngineError} with code `engineLocked` while another process has the directory.
   */
  static async open(
    directory: string,
    runtime: Runtime,
    onRelief?: () => void,
    prepare?: (local: SupervisedDatabase) => Promise<void>,
    versionLifetimeMs?: number,
    isTakeover = false,
    machines?: LocalUse['machines'],
  ): Promise<ServerTransport> {
    const clientName = runtime.describeClient?.().name;
    let hasOnlyUpgradedPeers = (): boolean => false;
    const mayMark = (): boolean => onRelief === undefined && (!isTakeover || hasOnlyUpgradedPeers());
    const local = await openSupervisedDatabase(directory, versionLifetimeMs, {
      catchesUp: true,
      clientName,
      machines,
      mayMark,
    });
    await prepare?.(local);
    await local.beginServing();
    const transport = new ServerTransport(local, runtime, onRelief);
    hasOnlyUpgradedPeers = () => transport.#hasOnlyUpgradedPeers;
    try {
      await transport.#listen(directory);
    } catch (error) {
      await transport.close();
      throw error;
    }
    await local.upkeep.afterOpen();
    return transport;
  }

  welcome({ mayHold }: Greeting): Identity | undefined {
    if (!mayHold || this.#onRelief === undefined) return this.identity;
    this.#onRelief();
    return undefined;
  }

  async askScheduler(call: SchedulerCall, args: readonly unknown[]): Promise<unknown> {
    if (!Object.hasOwn(schedulerCalls, call)) throw new Error(`${call}: not offered here`);
    const client = this.#local.schedulerClient;
    return Reflect.apply(client[call] as () => unknown, client, args);
  }

  call(path: string, request: unknown, sender?: LocalSender): Promise<unknown> | undefined {
    const answer = this.#local.localStore.call(path, request, sender);
    // A watch's wait for changes has no effect, and need not be waited for.
    if (answer === undefined || path === flotillapb.Transactions.kvAwaitChange.path) return answer;
    const forget = () => this.#underWay.delete(answer);
    this.#underWay.add(answer);
    answer.then(forget, forget);
    return answer;
  }

  stream(path: string, request: unknown): LocalStream | undefined {
    return this.#local.localStore.stream?.(path, request);
  }

  metrics(): Promise<string> {
    return this.#local.metrics();
  }

  /** Answers what it has begun, so that no client is left with an unknown outcome, and then lets go of the directory. */
  async close(options?: CloseOptions): Promise<void> {
    const closing = Closing.of(this.#runtime, options);
    try {
      // The other processes are served meanwhile.
      await this.#local.upkeep.beforeClose(closing);
      this.#server?.close();
      for (const client of this.#clients) client.isListenedTo = false;
      await closing.step(answering).wait(Promise.allSettled(this.#underWay));
      // The answers are sent by now.
      await nextTurn(this.#runtime.timers);
      for (const client of this.#clients) client.dismiss();
      await closing.step(parting).wait(Promise.all([...this.#clients].map(({ gone }) => gone)));
      for (const client of this.#clients) client.cutOff();
      await this.#removeSocket?.();
    } finally {
      await this.#local.close(closing);
    }
  }

  get #hasOnlyUpgradedPeers(): boolean {
    const haveAllCome = this.#runtime.clock.monotonicMs() - this.#listensSinceMs >= reconnectionMs;
    return haveAllCome && ![...this.#clients].some(({ isEarlierPeer }) => isEarlierPeer);
  }

  async #listen(directory: string): Promise<void> {
    const server = createServer((socket) => {
      const client = new ServedClient(socket, this);
      this.#clients.add(client);
      void client.gone.then(() => this.#clients.delete(client));
      serveFrames(socket, client, this.#local.runtime);
    }).unref();
    this.#server = server;
    this.#removeSocket = await listenIn(directory, server);
    this.#listensSinceMs = this.#runtime.clock.monotonicMs();
    // A connection that cannot be accepted, for want of descriptors, is tried again by its client.
    server.on('error', () => {});
  }
}
