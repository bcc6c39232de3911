import { ClientError } from '@flotilla/client';
import { BackendError, ClientChannel, MachineBackend, machineRange, type Watch } from '@flotilla/coordination';
import type { SimulatedClient, TestCluster } from '@flotilla/test-harness';
import { type TransactionClient, TransactionError } from '@flotilla/transaction';
import type { EventTrace } from '../event-trace.ts';
import { ViolationError } from '../violation-error.ts';

/** The kinds of work of a client. Each kind has a routing client, and so a region cache, of its own. */
export const workKinds = ['single keys', 'batches', 'scans', 'transactions', 'coordination', 'watch'] as const;

/** One kind of work. */
export type WorkKind = (typeof workKinds)[number];

/**
 * The attempts that one piece of work may take. A write to a store that hangs fails with an unknown outcome, once in each region, and a
 * transaction may then find the locks of its earlier attempt.
 */
const mostAttempts = 6;

/** How long a watch may take to deliver a change; it may first have to wait out streams that have fallen silent. */
const watchLimitMs = 60_000;

/** A program that connects once and keeps its clients, with all that they have cached, for the whole life of a cluster. */
export class LongLivedClient {
  readonly name: string;
  /** The pieces of work that have succeeded. */
  operations = 0;
  readonly #cluster: TestCluster;
  readonly #trace: EventTrace;
  readonly #raw: Readonly<Record<'single' | 'batch' | 'scan', SimulatedClient>>;
  readonly #transactions: TransactionClient<Uint8Array>;
  readonly #coordination: MachineBackend;
  readonly #watcher: MachineBackend;
  /** Keys on both sides of the split, so that batches, scans and transactions span regions. */
  readonly #keys: readonly [string, string];
  #watch: Watch | undefined;
  #round = 0;
  #batchValue = '';
  #writtenRevision = 0n;
  #watchedRevision = 0n;

  constructor(name: string, cluster: TestCluster, trace: EventTrace) {
    this.name = name;
    this.#cluster = cluster;
    this.#trace = trace;
    const raw = (use: string): SimulatedClient => cluster.createClient(`${name} ${use}`, { keyPrefix: 'r' });
    this.#raw = { single: raw('single'), batch: raw('batch'), scan: raw('scan') };
    this.#transactions = cluster.createTransactionClient(`${name} transactions`);
    this.#coordination = connectCoordination(cluster, `${name} coordination`);
    this.#watcher = connectCoordination(cluster, `${name} watch`);
    this.#keys = [`a/${name}`, `z/${name}`];
  }

  /**
   * Does one piece of each kind of work, and checks its result.
   *
   * @throws {ViolationError} when a piece keeps failing or has a wrong result; `when` names the state of the cluster.
   */
  async work(when: string, kinds: readonly WorkKind[] = workKinds): Promise<void> {
    for (const kind of kinds) {
      let failure: Error | undefined;
      for (let attempt = 0; attempt < mostAttempts; attempt += 1) {
        failure = await this.#attempt(kind);
        this.#trace.note(`client ${this.name}: ${kind} → ${failure?.message ?? 'ok'}`);
        if (failure === undefined) break;
      }
      if (failure !== undefined) {
        throw new ViolationError(`progress: client ${this.name} is stuck with ${kind} ${when}: ${failure.message}`);
      }
      this.operations += 1;
    }
  }

  async close(): Promise<void> {
    const clients = [...Object.values(this.#raw), this.#transactions, this.#coordination, this.#watcher];
    await Promise.all(clients.map((client) => client.close()));
  }

  /** Resolves with the error of a call that failed. */
  async #attempt(kind: WorkKind): Promise<Error | undefined> {
    this.#round += 1;
    try {
      await this.#perform(kind, `${this.#round}`);
      return undefined;
    } catch (error) {
      if (error instanceof ClientError || error instanceof TransactionError || error instanceof BackendError)
        return error;
      throw error;
    }
  }

  #perform(kind: WorkKind, value: string): Promise<void> {
    switch (kind) {
      case 'single keys':
        return this.#putAndGet(value);
      case 'batches':
        return this.#putBatch(value);
      case 'scans':
        return this.#scanBatch();
      case 'transactions':
        return this.#transact(value);
      case 'coordination':
        return this.#coordinate(value);
      case 'watch':
        return this.#followWatch();
    }
  }

  async #putAndGet(value: string): Promise<void> {
    const key = `k/${this.name}`;
    await this.#raw.single.put(key, value);
    this.#demand('a get', await this.#raw.single.get(key), value);
  }

  async #putBatch(value: string): Promise<void> {
    await this.#raw.batch.raw.putMany(this.#keys.map((key) => ({ key: Buffer.from(key), value: Buffer.from(value) })));
    this.#batchValue = value;
  }

  async #scanBatch(): Promise<void> {
    const own = (await this.#raw.scan.scan()).filter(({ key }) => this.#keys.includes(key));
    this.#demand('a scan', own.map(({ value }) => value).join(), [this.#batchValue, this.#batchValue].join());
  }

  async #transact(value: string): Promise<void> {
    await this.#transactions.transaction(async (tx) => {
      for (const key of this.#keys) await tx.put(key, value);
    });
    const view = await this.#transactions.snapshot();
    for (const key of this.#keys) this.#demand('a snapshot', textOf(await view.get(key)), value);
  }

  async #coordinate(value: string): Promise<void> {
    const key = Buffer.from(this.name);
    const { revision } = await this.#coordination.put({ key, value: Buffer.from(value) });
    this.#writtenRevision = revision;
    const { kvs } = await this.#coordination.range({ key });
    this.#demand('a read of coordination', textOf(kvs[0]?.value), value);
  }

  /** Reads the client's one watch until it has delivered the latest write of coordination. */
  async #followWatch(): Promise<void> {
    this.#watch ??= this.#watcher.watch({ key: Buffer.from(this.name), startRevision: this.#writtenRevision });
    const watch = this.#watch;
    const limit = this.#cluster.clock.timers.after(watchLimitMs, () => void watch.close());
    try {
      while (this.#watchedRevision < this.#writtenRevision) {
        const { done, value: update } = await watch.next();
        if (done === true) throw new BackendError('timeout', `revision ${this.#writtenRevision} was not delivered`);
        if (update.type === 'events') this.#watchedRevision = update.events.at(-1)?.kv.modRevision ?? 0n;
      }
    } finally {
      limit.cancel();
    }
  }

  #demand(what: string, found: string | undefined, written: string): void {
    if (found !== written)
      throw new ViolationError(`client ${this.name}: ${what} found ${found} instead of ${written}`);
  }
}

/** A client of the coordination machine, with a connection of its own. */
export function connectCoordination(cluster: TestCluster, name: string): MachineBackend {
  const channel = new ClientChannel(cluster.createMachineClient(name, machineRange.start), async () => {});
  const runtime = cluster.world.createRuntime(`process ${name}`);
  return new MachineBackend(channel, { name, location: { type: 'here' }, runtime });
}

function textOf(bytes: Uint8Array | undefined): string | undefined {
  return bytes && Buffer.from(bytes).toString();
}
