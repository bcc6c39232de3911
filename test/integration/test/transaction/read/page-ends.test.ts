import { createRawClient, type StoreChannels } from '@flotilla/client';
import type { kvrpcpb } from '@flotilla/protocol';
import { TestCluster } from '@flotilla/test-harness';
import { unpackPairs } from '@flotilla/txn-format';
import { expect, test } from 'vitest';
import { intercepting } from '../faulty-channels.ts';

const scanPagePairs = 3;
const keyAt = (at: number) => `k${100 + at}`;

/** Changes the answers of one method on their way to the client. */
function rewriting<Response>(method: string, rewrite: (response: Response, request: unknown) => Response) {
  return intercepting(method, async (send, _count, request) => {
    const outcome = await send();
    return 'response' in outcome ? { ...outcome, response: rewrite(outcome.response as Response, request) } : outcome;
  });
}

const isFull = ({ packedPairs }: kvrpcpb.PassResponse, request: unknown) =>
  unpackPairs(packedPairs).length >= (request as kvrpcpb.PassRequest).limit;

/** The counts by an index of 20 entries, of which more and more expire. */
async function countsThrough(through: (inner: StoreChannels) => StoreChannels) {
  await using cluster = await TestCluster.start(1, { transactionLimits: { minRowsPerChunk: 1 } });
  const accounts = cluster
    .createTransactionClient('client', { config: { scanPagePairs }, through })
    .collection('accounts');
  const value = { plan: 'basic' };
  await cluster.run(accounts.createIndex('plan', { on: 'plan' }));
  await cluster.run(accounts.batch(Array.from({ length: 20 }, (_, at) => ({ type: 'put', key: keyAt(at), value }))));
  const counts = [];
  for (const at of [6, 8, 10, 12]) {
    await cluster.run(accounts.put(keyAt(at), value, { ttlMs: 86_400_000 }));
    counts.push(await cluster.run(accounts.by('plan').count('basic')));
  }
  return counts;
}

test('a count takes a full page without a resume key for the last, as a store of release 0.9 sends one', async () => {
  let full = 0;
  const through = rewriting<kvrpcpb.PassResponse>('KvPass', (response, request) => {
    if (!isFull(response, request)) return response;
    const isLast = Buffer.from(response.resumeKey).includes(keyAt(19));
    full += Number(isLast);
    return isLast ? { ...response, resumeKey: new Uint8Array(0) } : response;
  });
  expect(await countsThrough(through)).toEqual([20, 20, 20, 20]);
  expect(full).toBe(1);
});

test('a full page of a count names its resume key, which a client of release 0.9 needs', async () => {
  const lengths: number[] = [];
  const through = rewriting<kvrpcpb.PassResponse>('KvPass', (response, request) => {
    if (isFull(response, request)) lengths.push(response.resumeKey.length);
    return response;
  });
  expect(await countsThrough(through)).toEqual([20, 20, 20, 20]);
  expect(lengths).not.toEqual([]);
  expect(lengths).not.toContain(0);
});

test.for(['KvScan', 'RawScan'])('%s ends where the store says, or else at an empty answer', async (method) => {
  await using cluster = await TestCluster.start(1);
  const keys = Array.from({ length: 7 }, (_, at) => Buffer.from(keyAt(at)));
  const rawClient = (name: string, plan = {}) =>
    createRawClient({ ...cluster.transactionClientOptions(name, plan), config: { scanPagePairs } });
  await cluster.run(rawClient('raw writer').putMany(keys.map((key) => ({ key, value: key }))));
  await cluster.run(
    cluster.createTransactionClient('writer').transaction(async (tx) => {
      for (const key of keys) tx.put(key, key);
    }),
  );
  type Page = Partial<kvrpcpb.ScanResponse & kvrpcpb.RawScanResponse>;
  const requestsWith = async (name: string, rewrite: (page: Page) => Page) => {
    let requests = 0;
    const through = rewriting<Page>(method, (page) => {
      requests += 1;
      return rewrite(page);
    });
    const plan = { config: { scanPagePairs }, through };
    const range = { start: Buffer.from('k'), end: Buffer.from('l') };
    const reader =
      method === 'KvScan'
        ? await cluster.run(cluster.createTransactionClient(name, plan).snapshot())
        : rawClient(name, { through });
    const pairs = await cluster.run(Array.fromAsync(reader.scan(range)));
    expect(pairs.map(({ key }) => Buffer.from(key))).toEqual(keys);
    return requests;
  };
  expect(await requestsWith('as sent', (page) => page)).toBe(3);
  expect(await requestsWith('silent', (page) => ({ ...page, isLast: undefined }))).toBe(4);
  const shortened = (page: Page) => ({
    ...page,
    pairs: page.pairs?.slice(0, 1),
    kvs: page.kvs?.slice(0, 1),
    isLast: false,
  });
  expect(await requestsWith('short', shortened as (page: Page) => Page)).toBe(8);
});
