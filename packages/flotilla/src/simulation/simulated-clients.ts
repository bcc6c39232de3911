import { inspect } from 'node:util';
import { resolveRawClientConfig } from '@flotilla/client';
import {
  asMilliseconds,
  type Milliseconds,
  optionCheck,
  poll,
  retryPolicies,
  type SimulatedRuntime,
} from '@flotilla/runtime';
import { ClientProcess, type TestCluster } from '@flotilla/test-harness';
import type { Database } from '../database.ts';
import { databaseOver } from '../database-over.ts';
import { checkObserveOptions, observeOptions } from '../observe-options.ts';
import { NotedCalls } from './noted-calls.ts';
import type { SimulatedConnectOptions } from './simulation.ts';
import type { Timeline } from './timeline.ts';
import { runInScope, type Scope } from './virtual-globals.ts';
import { keepingContext } from './virtual-timer.ts';

/** The run to which clients belong. */
export interface ClientsRun {
  scopeOf(runtime: SimulatedRuntime): Scope;
  fail(error: unknown): void;
}

const checkOptions = optionCheck<SimulatedConnectOptions>('connect', {
  maxWaitMs: true,
  timeoutMs: true,
  ...observeOptions,
});

/** The processes of a simulation's program, each with its database. */
export class SimulatedClients {
  readonly living = new Set<ClientProcess>();
  /** The living processes of `spawn`, until their programs return. */
  readonly supervised = new Set<ClientProcess>();
  readonly #cluster: TestCluster;
  readonly #timeline: Timeline;
  readonly #run: ClientsRun;
  readonly #calls: NotedCalls;
  readonly #processes = new WeakMap<Database, ClientProcess>();
  #births = 0;

  constructor(cluster: TestCluster, timeline: Timeline, run: ClientsRun) {
    this.#cluster = cluster;
    this.#timeline = timeline;
    this.#run = run;
    this.#calls = new NotedCalls(timeline);
  }

  connect(name: string, given: SimulatedConnectOptions = {}): Database {
    if (typeof name !== 'string') throw new TypeError(`a client needs a name, such as 'web 1'; got ${typeof name}`);
    const options = checkOptions(given);
    const { maxWaitMs, timeoutMs = 10_000 } = options;
    checkObserveOptions(options);
    resolveRawClientConfig({ maxWaitMs, requestTimeoutMs: timeoutMs });
    this.#births += 1;
    const client = new ClientProcess(this.#cluster, name, `client ${this.#births}`);
    const reach = client.reach((bytes) => this.#timeline.noteRequest(bytes));
    const runtime = { ...reach.runtime, timers: keepingContext(reach.runtime.timers) };
    const close = async (): Promise<void> => {
      this.living.delete(client);
      await reach.schedulerClient.close();
    };
    const db = databaseOver({ ...reach, runtime }, { maxWaitMs, timeoutMs, observe: options, close });
    this.living.add(client);
    void client.died.then(() => this.living.delete(client));
    this.#processes.set(db, client);
    return this.#calls.follow(db, `${name}: db`);
  }

  async spawn<Result>(
    name: string,
    program: (db: Database) => PromiseLike<Result>,
    options: SimulatedConnectOptions | undefined,
  ): Promise<Result> {
    if (typeof program !== 'function')
      throw new TypeError(`spawn: the program must be a function; got ${typeof program}`);
    const { result } = await poll(this.#cluster.clock, { policy: retryPolicies.call }, (life) => {
      if (life > 1) this.#timeline.add('fault', `${name} starts`);
      return this.#live(this.connect(name, options), program);
    });
    return result;
  }

  /** One life of a process. Resolves with `undefined` at its crash. */
  async #live<Result>(db: Database, program: (db: Database) => PromiseLike<Result>) {
    const client = this.#processOf(db);
    const died = client.died.then(() => undefined);
    const run = async (): Promise<{ readonly result: Result }> => {
      const result = await program(db);
      this.supervised.delete(client);
      await db.close();
      return { result };
    };
    this.supervised.add(client);
    const running = runInScope(this.#run.scopeOf(client.runtime), run).catch((error: unknown) => {
      if (!client.isDead) this.#run.fail(error);
      return died;
    });
    const end = await Promise.race([running, died]);
    this.supervised.delete(client);
    client.die();
    return end;
  }

  async pause(db: Database, duration: Milliseconds): Promise<void> {
    const [client, ms] = [this.#processOf(db), millisecondsOf(duration)];
    this.#timeline.add('fault', `${client.name} is paused for ${ms} ms`);
    client.pauseFor(ms);
    await this.#cluster.clock.timers.sleep(ms);
  }

  async isolate(db: Database, duration: Milliseconds): Promise<void> {
    const [client, ms] = [this.#processOf(db), millisecondsOf(duration)];
    const { clock, nodes } = this.#cluster;
    const storeIds = nodes.map(({ storeId }) => storeId);
    this.#timeline.add('fault', `${client.name} is cut off from the cluster for ${ms} ms`);
    await client.cut(storeIds, true, clock.timers.sleep(ms));
  }

  crash(db: Database): void {
    const client = this.#processOf(db);
    this.#timeline.add('fault', `${client.name} crashes`);
    client.die();
  }

  /** Halts all processes. */
  end(): void {
    this.#calls.end();
    for (const { runtime } of this.living) runtime.halt();
  }

  #processOf(db: Database): ClientProcess {
    const client = this.#processes.get(db);
    if (client === undefined) throw new TypeError('expected a database of this simulation, from connect or spawn');
    return client;
  }
}

function millisecondsOf(duration: Milliseconds): number {
  const durationMs = asMilliseconds('the duration', duration, (message) => new TypeError(message));
  if (typeof durationMs === 'number' && durationMs >= 0 && durationMs < Infinity) return durationMs;
  throw new TypeError(`the duration must be a finite number of milliseconds; got ${inspect(duration)}`);
}
