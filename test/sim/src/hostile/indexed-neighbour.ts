import { collectionPrefix } from '@flotilla/region';
import type { Random } from '@flotilla/runtime';
import type { TestCluster } from '@flotilla/test-harness';
import { clusterKeyOf, type TransactionClient, TransactionError } from '@flotilla/transaction';
import { plainIndexes } from '../index-models.ts';
import { ViolationError } from '../violation-error.ts';
import { IndexWorkload, usersName } from './index-workload.ts';
import { secret } from './secrets.ts';

type Client = TransactionClient<Uint8Array>;

const options = { config: { timeoutMs: 3_000, requestTimeoutMs: 2_000 }, routing: { retryMaxMs: 500 } };
const patience = { timeoutMs: 30_000 };
/** The collection's second region begins here, and so has to ask another region for the catalog. */
const middle = clusterKeyOf(Buffer.concat([collectionPrefix(usersName), Buffer.from('800')]));
/** The workload leaves this email and these keys alone. One key lies in each region. */
const taken = { email: -1 };
const ownerKey = '0';
const rivalKey = 'z';

/** Honest users of a collection over two regions. It always has a unique index, and a second index is built, abandoned and dropped. */
export class IndexedNeighbour {
  readonly #cluster: TestCluster;
  readonly #client: Client;
  readonly #workload: IndexWorkload;
  #newcomers = 0;

  constructor(cluster: TestCluster, hasTrueClocks: boolean) {
    this.#cluster = cluster;
    this.#client = cluster.createTransactionClient('index user', options);
    this.#workload = new IndexWorkload(plainIndexes, hasTrueClocks);
  }

  get counts(): Record<string, number> {
    return { 'indexed writes': this.#workload.counts['indexed writes'] };
  }

  /** Also writes secrets, into a collection whose name sorts before all others. */
  async prepare(): Promise<void> {
    const users = this.#client.collection(usersName);
    const accounts = this.#client.collection('accounts');
    const fill = async (): Promise<void> => {
      await Promise.all([
        accounts.put(`account ${secret}`, { email: `email ${secret}`, team: `team ${secret}` }),
        users.put(ownerKey, taken),
        this.#workload.fill(this.#client),
      ]);
      await users.createIndex('email', { on: 'email', unique: true, ...patience });
    };
    await this.#cluster.run(fill(), 60_000);
    await this.#cluster.orders.split(middle);
  }

  /** Some writes come from a client that knows of no index, and that only a store's refusal tells of them. */
  write(random: Random): Promise<void> {
    const write = (client: Client) => this.#workload.write(client, random);
    return random.fraction() < 0.3 ? this.#asNewcomer(write) : write(this.#client);
  }

  /** Begins to build or drop the second index, and mostly gives up before the end. */
  async changeSchema(random: Random): Promise<void> {
    const users = this.#client.collection(usersName);
    const leaving = new AbortController();
    const timer = this.#cluster.clock.timers.after(random.integer(20, 400), () => leaving.abort());
    const { signal } = leaving;
    const changing =
      random.fraction() < 0.3 ? users.dropIndex('team', { signal }) : users.createIndex('team', { on: 'team', signal });
    await changing.catch((error: unknown) => {
      if (!(error instanceof TransactionError) || error.code === 'invalidArgument') throw error;
    });
    timer.cancel();
  }

  /** A new leader has only the region's records to go by. */
  async changeLeader(): Promise<void> {
    const cluster = this.#cluster;
    const { id } = cluster.scheduler.mustRegion(middle);
    await cluster.until(`region ${id} has a leader`, () => cluster.leader(id) !== undefined);
    const leader = cluster.leader(id);
    const peer = cluster.scheduler.mustRegionById(id).peers.find(({ storeId }) => storeId !== leader?.storeId);
    if (peer === undefined) return;
    cluster.scheduler.transferLeader(id, peer);
    for (let tries = 0; tries < 20 && cluster.leader(id) === leader; tries += 1) await cluster.sleep(100);
    // The peer may be on a store that is lost for good, and the order would keep the region from its repair.
    if (cluster.leader(id)?.storeId !== peer.storeId) cluster.scheduler.cancelOperators(id);
  }

  /** The unique index refuses a duplicate, the stores finish an abandoned build, and each index agrees with the entries. */
  async judge(): Promise<void> {
    const { clock, world } = this.#cluster;
    const users = this.#client.collection(usersName);
    await this.#asNewcomer((client) => this.#demandRefusal(client));
    const endMs = world.nowMs + patience.timeoutMs;
    while ((await users.indexes(patience)).some(({ state }) => state === 'building')) {
      if (world.nowMs > endMs) throw new ViolationError("indexes: an honest user's abandoned build is not finished");
      await clock.timers.sleep(500);
    }
    await this.#workload.compare(this.#client);
    if (this.#workload.violation !== undefined) throw new ViolationError(`indexes: ${this.#workload.violation}`);
    await this.#client.close();
  }

  async #demandRefusal(client: Client): Promise<void> {
    try {
      await client.collection(usersName).put(rivalKey, taken, patience);
    } catch (error) {
      if (error instanceof TransactionError && error.code === 'duplicate') return;
      throw error;
    }
    throw new ViolationError("indexes: an honest user's unique index takes a duplicate");
  }

  async #asNewcomer(work: (client: Client) => Promise<void>): Promise<void> {
    this.#newcomers += 1;
    const client = this.#cluster.createTransactionClient(`newcomer ${this.#newcomers}`, options);
    await work(client);
    await client.close();
  }
}
