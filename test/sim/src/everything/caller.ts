import type { Random, Timers } from '@flotilla/runtime';
import type { ChangeCalls, Collection, JoinCalls, QueueCalls, TransactionClient } from '@flotilla/transaction';
import { oneOf } from '../draws.ts';
import { type IndexModel, indexModelsOf, userOf } from '../index-models.ts';
import { type ConditionModel, drawCondition } from './conditions.ts';
import type { EverythingPlan } from './everything-plan.ts';
import { type Call, type History, type Need, never, Run, type View } from './history.ts';
import type { Item, Place } from './query.ts';

/** The calls that a `Database` and a simulated client have in common. */
export type Database = Pick<
  TransactionClient<unknown> & QueueCalls & ChangeCalls,
  'changes' | 'collection' | 'queue' | 'transaction' | 'begin' | 'snapshot'
>;

/** A client, with the name under which the history knows it. */
export interface Client {
  readonly name: string;
  readonly database: Database;
}

/** What the history is told of a call before it begins. */
export interface Intent extends Pick<Call, 'kind' | 'footprint'> {
  readonly view?: View;
  readonly takesLocks?: boolean;
  readonly needs?: readonly Need[];
}

/** The isolation level of a transaction. */
export type Isolation = 'snapshot' | 'serializable';

/** What most calls need. */
export const usualNeeds: readonly Need[] = ['calm', 'scheduler', 'leaders'];

/** The failures that faults and rivals may cause. Only after `outcomeUnknown` may a call have taken effect. */
const expectedCodes = new Set([
  ...['unavailable', 'outcomeUnknown', 'lockTimeout', 'conflict', 'deadlock', 'snapshotExpired', 'duplicate'],
]);

/** What all callers of a seed share. */
export class Scene {
  readonly plan: EverythingPlan;
  readonly history: History;
  readonly timers: Pick<Timers, 'sleep'>;
  /** The indexes that the items may have. */
  readonly indexes: readonly IndexModel[];
  /** Whether old versions may be collected. */
  collects = false;
  #lastId = 0;

  constructor(plan: EverythingPlan, history: History, timers: Pick<Timers, 'sleep'>) {
    this.plan = plan;
    this.history = history;
    this.timers = timers;
    this.indexes = plan.features.has('indexes') || plan.features.has('builds') ? indexModelsOf(plan.seed) : [];
  }

  nextId(): number {
    this.#lastId += 1;
    return this.#lastId;
  }
}

/** Makes the calls of one client, and records them. */
export class Caller {
  readonly scene: Scene;
  readonly client: Client;
  readonly random: Random;
  /** Draws the bounds of increments. */
  readonly boundsRandom: Random;
  /** Draws conditions and totals. */
  readonly conditionsRandom: Random;
  /** Draws which writes are patches. */
  readonly patchesRandom: Random;
  readonly items: Collection<Item>;
  /** Draws how transactions are run. */
  readonly #transactionsRandom: Random;
  #team = 0;

  constructor(scene: Scene, client: Client, random: Random) {
    this.scene = scene;
    this.client = client;
    this.random = random;
    this.boundsRandom = random.fork('bounds');
    this.conditionsRandom = random.fork('conditions');
    this.patchesRandom = random.fork('patches');
    this.#transactionsRandom = random.fork('transactions');
    this.items = client.database.collection<Item>('items') as Collection<Item>;
  }

  /** Whether a call uses something of the feature `conditions`, which this share of the calls do in a seed that has it. */
  usesConditions(share: number): boolean {
    return this.scene.plan.features.has('conditions') && this.conditionsRandom.fraction() < share;
  }

  /** Whether a write is a patch, as half of them are in a seed with the feature `patches`. */
  usesPatch(): boolean {
    return this.scene.plan.features.has('patches') && this.patchesRandom.fraction() < 0.5;
  }

  drawIsolation(): Isolation {
    return oneOf(this.#transactionsRandom, ['snapshot', 'serializable']);
  }

  /** Runs a closure at a drawn level, unless one is given. Some closures must not run again, and their commits take other ways for that. */
  transact<Result>(
    body: (tx: JoinCalls, isSerializable: boolean) => Promise<Result>,
    isolation: Isolation = this.drawIsolation(),
  ): Promise<Result> {
    const attempts = this.#transactionsRandom.fraction() < 0.15 ? 1 : undefined;
    return this.client.database.transaction((tx) => body(tx, isolation === 'serializable'), { attempts, isolation });
  }

  /** The `where` of a call, if it gets one: as an option, and as the checker knows it. */
  drawWhere(): { readonly option: { readonly where?: ConditionModel['where'] }; readonly condition?: ConditionModel } {
    if (!this.usesConditions(0.6)) return { option: {} };
    const condition = drawCondition(this.conditionsRandom);
    return { option: { where: condition.where }, condition };
  }

  /** The key of an item. */
  drawKey(): string {
    return oneOf(this.random, this.scene.plan.keys);
  }

  /** A new value. Half of them keep the indexed fields of the one before, a few want another key's unique fields, and a few are long. */
  drawItem(key: string): Item {
    const { random, scene } = this;
    if (random.fraction() < 0.5) this.#team = random.integer(0, 3);
    const own = scene.plan.keys.indexOf(key);
    const email = random.fraction() < 0.1 ? random.integer(0, scene.plan.keys.length + 2) : own;
    const user = random.fraction() < 0.05 ? {} : userOf(email < 0 ? undefined : email, this.#team);
    return { id: scene.nextId(), ...user, ...(random.fraction() < 0.05 && { padding: '.'.repeat(1_100) }) };
  }

  /** The intent of a write to some items. With indexes, any write may be a transaction, and may meet any other at a row. */
  writing(kind: string, keys: readonly string[], takesLocks: boolean): Intent {
    if (this.scene.indexes.length > 0) return { kind, footprint: ['items'], takesLocks: true };
    return { kind, footprint: keys.map(itemAt), takesLocks };
  }

  /** Records a call. `body` gets a function that begins a run. Resolves with `undefined` if the call has failed. */
  async call<Result>(intent: Intent, body: (beginRun: () => Run) => Promise<Result>): Promise<Result | undefined> {
    const { history } = this.scene;
    const call: Call = {
      view: { type: 'snapshot' },
      takesLocks: false,
      needs: usualNeeds,
      ...intent,
      client: this.client.name,
      began: history.now(),
      runs: [],
      ended: never,
      outcome: 'unknown',
    };
    history.calls.push(call);
    try {
      const result = await body(() => call.runs[call.runs.push(new Run()) - 1] as Run);
      call.outcome = 'ok';
      return result;
    } catch (error) {
      const { code = '', message, stack } = error as Error & { readonly code?: string };
      const mayLackIndex = this.scene.plan.features.has('builds') || call.view.type === 'past';
      const isUnready = mayLackIndex && /has no index|being built|was dropped|has dropped/.test(message);
      if (!isUnready && !expectedCodes.has(code)) history.complaints.push(`a ${intent.kind} has ended with ${stack}`);
      call.error = { code: isUnready ? 'no index' : code, message };
      if (code !== 'outcomeUnknown') call.outcome = 'failed';
      return undefined;
    } finally {
      call.ended = history.now();
    }
  }
}

/** The place of an item. */
export function itemAt(key: string): Place {
  return `items/${key}`;
}

/** All items of an iterable. */
export async function all<Value>(values: AsyncIterable<Value>): Promise<Value[]> {
  const list: Value[] = [];
  for await (const value of values) list.push(value);
  return list;
}
