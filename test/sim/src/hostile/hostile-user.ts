import type { AttemptOutcome } from '@flotilla/client';
import { type CodedMethod, flotillapb, kvrpcpb, schedulerpb, tinykvpb } from '@flotilla/protocol';
import { collectionPrefix, entriesEnd, indexRowsPrefix, prefixEnd } from '@flotilla/region';
import type { Random } from '@flotilla/runtime';
import type { TimestampOracle } from '@flotilla/scheduler';
import { type Admit, ProtocolClient, type TestCluster, userOf } from '@flotilla/test-harness';
import { clusterKeyOf, timestampOf } from '@flotilla/transaction';
import { oneOf } from '../draws.ts';
import type { FaultContext } from '../fault-context.ts';
import { ViolationError } from '../violation-error.ts';
import { ArbitraryRequests, type Sighting } from './arbitrary-requests.ts';
import { type ForgedRecord, ForgedRecords } from './forged-records.ts';
import { collectionOf, holdsSecret } from './secrets.ts';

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
const misroutedChance = 0.25;
/** The largest message of a port. */
const maxAnswerBytes = 16 * 1024 * 1024;

/** A user with permissions on one collection, who sends well-formed requests with arbitrary values through the real guard. */
export class HostileUser {
  readonly counts = {
    'hostile requests answered': 0,
    'hostile requests refused': 0,
    'requests with a drawn region': 0,
    'forged records': 0,
  };
  readonly #cluster: TestCluster;
  readonly #collection: string;
  readonly #oracle: TimestampOracle;
  readonly #admit: Admit;
  readonly #client: ProtocolClient;
  readonly #random: Random;
  readonly #requests: ArbitraryRequests;
  readonly #records: ForgedRecords;

  constructor(cluster: TestCluster, collection: string, oracle: TimestampOracle) {
    this.#cluster = cluster;
    this.#collection = collection;
    this.#oracle = oracle;
    this.#admit = userOf(cluster, collection);
    this.#client = new ProtocolClient(cluster, 'hostile user', this.#admit);
    this.#random = cluster.world.random.fork('hostile user');
    this.#requests = new ArbitraryRequests(this.#random, collection, () => this.#anyContext());
    this.#records = new ForgedRecords(this.#random, collection);
  }

