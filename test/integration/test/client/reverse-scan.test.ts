import type { Pair, ScanRange } from '@flotilla/client';
import { createSeededRandom } from '@flotilla/runtime';
import { TestCluster } from '@flotilla/test-harness';
import { expect, test } from 'vitest';
import { runOnKey, splitAt } from '../raftstore/split-cluster.ts';

const hexOf = (key: Uint8Array): string => Buffer.from(key).toString('hex');

/** Reads keys, and overwrites each, which must not disturb the scan. */
async function keysOf(pairs: AsyncIterable<Pair>, most = Number.POSITIVE_INFINITY): Promise<string[]> {
  const keys: string[] = [];
  for (const iterator = pairs[Symbol.asyncIterator](); keys.length < most;) {
    const { done, value } = await iterator.next();
    if (done === true) break;
    keys.push(hexOf(value.key));
    value.key.fill(0);
  }
  return keys;
}

test.each(['', 'r'])(
  'reverse scans agree with a sorted list, over many regions, behind the prefix "%s"',
  async (keyPrefix) => {
    const cluster = await TestCluster.start(3);
    const { raw } = cluster.createClient('reader', { keyPrefix, scanPagePairs: 3 });
    // The region that begins here lies between the bound "d" and the key by which a client looks for the region before that bound.
    const beforeD = `c${'\xff'.repeat(33)}`;
    const words = ['a', 'b', 'b\0', 'ba', 'bb', 'bc', 'c', 'c\xff', beforeD, 'd', 'k', 'z', '\xff', '\xff'.repeat(40)];
    const stored = words.map((word) => Buffer.from(word, 'latin1'));
    await cluster.run(raw.putMany(stored.map((key) => ({ key, value: key }))));
    // Records of transactions lie among the keys that have no prefix.
    const transactions = cluster.createTransactionClient('writer');
    await cluster.run(transactions.transaction(async (tx) => [...'abcdefg'].map((key) => tx.put(key, 'apart'))));
    const bounds = ['b', 'b\0', beforeD, 'e', 'f', '\xff'.repeat(35)];
    const splitKeys = bounds.map((word) => Buffer.from(keyPrefix + word, 'latin1'));
    await runOnKey(cluster, 'a', ({ node, region }) => node.store!.splitRegion({ regionId: region.id, splitKeys }));

    const random = createSeededRandom(1);
    const bound = () => stored[random.integer(0, stored.length + 3)];
    const ranges: ScanRange[] = [{}, { end: Buffer.from('d') }];
    while (ranges.length < 80)
      ranges.push({ start: bound(), end: bound(), limit: [undefined, 1, 4][random.integer(0, 3)] });
    for (const range of ranges) {
      const { start, end, limit } = range;
      const within = stored.filter((key) => (!start || key.compare(start) >= 0) && (!end || key.compare(end) < 0));
      const found = await cluster.run(keysOf(raw.scan({ ...range, reverse: true })));
      expect(found).toEqual(within.reverse().slice(0, limit).map(hexOf));
    }
    await cluster.run(transactions.close());
    await raw.close();
    await cluster.close();
  },
);

test('a reverse scan passes splits that happen in its middle', async () => {
  const cluster = await TestCluster.start(3);
  const { raw } = cluster.createClient('reader', { scanPagePairs: 2 });
  const stored = [...'abcdefghij'].map((word) => Buffer.from(word));
  await cluster.run(raw.putMany(stored.map((key) => ({ key, value: key }))));
  const scan = raw.scan({ reverse: true });
  const first = await cluster.run(keysOf(scan, 2));
  await splitAt(cluster, 'c', 'g', 'i');
  expect([...first, ...(await cluster.run(keysOf(scan)))]).toEqual(stored.reverse().map(hexOf));
  await raw.close();
  await cluster.close();
});
