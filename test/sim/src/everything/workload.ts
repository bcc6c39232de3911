import { createSeededRandom, type Random, type Timers } from '@flotilla/runtime';
import type { QueueWorker } from '@flotilla/transaction';
import { oneOf } from '../draws.ts';
import type { User } from '../index-models.ts';
import { ViolationError } from '../violation-error.ts';
import { type Blocker, playBlockade } from './blockades.ts';
import { Caller, type Client, type Database, Scene } from './caller.ts';
import { actsPerRush, type CallKind, type EverythingPlan } from './everything-plan.ts';
import { Follower } from './follower.ts';
import { playHearsay } from './hearsay.ts';
import { History } from './history.ts';
import { type Circumstances, judge } from './judge.ts';
import { queueCalls, startWorker, tasksOf } from './queue-calls.ts';
import { readCalls, readWhole } from './read-calls.ts';
import { Tenants } from './tenants.ts';
import { Auditor, Watcher } from './watchers.ts';
import { writeCalls } from './write-calls.ts';

/** Where a workload plays: a simulated cluster, a database from `open`, or real nodes. */
export interface Stage extends Blocker {
  /** The true time. */
  nowMs(): number;
  readonly timers: Pick<Timers, 'sleep'>;
  /** The client of that name. A stage with a single client gives that for any name. */
  connect(name: string): Promise<Client>;
}

const calls: Record<CallKind, (caller: Caller, key: string) => Promise<unknown>> = {
  ...writeCalls,
  ...readCalls,
  ...queueCalls,
};
/** After the faults, workers and watchers have to catch up within this time. */
const catchUpMs = 90_000;

/** The callers, watchers and workers of a plan. Whatever they do and see goes into one history. */
export class Workload {
  readonly scene: Scene;
  auditor!: Auditor;
  readonly #stage: Stage;
  readonly #random: Random;
  #callers: Caller[] = [];
  #onlooker: Caller | undefined;
  #tenants: Tenants | undefined;
  readonly #watchers: (Watcher | Follower)[] = [];
  #workers: QueueWorker[] = [];

  constructor(plan: EverythingPlan, stage: Stage) {
    this.scene = new Scene(plan, new History(() => stage.nowMs()), stage.timers);
    this.#stage = stage;
    this.#random = createSeededRandom(plan.seed).fork('callers');
  }

