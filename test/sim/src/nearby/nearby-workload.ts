import type { Random } from '@flotilla/runtime';
import { type TransactionClient, TransactionError } from '@flotilla/transaction';
import { oneOf } from '../draws.ts';
import { CounterLedger, type Counters } from './counter-ledger.ts';

/** A client with the name under which the ledger knows it. */
export interface NamedClient {
  readonly name: string;
  readonly client: TransactionClient<Uint8Array>;
}

interface Item {
  readonly key: string;
  readonly n: number;
}

/** The collection of this profile. Its regions split at hexadecimal keys, behind which the simulation writes probes that are no JSON. */
export const countersName = 'counters';

const singles = ['2s', '7s', 'cs'];
/** These two always change in one transaction. */
const twins = ['1t', 'ft'] as const;
/** These keys count as 0 while they are there, and as 1 once they are deleted, or have expired. */
const doomed = ['dx1', 'dx2', 'dx3', 'dx4'];
const expiring = ['4e', 'ae'];
const allKeys = [...singles, ...twins, ...doomed, ...expiring];
const bounds = [20, 100, 400, 1_000, 3_000];

/** Writers of counters, and readers that allow stale snapshots. */
export class NearbyWorkload {
  readonly counts = { 'nearby reads': 0, 'stale nearby reads': 0, 'failed calls': 0, writes: 0 };
  readonly ledger: CounterLedger;
  readonly #nowMs: () => number;
  readonly #hasTrueWallClocks: boolean;
  readonly #hasIndex: boolean;
  /** The world's time by which each expiring key has expired. */
  readonly #expiredMs = new Map<string, number>();

  constructor(nowMs: () => number, hasTrueWallClocks: boolean, hasIndex: boolean) {
    this.ledger = new CounterLedger(nowMs);
    this.#nowMs = nowMs;
    this.#hasTrueWallClocks = hasTrueWallClocks;
    this.#hasIndex = hasIndex;
  }

