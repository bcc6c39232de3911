// Clients of one collection under all faults. Its registers have to be linearizable, its counters exact, its expired keys gone, and the
// copies that watches keep up have to get every acknowledged write once and in order, and equal the collection in the end.
import type { Random } from '@flotilla/runtime';
import { checkRegister, describeVerdict, HistoryRecorder, isPassed, type Json } from '@flotilla/test-harness';
import { type KeyCollection, TransactionError, type WholeTransactionClient } from '@flotilla/transaction';
import type { FaultContext } from '../fault-context.ts';
import { registerKeys } from '../key-space.ts';
import { drawPlan } from '../plan.ts';
import { type SimulationExtension, type SimulationOutcome, simulate } from '../simulation.ts';
import { ViolationError } from '../violation-error.ts';
import { counterPrefix, WatchedCopy } from './watched-copy.ts';

/** Plays one seed of the profile `collections`. Seeds with clients of transactions also collect old versions, which resets watches. */
export function simulateCollections(seed: number): Promise<SimulationOutcome> {
  const plan = drawPlan(seed, 'collections');
  const txnClients = seed % 3 === 0 ? 1 : 0;
  return simulate({ ...plan, clients: 1, txnClients, sweepsExpiredKeys: true }, { extension: new CollectionUsers() });
}

const writers = 3;
const counter = `${counterPrefix}hot`;

class CollectionUsers implements SimulationExtension {
  readonly #clients: WholeTransactionClient<Uint8Array>[] = [];
  readonly #copies = [new WatchedCopy(), new WatchedCopy()];
  readonly #acknowledged: (readonly [key: string, version: string])[] = [];
  readonly #counted = new Set<number>();
  readonly #mortal: string[] = [];
  #registers!: HistoryRecorder;
  #following: Promise<unknown> = Promise.resolve();
  #unknownIncrements = 0;
  #ids = 0;