  /** Connects, and starts the features. No fault may have begun. */
  async prepare(): Promise<void> {
    const { history, indexes, plan } = this.scene;
    const clients: Client[] = [];
    for (let number = 1; number <= plan.clients; number += 1)
      clients.push(await this.#stage.connect(`client ${number}`));
    const callersOf = (role: string, count: number) =>
      Array.from({ length: count }, (_, at) => this.callerOf(clients[at % clients.length] as Client, `${role} ${at}`));
    this.#callers = callersOf('caller', plan.callers);
    this.auditor = new Auditor(await this.#stage.connect('the auditor'), history);
    await this.auditor.catchUp();
    if (plan.features.has('indexes'))
      for (const { name, options } of indexes) await usersOf(this.#first).createIndex(name, options);
    if (plan.features.has('onlooker') || plan.features.has('builds'))
      this.#onlooker = this.callerOf(await this.#stage.connect('the onlooker'), 'onlooker');
    if (plan.features.has('watch')) this.#watchers.push(new Watcher(callersOf('watcher', plan.clients)));
    if (plan.features.has('feed')) this.#watchers.push(new Follower(callersOf('follower', plan.clients)));
    if (plan.features.has('queue')) this.#workers = callersOf('worker', plan.clients).map(startWorker);
    if (plan.features.has('tenants')) {
      this.#tenants = new Tenants(await this.#callerAlone('the tenants'), await this.#callerAlone('the eraser'));
      await this.#tenants.prepare();
    }
  }

  /** A further caller, such as one in a client that dies. */
  callerOf(client: Client, name: string): Caller {
    return new Caller(this.scene, client, this.#random.fork(name));
  }

  /**
   * Has all callers work, with the builds and the blockade of the plan. The callers begin together every `periodMs`, since calls that are
   * spread evenly would seldom meet.
   */
  async play(isOver: () => boolean, periodMs: number): Promise<void> {
    const { history, plan, timers } = this.scene;
    const beganMs = history.nowMs() + this.#random.fraction() * 0.8 * periodMs;
    const untilRush = () => timers.sleep(periodMs - ((history.nowMs() + periodMs - beganMs) % periodMs));
    const work = async (caller: Caller, kinds = plan.kinds): Promise<void> => {
      for (await untilRush(); !isOver(); await untilRush()) {
        for (let count = 0; count < actsPerRush; count += 1) await this.act(caller, kinds);
      }
    };
    const build = async (builder: Caller): Promise<void> => {
      for (; !isOver(); await timers.sleep(builder.random.fraction() * 400)) {
        await manageIndexes(builder);
        // A client that never writes learns late that an index was dropped or built anew.
        const key = builder.drawKey();
        await writeCalls.put(builder, key);
        for (let count = 0; count < 2; count += 1) await readCalls.lookup(this.#onlooker as Caller, key);
      }
    };
    await Promise.all([
      ...this.#callers.map((caller) => work(caller)),
      plan.features.has('onlooker') &&
        work(
          this.#onlooker as Caller,
          plan.kinds.filter((kind) => kind in readCalls),
        ),
      plan.features.has('builds') && build(this.callerOf(this.#first.client, 'builder')),
      untilRush().then(() => this.#blockade()),
      plan.features.has('nearby') && this.#hearsay(),
      this.#tenants?.play(isOver),
    ]);
  }

  /** Makes one call, or several at once that mostly have the same kind and key. */
  async act(caller: Caller, kinds = this.scene.plan.kinds): Promise<void> {
    const { random } = caller;
    const { callsAtOnce } = this.scene.plan;
    const [kind, key] = [random.fraction() < 0.3 ? (kinds[0] as CallKind) : oneOf(random, kinds), caller.drawKey()];
    const isSpread = random.fraction() < 0.2;
    const count = random.fraction() < 0.5 ? 1 : callsAtOnce;
    const call = async (): Promise<unknown> => {
      const isOther = count > 1 && random.fraction() < 0.25;
      if (isOther || isSpread) await this.scene.timers.sleep(random.fraction() * 20);
      return isOther ? calls[oneOf(random, kinds)](caller, caller.drawKey()) : calls[kind](caller, key);
    };
    await Promise.all(Array.from({ length: count }, call));
  }

  /** After the last fault: every caller acts once more, the workers and watchers catch up, and the history gets the database's changes. */
  async finish(): Promise<void> {
    const { history, plan } = this.scene;
    const first = this.#first;
    for (const caller of this.#callers) await this.act(caller);
    if (plan.features.has('queue')) await tasksOf(first).drained({ timeoutMs: catchUpMs });
    await Promise.all(this.#workers.map((worker) => worker.close()));
    await this.#tenants?.finish();
    await this.#checkIndexes();
    const { database } = first.client;
    await first.call({ kind: 'read of everything', footprint: ['items'] }, (beginRun) =>
      readWhole(first, database, beginRun()),
    );
    await this.auditor.catchUp();
    const last = history.changes.findLast(({ place }) => place?.startsWith('items/'))?.version ?? '';
    await this.#until('a watch has not caught up', () =>
      this.#watchers.every(({ version }) => version !== undefined && version >= last),
    );
    await Promise.all(this.#watchers.map((watcher) => watcher.stop()));
    // Entries may have expired meanwhile.
    await this.auditor.catchUp();
  }

  /** Reads a database that was restored from the archive. It has to show a moment between two times. */
  async readRestored(database: Database, fromMs: number, toMs: number): Promise<void> {
    const view = { type: 'past', fromMs, toMs, isRestored: true } as const;
    const first = this.#first;
    const read = await first.call({ kind: 'restore', view, footprint: [], needs: [] }, (beginRun) =>
      readWhole(first, database, beginRun()).then(() => true),
    );
    if (read === undefined)
      throw new ViolationError(
        `a restored database cannot be read: ${this.scene.history.calls.at(-1)?.error?.message}`,
      );
  }

  /** Returns how much was judged. @throws {ViolationError} for the first broken promise. */
  judge(circumstances: Omit<Circumstances, 'lastingIndexes' | 'hasCollected'>): Record<string, number> {
    const { collects, history, indexes, plan } = this.scene;
    const lastingIndexes = plan.features.has('builds') ? [] : indexes;
    return {
      ...judge(history, { ...circumstances, lastingIndexes, hasCollected: collects }),
      ...this.#tenants?.counts,
    };
  }

  get #first(): Caller {
    return this.#callers[0] as Caller;
  }

  async #callerAlone(name: string): Promise<Caller> {
    return this.callerOf(await this.#stage.connect(name), name);
  }

  async #hearsay(): Promise<void> {
    await playHearsay(await this.#callerAlone('the teller'), await this.#callerAlone('the hearer'));
  }

  async #blockade(): Promise<void> {
    const { blockade } = this.scene.plan;
    if (blockade === undefined) return;
    // Without a majority, a client reads nearby only as long as it has seen nothing that is later than the replicas' watermarks.
    const client = blockade === 'majority' ? await this.#stage.connect('the blocked client') : this.#first.client;
    await playBlockade(blockade, this.callerOf(client, 'blockade'), this.#stage);
  }

  /** The nodes finish the builds that were given up, and each index has to pass its own check. */
  async #checkIndexes(): Promise<void> {
    const { items, scene } = this.#first;
    if (scene.indexes.length === 0) return;
    const patience = { timeoutMs: catchUpMs };
    await this.#until('a build is unfinished', async () =>
      (await items.indexes(patience)).every(({ state }) => state === 'ready'),
    );
    for (const { name } of await items.indexes(patience)) {
      for (const fault of (await items.checkIndex(name, patience)).faults) {
        // A leader whose clock is far ahead lets the rows of an entry expire before the entry does.
        const entry =
          fault.type === 'missing' ? await items.getEntry(fault.key as string, patience) : { expiresAt: undefined };
        if (entry !== undefined && entry.expiresAt === undefined)
          throw new ViolationError(`the check of index ${name} finds ${JSON.stringify(fault)}`);
      }
    }
  }

  async #until(complaint: string, holds: () => boolean | Promise<boolean>): Promise<void> {
    const stage = this.#stage;
    for (const endMs = stage.nowMs() + catchUpMs; !(await holds()); await stage.timers.sleep(100)) {
      if (stage.nowMs() > endMs)
        throw new ViolationError(
          this.scene.history.complaints[0] ?? `${complaint} ${catchUpMs / 1_000} s after the faults`,
        );
    }
  }
}

/** Creates an index, or drops one. A build waits for the writers of all clients, so it has no time limit. */
export function manageIndexes(caller: Caller): Promise<unknown> {
  const { items, random, scene } = caller;
  const { name, options } = oneOf(random, scene.indexes);
  const isDrop = random.fraction() < 0.3;
  return caller.call(
    { kind: isDrop ? 'dropIndex' : 'createIndex', footprint: ['items'], takesLocks: true, needs: [] },
    (): Promise<unknown> => (isDrop ? items.dropIndex(name) : usersOf(caller).createIndex(name, options)),
  );
}

/** The items, with the type that the models of indexes know. */
function usersOf({ client }: Caller) {
  return client.database.collection<User>('items');
}