  async fill({ client }: NamedClient, random: Random): Promise<void> {
    const items = itemsOf(client);
    if (this.#hasIndex) await items.createIndex('key', { on: 'key', unique: true });
    const lasting = [...singles, ...twins, ...doomed];
    await items.batch(lasting.map((key) => ({ type: 'put', key, value: { key, n: 0 } })));
    for (const key of expiring) {
      const ttlMs = random.integer(1_000, 9_000);
      await items.put(key, { key, n: 0 }, { ttlMs });
      this.#expiredMs.set(key, this.#nowMs() + ttlMs + 1);
    }
  }

  write(writer: NamedClient, random: Random): Promise<void> {
    const chance = random.fraction();
    if (chance < 0.04) return this.#tolerate(this.#delete(writer, oneOf(random, doomed)));
    return this.#tolerate(chance < 0.6 ? this.#raise(writer, oneOf(random, singles)) : this.#raiseTwins(writer));
  }

  /** Reads in one of all ways. `maxStaleMs` is drawn unless given; with 0 the read is a linearizable one. */
  read(reader: NamedClient, random: Random, maxStaleMs = oneOf(random, bounds)): Promise<void> {
    return this.#tolerate(this.readOrFail(reader, random, maxStaleMs));
  }

  /** A client that knows no watermark leaves the timestamp to the replica of each region, and those mostly differ. */
  readFirst(reader: NamedClient, random: Random): Promise<void> {
    const way = random.fraction() < 0.6 ? 'getMany' : undefined;
    return this.#tolerate(this.readOrFail(reader, random, oneOf(random, bounds), way));
  }

  async readOrFail(
    { client, name }: NamedClient,
    random: Random,
    maxStaleMs: number,
    given?: 'getMany',
  ): Promise<void> {
    const ways = ['get', 'get', 'get', 'getMany', 'scan', 'count', 'snapshot'] as const;
    const way = given ?? oneOf(random, [...ways, ...(this.#hasIndex ? (['lookup', 'index scan'] as const) : [])]);
    const beganMs = this.#nowMs();
    const demand = this.ledger.demand(name, way, maxStaleMs);
    const found = await this.#find(client, way, random, maxStaleMs, demand.known, demand.recent);
    // Only a get can promise that a key which has expired stays away when the next leader's clock is behind.
    if (!this.#hasTrueWallClocks && way !== 'get') for (const key of expiring) found.delete(key);
    const late = expiring.find((key) => found.get(key) === 0 && beganMs > (this.#expiredMs.get(key) as number));
    if (late !== undefined && this.#hasTrueWallClocks) this.ledger.violation ??= `expiry: ${way} returns ${late} late`;
    if (twins.every((key) => found.has(key)) && found.get(twins[0]) !== found.get(twins[1])) {
      this.ledger.violation ??= `snapshot: ${way} of ${name} shows a part of a transaction`;
    }
    if (this.ledger.judge(demand, found, beganMs)) this.counts['stale nearby reads'] += 1;
    this.ledger.learn(name, found);
    if (maxStaleMs > 0) this.counts['nearby reads'] += 1;
  }

  async #find(
    client: NamedClient['client'],
    way: string,
    random: Random,
    maxStaleMs: number,
    ...floors: readonly Counters[]
  ): Promise<Map<string, number>> {
    const items = itemsOf(client);
    const options = { maxStaleMs };
    const key = oneOf(random, allKeys);
    switch (way) {
      case 'get':
        return countersOf([key], [await items.get(key, options)]);
      case 'lookup':
        return countersOf([key], [await items.by('key').get(key, options)]);
      case 'getMany': {
        const keys = [...twins, key, oneOf(random, singles)];
        return countersOf(keys, await items.getMany(keys, options));
      }
      case 'scan': {
        const texts = client.collection(countersName, { values: 'text' });
        const found = await valuesOf(texts.scan({ reverse: random.fraction() < 0.3 }, options));
        return countersOf(
          allKeys,
          found.flatMap((text) => (text.startsWith('{') ? [JSON.parse(text) as Item] : [])),
        );
      }
      case 'index scan':
        return countersOf(allKeys, await valuesOf(items.by('key').scan({}, options)));
      case 'count': {
        const left = await items.count({ prefix: 'dx' }, options);
        const most = doomed.filter((one) => floors.every((floor) => floor.get(one) !== 1)).length;
        if (left > most) this.ledger.violation ??= `staleness: count gives ${left} keys, of which ${most} are left`;
        return new Map();
      }
      default: {
        const view = (await client.snapshot(options)).in(items);
        const keys = [twins[1], key, twins[0]];
        const values: (Item | undefined)[] = [];
        for (const one of keys) values.push(await view.get(one));
        return countersOf(keys, values);
      }
    }
  }

  async #raise({ client, name }: NamedClient, key: string): Promise<void> {
    const beganMs = this.#nowMs();
    const { n } = await itemsOf(client).update(key, (item) => this.#next(name, key, item, beganMs));
    this.#noteWritten(name, [key], n);
  }

  async #raiseTwins({ client, name }: NamedClient): Promise<void> {
    const beganMs = this.#nowMs();
    const n = await client.transaction(async (tx) => {
      const items = tx.in(itemsOf(client));
      const item = await items.get(twins[0]);
      for (const key of twins) items.put(key, this.#next(name, key, item, beganMs));
      return (item?.n ?? 0) + 1;
    });
    this.#noteWritten(name, twins, n);
  }

  async #delete({ client, name }: NamedClient, key: string): Promise<void> {
    this.ledger.attempt(name, key, 1, this.#nowMs());
    await itemsOf(client).delete(key);
    this.#noteWritten(name, [key], 1);
  }

  #next(writer: string, key: string, item: Item | undefined, beganMs: number): Item {
    const n = (item?.n ?? 0) + 1;
    this.ledger.attempt(writer, key, n, beganMs);
    return { key, n };
  }

  #noteWritten(writer: string, keys: readonly string[], n: number): void {
    this.ledger.learn(writer, new Map(keys.map((key) => [key, n])));
    this.counts.writes += 1;
  }

  async #tolerate(call: Promise<void>): Promise<void> {
    try {
      await call;
    } catch (error) {
      if (!(error instanceof TransactionError) || error.code === 'invalidArgument') throw error;
      this.counts['failed calls'] += 1;
    }
  }
}

function itemsOf(client: NamedClient['client']) {
  return client.collection<Item>(countersName);
}

/** A counter that never goes away is -1 where it is missing. */
function countersOf(keys: readonly string[], items: readonly (Item | undefined)[]): Map<string, number> {
  const counterOf = (key: string): number => {
    const absent = doomed.includes(key) || expiring.includes(key) ? 1 : -1;
    return items.find((item) => item?.key === key)?.n ?? absent;
  };
  return new Map(keys.map((key) => [key, counterOf(key)]));
}

async function valuesOf<Value>(entries: AsyncIterable<{ readonly value: Value }>): Promise<Value[]> {
  const values: Value[] = [];
  for await (const { value } of entries) values.push(value);
  return values;
}