  /** Sends requests until the faults are over. `overhear` gives something that an honest client has sent lately. */
  async work({ isOver, plan, trace }: FaultContext, overhear: (random: Random) => Sighting | undefined): Promise<void> {
    const random = this.#random;
    // Once the collection has an index, a store refuses most arbitrary writes of entries before it looks at their other fields.
    const forgesFromMs = this.#cluster.world.nowMs + random.fraction() * 1.2 * plan.busyMs;
    while (!isOver()) {
      if (this.#cluster.world.nowMs >= forgesFromMs) await this.#forge(this.#records.draw(await this.#now()));
      const seen = overhear(random);
      this.#requests.beginTheme(await this.#now(), seen);
      if (seen !== undefined && random.fraction() < 0.1) await this.#nameFalsePrimary(seen);
      if (random.fraction() < 0.03)
        await this.#send(Transactions.kvPessimisticLock as unknown as Method, this.#requests.greedyLock());
      if (seen !== undefined && random.fraction() < 0.1) await this.#scanNearby(seen);
      if (random.fraction() < 0.05) this.#askForManyTimestamps();
      if (random.fraction() < 0.05) await this.#send(TinyKv.rawPut as unknown as Method, this.#requests.hold());
      for (let sent = 0; sent < requestsPerTheme; sent += 1) {
        const method = methods[random.integer(0, methods.length)] as Method;
        const fields = this.#requests.fieldsOf(method.request as never);
        trace.note(`the hostile user sends ${method.path}: ${await this.#send(method, fields)}`);
      }
      await this.#cluster.clock.timers.sleep(random.fraction() * 150);
    }
    // A node looks a second after a write, so it acts mostly on the last records.
    if (this.#cluster.world.nowMs >= forgesFromMs) await this.#forge(this.#records.build(await this.#now()));
    else await this.#send(Transactions.kvWriteEntry as unknown as Method, this.#requests.futureWrite());
  }

  /** Locks the collection's first key for hours, where a listing of all collections meets the lock. */
  async lockFirstKey(): Promise<void> {
    const key = collectionPrefix(this.#collection);
    const mutations = [kvrpcpb.Mutation.create({ key, value: Uint8Array.of(0) })];
    const fields = { mutations, primaryLock: key, startVersion: await this.#now(), lockTtl: 10_000_000 };
    await this.#client.send(clusterKeyOf(key), TinyKv.kvPrewrite, fields, 500);
  }

  async #nameFalsePrimary(seen: Sighting): Promise<void> {
    const { prewrite, resolution } = this.#requests.falsePrimary(seen);
    await this.#send(TinyKv.kvPrewrite as unknown as Method, prewrite);
    await this.#send(TinyKv.kvResolveLock as unknown as Method, resolution);
  }

  /** A nearby read that is valid, but for the range of an honest client. Drawn one by one, its fields hardly ever agree. */
  async #scanNearby({ key: startKey }: Sighting): Promise<void> {
    const scan = kvrpcpb.ScanRequest.create({ context: this.#anyContext(), startKey, endKey: entriesEnd, limit: 10 });
    await this.#send(Transactions.kvReadNearby as unknown as Method, {
      maxStaleMs: 1_000,
      preferredAgeMs: 1_000,
      scan,
    });
  }

  #askForManyTimestamps(): void {
    const { path, request } = schedulerpb.Scheduler.allocTimestamps;
    for (let asked = 0; asked < 40; asked += 1) {
      const { count } = this.#admit(path, request.create({ count: this.#random.integer(2 ** 17, 2 ** 18 + 1) }));
      this.#oracle.allocate(count, this.#collection).catch(() => {});
    }
  }

  /** Writes records that a node reads, each by a request of its own, and then reads the rows that a node may have written. */
  async #forge(records: readonly ForgedRecord[]): Promise<void> {
    for (const { key, ...mutation } of records) {
      const startVersion = await this.#now();
      if (mutation.indexGeneration !== undefined && this.#random.fraction() < 0.5) {
        // The leader then works out the rows, by a forged catalog.
        await this.#send(Transactions.kvWriteEntry as unknown as Method, { key, ...mutation, startTs: startVersion });
        continue;
      }
      const mutations = [kvrpcpb.Mutation.create({ key, ...mutation })];
      const fields = { mutations, primaryLock: key, startVersion, lockTtl: 100, tryOnePc: true };
      const outcome = await this.#client.send(clusterKeyOf(key), TinyKv.kvPrewrite, fields, 100);
      const answer = this.#judged(TinyKv.kvPrewrite.path, fields, outcome);
      if (answer !== undefined && answer.errors.length === 0 && answer.regionError === undefined)
        this.counts['forged records'] += 1;
    }
    const startKey = indexRowsPrefix(this.#collection);
    const scan = {
      startKey,
      endKey: prefixEnd(startKey),
      version: await this.#now(),
      limit: 100,
      withEntries: true,
      withCatalog: true,
    };
    this.#judged(TinyKv.kvScan.path, scan, await this.#client.send(clusterKeyOf(startKey), TinyKv.kvScan, scan, 100));
  }

  /** Sends one request, mostly to the region of its first key, and judges the answer. */
  async #send(method: Method, fields: Record<string, unknown>): Promise<string> {
    const named = bytesIn(fields);
    const key = named.find((bytes) => collectionOf(bytes) !== undefined) ?? collectionPrefix(this.#collection);
    const routed = method.path.includes('/Raw') ? (named[0] ?? key) : clusterKeyOf(key);
    const context = this.#random.fraction() < misroutedChance ? this.#anyContext() : undefined;
    if (context !== undefined) this.counts['requests with a drawn region'] += 1;
    const outcome = await (context === undefined
      ? this.#client.send(routed, method, fields, 100)
      : this.#client.sendTo(context, method, fields, 100));
    this.#judged(method.path, fields, outcome);
    return outcome.type;
  }

  /** The context of any region: mostly with its leader and its epoch, and else with another replica or an epoch near that. */
  #anyContext(): kvrpcpb.Context | undefined {
    const random = this.#random;
    const { leader, region } = oneOf(random, this.#cluster.scheduler.regions());
    if (region.regionEpoch === undefined) return undefined;
    const near = (counter: number) => Math.max(0, counter + (random.fraction() < 0.1 ? random.integer(-2, 3) : 0));
    const regionEpoch = { confVer: near(region.regionEpoch.confVer), version: near(region.regionEpoch.version) };
    const peer = leader !== undefined && random.fraction() < 0.9 ? leader : oneOf(random, region.peers);
    return kvrpcpb.Context.create({ regionId: region.id, regionEpoch, peer });
  }

  /** The answer in an outcome. @throws {ViolationError} for an outcome that the user must not get. */
  #judged<Response>(path: string, fields: object, outcome: AttemptOutcome<Response>): Response | undefined {
    const cause = 'cause' in outcome ? (outcome.cause as Error) : undefined;
    const response = outcome.type === 'answered' ? outcome.response : undefined;
    if (outcome.type === 'refused') this.counts['hostile requests refused'] += 1;
    // A lost connection is a plain error.
    if (outcome.type === 'broken' && cause?.constructor !== Error) {
      throw new ViolationError(`hostile user: ${path} fails in the store: ${cause?.stack}`);
    }
    if (dataIn([response, cause?.message]).some(holdsSecret)) {
      throw new ViolationError(`secrets: ${path} tells the hostile user what another collection holds`);
    }
    if (response === undefined) return undefined;
    this.counts['hostile requests answered'] += 1;
    // Any user may see the boundaries of regions.
    const told = bytesIn({ ...response, regionError: undefined });
    const size = told.reduce((sum, { length }) => sum + length, 0);
    if (size > maxAnswerBytes) throw new ViolationError(`memory: ${path} is answered with ${size} bytes`);
    for (const bytes of told) {
      const name = collectionOf(bytes) ?? this.#collection;
      if (name === this.#collection || bytesIn(fields).some((one) => Buffer.compare(one, bytes) === 0)) continue;
      throw new ViolationError(`foreign keys: ${path} tells a key of the collection ${name}`);
    }
    return response;
  }

  async #now(): Promise<bigint> {
    const { logical, physical } = await this.#oracle.allocate();
    return timestampOf(physical, logical);
  }
}

/** All fields of bytes and of text in a message. */
function dataIn(value: unknown): (Uint8Array | string)[] {
  if (value instanceof Uint8Array || typeof value === 'string') return [value];
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(dataIn) : [];
}

function bytesIn(value: unknown): Uint8Array[] {
  return dataIn(value).filter((data) => typeof data !== 'string');
}
