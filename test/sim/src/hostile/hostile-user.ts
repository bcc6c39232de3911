import { type CodedMethod, flotillapb, kvrpcpb, schedulerpb, tinykvpb } from '@flotilla/protocol';
import { collectionPrefix, splitEntryKey } from '@flotilla/region';
import type { Random } from '@flotilla/runtime';
import type { TimestampOracle } from '@flotilla/scheduler';
import { type Admit, ProtocolClient, type TestCluster, userOf } from '@flotilla/test-harness';
import { clusterKeyOf, timestampOf } from '@flotilla/transaction';
import type { FaultContext } from '../fault-context.ts';
import { ViolationError } from '../violation-error.ts';
import { ArbitraryRequests, type Sighting } from './arbitrary-requests.ts';

type Method = CodedMethod<Record<string, unknown>, unknown>;

const { TinyKv } = tinykvpb;
const { RawBatch, Transactions } = flotillapb;
/** Every single call of a store's data. Those that leave or follow locks come more often. */
const methods = [
  ...Object.values({ ...TinyKv, ...Transactions, ...RawBatch }).filter(({ path }) => /\/(Kv|Raw)\w+$/.test(path)),
  ...[TinyKv.kvPrewrite, TinyKv.kvPrewrite, TinyKv.kvPrewrite, TinyKv.kvPrewrite, TinyKv.kvCommit, TinyKv.kvGet],
  ...[TinyKv.kvCheckTxnStatus, TinyKv.kvCheckTxnStatus, Transactions.kvWriteEntry, Transactions.kvWriteEntry],
  ...[Transactions.kvPessimisticLock, Transactions.kvPessimisticLock],
] as unknown as readonly Method[];

const requestsPerTheme = 10;
/** The largest message of a port. */
const maxAnswerBytes = 16 * 1024 * 1024;

/** A user with permissions on one collection, who sends well-formed requests with arbitrary values through the real guard. */
export class HostileUser {
  readonly counts = { 'hostile requests answered': 0, 'hostile requests refused': 0 };
  readonly #cluster: TestCluster;
  readonly #collection: string;
  readonly #oracle: TimestampOracle;
  readonly #admit: Admit;
  readonly #client: ProtocolClient;
  readonly #random: Random;
  readonly #requests: ArbitraryRequests;

  constructor(cluster: TestCluster, collection: string, oracle: TimestampOracle) {
    this.#cluster = cluster;
    this.#collection = collection;
    this.#oracle = oracle;
    this.#admit = userOf(cluster, collection);
    this.#client = new ProtocolClient(cluster, 'hostile user', this.#admit);
    this.#random = cluster.world.random.fork('hostile user');
    this.#requests = new ArbitraryRequests(this.#random, collection);
  }

  /** Sends requests until the faults are over. `overhear` gives something that an honest client has sent lately. */
  async work({ isOver, trace }: FaultContext, overhear: (random: Random) => Sighting | undefined): Promise<void> {
    const random = this.#random;
    while (!isOver()) {
      const { logical, physical } = await this.#oracle.allocate();
      this.#requests.beginTheme(timestampOf(physical, logical), overhear(random));
      if (random.fraction() < 0.05) this.#askForManyTimestamps();
      if (random.fraction() < 0.05) await this.#send(TinyKv.rawPut as unknown as Method, this.#requests.hold());
      for (let sent = 0; sent < requestsPerTheme; sent += 1) {
        const method = methods[random.integer(0, methods.length)] as Method;
        const fields = this.#requests.fieldsOf(method.request as never);
        trace.note(`the hostile user sends ${method.path}: ${await this.#send(method, fields)}`);
      }
      await this.#cluster.clock.timers.sleep(random.fraction() * 150);
    }
  }

  /** Locks the collection's first key for hours, where a listing of all collections meets the lock. */
  async lockFirstKey(): Promise<void> {
    const { logical, physical } = await this.#oracle.allocate();
    const key = collectionPrefix(this.#collection);
    const mutations = [kvrpcpb.Mutation.create({ key, value: Uint8Array.of(0) })];
    const fields = { mutations, primaryLock: key, startVersion: timestampOf(physical, logical), lockTtl: 10_000_000 };
    await this.#client.send(clusterKeyOf(key), TinyKv.kvPrewrite, fields, 500);
  }

  #askForManyTimestamps(): void {
    const { path, request } = schedulerpb.Scheduler.allocTimestamps;
    for (let asked = 0; asked < 40; asked += 1) {
      const { count } = this.#admit(path, request.create({ count: this.#random.integer(2 ** 17, 2 ** 18 + 1) }));
      this.#oracle.allocate(count, this.#collection).catch(() => {});
    }
  }

  /** Sends one request, mostly to the region of its first key, and judges the answer. */
  async #send(method: Method, fields: Record<string, unknown>): Promise<string> {
    const named = bytesIn(fields);
    const key = named.find((bytes) => splitEntryKey(bytes) !== undefined) ?? collectionPrefix(this.#collection);
    const routed = method.path.includes('/Raw') ? (named[0] ?? key) : clusterKeyOf(key);
    const outcome = await this.#client.send(routed, method, fields, 100);
    if (outcome.type === 'refused') this.counts['hostile requests refused'] += 1;
    // A lost connection is a plain error.
    if (outcome.type === 'broken' && (outcome.cause as Error).constructor !== Error) {
      throw new ViolationError(`hostile user: ${method.path} fails in the store: ${(outcome.cause as Error).stack}`);
    }
    if (outcome.type !== 'answered') return outcome.type;
    this.counts['hostile requests answered'] += 1;
    // Any user may see the boundaries of regions.
    const told = bytesIn({ ...(outcome.response as object), regionError: undefined });
    const size = told.reduce((sum, { length }) => sum + length, 0);
    if (size > maxAnswerBytes) throw new ViolationError(`memory: ${method.path} is answered with ${size} bytes`);
    for (const bytes of told) {
      const { name = this.#collection } = splitEntryKey(bytes) ?? {};
      if (name === this.#collection || named.some((one) => Buffer.compare(one, bytes) === 0)) continue;
      throw new ViolationError(`foreign keys: ${method.path} tells a key of the collection ${name}`);
    }
    return outcome.type;
  }
}

/** All fields of bytes in a message. */
function bytesIn(value: unknown): Uint8Array[] {
  if (value instanceof Uint8Array) return [value];
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(bytesIn) : [];
}