  async prepare({ cluster, plan }: FaultContext): Promise<void> {
    this.#registers = new HistoryRecorder(cluster.clock.clock);
    const config = { timeoutMs: 10_000 * plan.timeScale, requestTimeoutMs: 5_000 * plan.timeScale };
    const routing = { attemptTimeoutMs: 1_000 * plan.timeScale };
    for (let at = 0; at < writers; at += 1)
      this.#clients.push(cluster.createTransactionClient(`collection user ${at}`, { config, routing }));
    const follow = (copy: WatchedCopy, at: number) =>
      copy.follow(this.#collection(at), cluster.world.random.fork(`watcher ${at}`));
    this.#following = Promise.all(this.#copies.map(follow));
    this.#following.catch(() => {});
  }

  async disturb(context: FaultContext): Promise<void> {
    const { cluster, isOver, plan } = context;
    const work = async (_: unknown, at: number): Promise<void> => {
      const random = cluster.world.random.fork(`collection user ${at}`);
      while (!isOver()) {
        await this.#act(context, at, random);
        await cluster.clock.timers.sleep(random.fraction() * plan.meanPauseMs);
      }
    };
    await Promise.race([Promise.all(this.#clients.map(work)), this.#following]);
  }

  async settle({ cluster, plan }: FaultContext): Promise<void> {
    const limitMs = 120_000 * plan.timeScale;
    const items = this.#collection(0);
    const entries = new Map<string, string>();
    const finish = async (): Promise<void> => {
      // Later than every time to live. A scan commits the expiries that it meets.
      await cluster.clock.timers.sleep(10_000 * plan.timeScale);
      for await (const { expiresAt, key, value } of items.scan()) if (expiresAt === undefined) entries.set(key, value);
      const version = await items.put('last', '');
      entries.set('last', '');
      while (!this.#copies.every((copy) => copy.hasReached(version)))
        await cluster.clock.timers.sleep(100 * plan.timeScale);
    };
    await cluster.run(Promise.race([finish(), this.#following]), limitMs);
    for (const copy of this.#copies) copy.end();
    await cluster.run(Promise.all([this.#following, ...this.#clients.map((client) => client.close())]), limitMs);
    const lasting = (map: Map<string, string>) =>
      JSON.stringify([...map].filter(([key]) => !key.startsWith('t/')).sort());
    for (const copy of this.#copies) {
      if (lasting(copy.entries) !== lasting(entries))
        throw new ViolationError('a watched copy differs from the collection');
      const missed = this.#acknowledged.find(([key, version]) => copy.hasMissed(key, version));
      if (missed !== undefined) throw new ViolationError(`a watch has missed ${missed.join(' at ')}`);
    }
    const total = Number(entries.get(counter) ?? 0);
    if (total < Math.max(0, ...this.#counted) || total > this.#counted.size + this.#unknownIncrements) {
      throw new ViolationError(
        `the counter is ${total} after ${this.#counted.size} increments and ${this.#unknownIncrements} unknown ones`,
      );
    }
  }

  judge(): void {
    const verdict = checkRegister(this.#registers.operations());
    if (!isPassed(verdict)) throw new ViolationError(describeVerdict(verdict));
  }

  #collection(at: number): KeyCollection<string> {
    return (this.#clients[at] as WholeTransactionClient<Uint8Array>).collection('items', { values: 'text' });
  }

  async #act(context: FaultContext, at: number, random: Random): Promise<void> {
    const items = this.#collection(at);
    const keys = registerKeys(Math.floor(context.cluster.world.nowMs / (10_000 * context.plan.timeScale)));
    const [key, other] = [0, 1].map((shift) => keys[(random.integer(0, 2) * 2 + shift) % keys.length]) as [
      string,
      string,
    ];
    this.#ids += 1;
    const id = `${this.#ids}`.padEnd(random.fraction() < 0.05 ? 1_100 : 40, '.');
    const dice = random.fraction();
    if (dice < 0.25) return this.#record(at, 'get', [key], null, async () => (await items.get(key)) ?? null);
    if (dice < 0.45) return this.#record(at, 'put', [key], id, async () => this.#note([key], await items.put(key, id)));
    if (dice < 0.5) return this.#record(at, 'delete', [key], null, async () => items.delete(key).then(() => null));
    if (dice < 0.7) {
      const writes = [key, other].map((each) => ({ type: 'put', key: each, value: id }) as const);
      return this.#record(at, 'put', [key, other], id, async () => this.#note([key, other], await items.batch(writes)));
    }
    if (dice < 0.85) await Promise.all([this.#increment(items), this.#increment(items)]);
    else await this.#useMortalKey(context, items, random).catch(isUnknown);
  }

  #note(keys: readonly string[], version: string): null {
    for (const key of keys) this.#acknowledged.push([key, version]);
    return null;
  }

  async #record(
    at: number,
    op: string,
    keys: readonly string[],
    input: Json,
    call: () => Promise<Json>,
  ): Promise<void> {
    const operations = keys.map((key, place) => this.#registers.invoke(at + place * writers, op, key, input));
    try {
      const output = await call();
      for (const operation of operations) operation.ok(output);
    } catch (error) {
      const mayHaveHappened = isUnknown(error);
      for (const operation of operations) mayHaveHappened ? operation.info() : operation.fail();
    }
  }

  async #increment(items: KeyCollection<string>): Promise<void> {
    const number = await items.increment(counter).catch((error: unknown) => {
      if (isUnknown(error)) this.#unknownIncrements += 1;
    });
    if (number === undefined) return;
    if (this.#counted.has(number)) throw new ViolationError(`two increments gave ${number}`);
    this.#counted.add(number);
  }

  /** Writes a key that expires, or reads one. Where clocks are wrong, only an expiry that a watch has reported counts. */
  async #useMortalKey({ cluster, plan }: FaultContext, items: KeyCollection<string>, random: Random): Promise<void> {
    const key = this.#mortal.at(-random.integer(1, 3));
    if (key === undefined || random.fraction() < 0.4) {
      const fresh = `t/${this.#ids}`;
      this.#mortal.push(fresh);
      await items.put(fresh, '', { ttlMs: random.integer(100, 4_000) * plan.timeScale });
      return;
    }
    const wasReported = this.#copies.some(({ expired }) => expired.has(key));
    const hasTrueClocks = !plan.active.has('clockJumps') && !plan.active.has('clockDrift');
    const beganMs = cluster.clock.clock.wallMs();
    const expiresAtMs = (await items.getEntry(key))?.expiresAt?.getTime();
    if (expiresAtMs !== undefined && (wasReported || (hasTrueClocks && expiresAtMs < beganMs))) {
      throw new ViolationError(`the expired key ${key} was returned`);
    }
  }
}

/** Whether a failed write may have been applied. Rethrows what is no failure of a call. */
function isUnknown(error: unknown): boolean {
  if (!(error instanceof TransactionError) || error.code === 'invalidArgument') throw error;
  return error.code === 'outcomeUnknown';
}
