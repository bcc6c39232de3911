import { createRawClient } from '@flotilla/client';
import type { TestCluster } from '@flotilla/test-harness';
import { createTransactionClient } from '@flotilla/transaction';
import { intercepting } from '../faulty-channels.ts';

const requestMs = 10;
export const timeoutMs = 2_000;
const limits = { timeoutMs };

async function clientsOf(cluster: TestCluster, callsAtOnce: number) {
  let freeAtMs = 0;
  const link = { isSlow: false };
  const through = intercepting('', async (send) => {
    freeAtMs = Math.max(freeAtMs, cluster.world.nowMs) + (link.isSlow ? requestMs : 0);
    await cluster.clock.timers.sleep(freeAtMs - cluster.world.nowMs);
    return send();
  });
  const options = cluster.transactionClientOptions('client', { through, routing: { callsAtOnce } });
  const db = createTransactionClient(options);
  const raw = createRawClient({ ...options, config: options.routing ?? {} });
  const plain = db.collection<{ n: number }>('plain');
  const indexed = db.collection<{ n: number }>('indexed');
  await cluster.run(indexed.createIndex('n', { on: 'n', unique: true }));
  await cluster.run(Promise.all([indexed.put('first', { n: -1 }), plain.put('first', { n: -1 })]));
  link.isSlow = true;
  return { db, indexed, jobs: db.queue<number>('jobs'), plain, raw };
}

type Clients = Awaited<ReturnType<typeof clientsOf>>;

async function drain(items: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of items);
}

/** Each kind of call, on the keys of its number. */
export const kinds = {
  'raw put': ({ raw }, n) => raw.put(Buffer.from(`k${n}`), Buffer.from('v'), limits),
  'raw scan': ({ raw }) => drain(raw.scan({ limit: 1 }, limits)),
  get: ({ plain }) => plain.get('first', limits),
  scan: ({ plain }) => drain(plain.scan({ limit: 1 }, limits)),
  count: ({ plain }) => plain.count({}, limits),
  put: ({ plain }, n) => plain.put(`k${n}`, { n }, limits),
  'indexed put': ({ indexed }, n) => indexed.put(`k${n}`, { n }, limits),
  update: ({ plain }, n) => plain.update(`k${n}`, () => ({ n }), limits),
  'update that reads': ({ plain }, n) => plain.update(`k${n}`, () => plain.get('first', limits), limits),
  batch: ({ indexed }, n) => indexed.batch([{ type: 'put', key: `k${n}`, value: { n } }], limits),
  lookup: ({ indexed }) => indexed.by('n').get(-1, limits),
  'scan by an index': ({ indexed }) => drain(indexed.by('n').scan({ limit: 1 }, limits)),
  transaction: ({ db, plain }, n) =>
    db.transaction(async (tx) => {
      await tx.in(plain).get('first');
      tx.in(plain).put(`k${n}`, { n });
    }, limits),
  'transaction with calls beside it': ({ db, plain }, n) =>
    db.transaction(async (tx) => {
      await plain.get('first', limits);
      await plain.get('first', limits);
      tx.in(plain).put(`k${n}`, { n });
    }, limits),
  job: ({ jobs }, n) => jobs.add(n, { id: `j${n}`, ...limits }),
} satisfies Record<string, (clients: Clients, n: number) => Promise<unknown>>;

export type Kind = keyof typeof kinds;

/** Calls of one kind over a link that carries a request every 10 ms, as a busy processor would. `callMs` is the link's time for one call. */
export async function slowCalls(cluster: TestCluster, kind: Kind, callsAtOnce = 8) {
  const clients = await clientsOf(cluster, callsAtOnce);
  let calls = 0;
  const call = (): Promise<string> => {
    calls += 1;
    return kinds[kind](clients, calls).then(
      () => 'done',
      (error: { readonly code: string }) => error.code,
    );
  };
  await cluster.run(call());
  const startMs = cluster.world.nowMs;
  await cluster.run(call());
  return { ...clients, call, callMs: requestMs * Math.floor((cluster.world.nowMs - startMs) / requestMs) };
}
