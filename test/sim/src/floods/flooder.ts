import type { Random } from '@flotilla/runtime';
import type { SimulatedClient, TestCluster } from '@flotilla/test-harness';
import type { TransactionClient } from '@flotilla/transaction';
import { oneOf } from '../draws.ts';

/** The kinds of call of which floods are made. */
export const floodKinds = ['raw put', 'raw get', 'put', 'get', 'increment', 'transaction', 'count'] as const;

/** A kind of call in a flood. */
export type FloodKind = (typeof floodKinds)[number];

/** A transaction writes its id to both collections, and a put to the first. */
export const floodCollections = ['flood', 'other flood'] as const;
/** The prefix of the raw keys of floods. */
export const floodPrefix = 'flood/';
/** The key of the first collection that all increments go to. */
export const floodCounter = 'counter';
/** The lifetime of the locks of these clients. */
export const floodLockTtlMs = 600;

/** One call of a flood. No other call writes the keys that are named after its id. */
export interface FloodCall {
  readonly id: string;
  readonly kind: FloodKind;
  readonly tookMs: number;
  readonly error: (Error & { readonly code?: string; readonly reason?: string }) | undefined;
}

/** How a program that floods has set up its clients. */
export interface FlooderSettings {
  readonly timeoutMs: number;
  readonly callsAtOnce?: number | undefined;
  readonly maxWaitMs?: number | undefined;
}

/** A client with a low limit keeps its excess to itself. One with the default limit brings all of a seed's flood to the stores. */
export function drawFlooderSettings(random: Random): FlooderSettings {
  return {
    timeoutMs: oneOf(random, [2_000, 3_000]),
    callsAtOnce: oneOf(random, [undefined, undefined, 4]),
    maxWaitMs: oneOf(random, [undefined, undefined, 50, 400]),
  };
}

/** A program with a client of raw keys and one of collections. */
export class Flooder {
  readonly database: TransactionClient<Uint8Array>;
  readonly raw: SimulatedClient['raw'];
  readonly #cluster: TestCluster;

  constructor(cluster: TestCluster, name: string, { timeoutMs, ...limits }: FlooderSettings) {
    this.#cluster = cluster;
    const routing = { ...limits, requestTimeoutMs: timeoutMs, maxAttempts: 10_000 };
    const config = { timeoutMs, requestTimeoutMs: timeoutMs, lockTtlMs: floodLockTtlMs };
    this.database = cluster.createTransactionClient(name, { config, routing });
    this.raw = cluster.createClient(`raw ${name}`, routing).raw;
  }

  /** Makes a call, and tells how it has ended. */
  async call(kind: FloodKind, id: string): Promise<FloodCall> {
    const startMs = this.#cluster.world.nowMs;
    const error = await this.#make(kind, id).then(
      () => undefined,
      (cause: Error) => cause,
    );
    return { id, kind, tookMs: this.#cluster.world.nowMs - startMs, error };
  }

  async close(): Promise<void> {
    await Promise.all([this.database.close(), this.raw.close()]);
  }

  #make(kind: FloodKind, id: string): Promise<unknown> {
    const { database, raw } = this;
    const first = database.collection<number>(floodCollections[0]);
    switch (kind) {
      case 'raw put':
        return raw.put(Buffer.from(floodPrefix + id), Buffer.from('1'));
      case 'raw get':
        return raw.get(Buffer.from(floodPrefix + id));
      case 'put':
        return first.put(id, 1);
      case 'get':
        return first.get(id);
      case 'increment':
        return first.increment(floodCounter);
      case 'count':
        return first.count({ prefix: id });
      case 'transaction':
        return database.transaction(async (tx) => {
          const before = (await tx.in(first).get(id)) ?? 0;
          for (const name of floodCollections) tx.in(database.collection<number>(name)).put(id, before + 1);
        });
    }
  }
}
