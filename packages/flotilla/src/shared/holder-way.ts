import { createServer } from 'node:net';
import type { LocalStream } from '@flotilla/client';
import { flotillapb } from '@flotilla/protocol';
import { Deadline, nextTurn, type Runtime, untilAborted } from '@flotilla/runtime';
import { createTransactionClient } from '@flotilla/transaction';
import { type LocalDatabase, openLocalDatabase } from '../local-database.ts';
import { startLocalGarbageCollection } from '../local-garbage-collection.ts';
import type { DirectoryWay } from './directory-way.ts';
import { ServedGuest } from './served-guest.ts';
import { listenIn } from './socket-file.ts';
import { type SchedulerCall, schedulerCalls } from './socket-message.ts';

/** The longest that a holder which leaves waits for the calls under way. Only a stalled disk takes long, and closing waits for that anyway. */
const answeringMs = 20_000;
/** The longest that the holder then waits for its guests to go. */
const partingMs = 2_000;

/** The way to a shared directory for the process that has it open, and serves the others. */
export class HolderWay implements DirectoryWay {
  readonly clusterId: number;
  readonly storeId: number;
  readonly #local: LocalDatabase;
  readonly #runtime: Runtime;
  readonly #guests = new Set<ServedGuest>();
  readonly #underWay = new Set<Promise<unknown>>();
  readonly #server = createServer((socket) => {
    const guest = new ServedGuest(socket, this);
    this.#guests.add(guest);
    void guest.gone.then(() => this.#guests.delete(guest));
  }).unref();
  readonly #stopCollecting: () => Promise<void>;
  #removeSocket: (() => Promise<void>) | undefined;

  private constructor(local: LocalDatabase, runtime: Runtime) {
    const { localStore, schedulerClient } = local;
    this.clusterId = schedulerClient.clusterId;
    this.storeId = localStore.storeId;
    this.#local = local;
    this.#runtime = runtime;
    // With a client of its own, since the guests may be the only ones that write.
    const collector = createTransactionClient({ schedulerClient, localStore, runtime: local.runtime });
    const stop = startLocalGarbageCollection(collector, schedulerClient, local.runtime);
    this.#stopCollecting = () => {
      stop();
      return collector.close();
    };
  }

  /** @throws {EngineError} with code `engineLocked` while another process has the directory. */
  static async open(directory: string, runtime: Runtime): Promise<HolderWay> {
    const way = new HolderWay(await openLocalDatabase(directory), runtime);
    try {
      way.#removeSocket = await listenIn(directory, way.#server);
    } catch (error) {
      await way.close();
      throw error;
    }
    // A connection that cannot be accepted, for want of descriptors, is tried again by its guest.
    way.#server.on('error', () => {});
    return way;
  }

  async askScheduler(call: SchedulerCall, args: readonly unknown[]): Promise<unknown> {
    if (!Object.hasOwn(schedulerCalls, call)) throw new Error(`${call}: not offered here`);
    const client = this.#local.schedulerClient;
    return Reflect.apply(client[call] as () => unknown, client, args);
  }

  call(path: string, request: unknown): Promise<unknown> | undefined {
    const answer = this.#local.localStore.call(path, request);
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

  /** Answers what it has begun, so that no guest is left with an unknown outcome, and then lets go of the directory. */
  async close(): Promise<void> {
    try {
      this.#server.close();
      for (const guest of this.#guests) guest.stopListening();
      await this.#atMost(answeringMs, Promise.allSettled([...this.#underWay, this.#stopCollecting()]));
      // The answers are sent by now.
      await nextTurn(this.#runtime.timers);
      for (const guest of this.#guests) guest.sayFarewell();
      await this.#atMost(partingMs, Promise.all([...this.#guests].map(({ gone }) => gone)));
      for (const guest of this.#guests) guest.cutOff();
      await this.#removeSocket?.();
    } finally {
      await this.#local.close();
    }
  }

  async #atMost(timeoutMs: number, work: Promise<unknown>): Promise<void> {
    using deadline = new Deadline(this.#runtime, { timeoutMs });
    await untilAborted(work, deadline.signal).catch(() => {});
  }
}
