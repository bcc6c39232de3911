import { kvrpcpb } from '@flotilla/protocol';
import { collectionPrefix } from '@flotilla/region';
import { clusterKeyOf, versionKeyOf } from '@flotilla/txn-format';
import { expect, test } from 'vitest';
import { defaultTransactionLimits } from '../src/limits.ts';
import { recordsOfPut } from '../src/records/backup-records.ts';
import { encodeMark, isMarkKey } from '../src/records/expiry-mark.ts';
import type { RecordSnapshot } from '../src/region-storage.ts';
import { findChange, scanRegion } from '../src/steps/scan.ts';

const none = new Uint8Array(0);

/** A snapshot of keys whose values have these sizes, each with `older` further values. It counts the reads of long values and the round trips. */
function snapshotOf(sizes: readonly number[], prefix: Uint8Array = none, older = 0) {
  const writes: { key: Uint8Array; value: Uint8Array }[] = [];
  const values = new Map<string, Uint8Array>();
  for (const [at, size] of sizes.entries()) {
    const key = Buffer.concat([prefix, Buffer.from(String(at).padStart(4, '0'))]);
    const put = { key, start: 7n, commit: 8n, value: Buffer.alloc(size, at) };
    recordsOfPut(clusterKeyOf(key), put, (family, place, value) => {
      if (family === 'write') writes.push({ key: place, value });
      else values.set(Buffer.from(place).toString('hex'), value);
    });
    for (let start = BigInt(older); start > 0n; start -= 1n)
      values.set(Buffer.from(versionKeyOf(clusterKeyOf(key), start)).toString('hex'), Buffer.alloc(size, 'old'));
  }
  const long = [...values].map(([hex, value]) => ({ key: Buffer.from(hex, 'hex'), value }));
  const counts = { reads: 0, gets: 0, roundTrips: 0 };
  let trip: Promise<void> | undefined;
  const snapshot: RecordSnapshot = {
    startKey: none,
    endKey: none,
    async get(_family, key) {
      counts.reads += 1;
      counts.gets += 1;
      if (trip === undefined) counts.roundTrips += 1;
      trip ??= new Promise((resolve) => setImmediate(resolve));
      await trip;
      trip = undefined;
      return values.get(Buffer.from(key).toString('hex'));
    },
    getSync: () => undefined,
    close: async () => {},
    async scan(family, { end, isReverse, limit, maxBytes, start }) {
      counts.roundTrips += 1;
      const within = (family === 'write' ? writes : long).filter(
        ({ key }) => Buffer.compare(start, key) <= 0 && Buffer.compare(key, end as Uint8Array) < 0,
      );
      if (isReverse) within.reverse();
      let bytes = 0;
      const page = within.slice(0, limit).filter(({ value }) => {
        bytes += value.length;
        return bytes - value.length < maxBytes;
      });
      if (family === 'default') counts.reads += page.length;
      return page;
    },
  };
  return { counts, snapshot };
}

/** Scans keys whose values have these sizes. Each round trip takes `tripMs`. */
async function scan(sizes: readonly number[], fields = {}, limits = {}, tripMs = 0, older = 0) {
  const { counts, snapshot } = snapshotOf(sizes, none, older);
  const request = kvrpcpb.ScanRequest.create({ version: 9n, limit: 1_024, mayStop: true, ...fields });
  const clock = { monotonicMs: () => counts.roundTrips * tripMs };
  const help = { clock, limits: { ...defaultTransactionLimits, ...limits }, isExpired: () => false };
  const response = await scanRegion(snapshot, request, help as never);
  const expected = sizes.map((size, at) => [size, at % 256]);
  expect(response.pairs.map(({ value }) => [value.length, value[0]])).toEqual(
    (request.reverse ? expected.reverse() : expected).slice(0, response.pairs.length),
  );
  return { ...counts, ...response, count: response.pairs.length };
}

test.for([false, true])('a page of long values is read in order, in reverse: %s', async (reverse) => {
  const { count, gets, reads, roundTrips } = await scan(Array(1_100).fill(2_000), { reverse });
  expect({ count, reads }).toEqual({ count: 1_024, reads: 1_024 });
  expect(gets).toBeLessThan(3);
  expect(roundTrips).toBeLessThan(8);
});

test('old values between the wanted ones are passed if they are few, and else left unread', async () => {
  const sizes = Array(500).fill(2_000);
  expect((await scan(sizes, {}, {}, 0, 1)).gets).toBeLessThan(3);
  const { count, reads, roundTrips } = await scan(sizes, {}, {}, 0, 6);
  expect(count).toBe(500);
  expect(reads).toBeLessThan(1_000);
  expect(roundTrips).toBeLessThan(30);
});

test('long and short values keep their order', async () => {
  const sizes = Array.from({ length: 200 }, (_, at) => (at % 3 === 0 ? 2_000 : 10));
  expect(await scan(sizes)).toMatchObject({ count: 200, reads: 67 });
});

test('hardly a value is read beyond the limits of a page', async () => {
  const sizes = Array(100).fill(2_000);
  expect(await scan(sizes, { limit: 5 })).toMatchObject({ count: 5, reads: 5 });
  const cut = await scan(sizes, {}, { bytesPerScan: 9_000 });
  expect(cut).toMatchObject({ count: 5, isCut: true });
  // The last read of values may reach beyond the page, by a quarter of its size.
  expect(cut.reads).toBeLessThanOrEqual(6);
  const stopped = await scan(sizes, {}, { keysPerScan: 5 });
  expect([stopped.reads, Buffer.from(stopped.resumeKey).toString()]).toEqual([5, '0004']);
});

test('a page ends at its size also where the values grow', async () => {
  const sizes = [2_000, ...Array(99).fill(100_000)];
  expect(await scan(sizes, {}, { bytesPerScan: 250_000 })).toMatchObject({ count: 4, isCut: true });
});

test('a slow page ends early with its last key, unless the scan may not stop', async () => {
  const sizes = Array(500).fill(20_000);
  const { count, reads, resumeKey, roundTrips } = await scan(sizes, {}, {}, 200);
  expect(roundTrips).toBeLessThan(8);
  expect([reads, Number(Buffer.from(resumeKey).toString())]).toEqual([count, count - 1]);
  expect(await scan(sizes, { mayStop: false }, {}, 200)).toMatchObject({ isCut: true });
});

test('a slow page also ends between two reads of short values', async () => {
  const { count, resumeKey } = await scan(Array(500).fill(10), {}, { firstPageRecords: 8 }, 600);
  expect(count).toBeLessThan(10);
  expect(Number(Buffer.from(resumeKey).toString())).toBe(count - 1);
});

test('the check of a range that was read finds the first expired entry, and does not wait for each long value', async () => {
  const prefix = collectionPrefix('sessions');
  const range = { startKey: prefix, endKey: Buffer.concat([prefix, Buffer.from('1')]) };
  const check = async (expired: readonly number[]) => {
    const { counts, snapshot } = snapshotOf(Array(200).fill(2_000), prefix);
    const marked = {
      ...snapshot,
      getSync: (_family: string, key: Uint8Array) => (isMarkKey(key) ? encodeMark(1) : undefined),
    };
    const request = { startVersion: 8n, version: 9n, passLocks: [] };
    const isExpired = (_key: Uint8Array, value: Uint8Array) => expired.includes(value[0] as number);
    const help = { isExpired, limits: defaultTransactionLimits };
    const error = await findChange(marked, range, request, help as never);
    return { ...counts, key: error?.takenKey && Buffer.from(error.takenKey.subarray(-4)).toString() };
  };
  const unchanged = await check([]);
  expect(unchanged).toMatchObject({ key: undefined, reads: 200 });
  expect(unchanged.roundTrips).toBeLessThan(20);
  expect(await check([40, 41, 150])).toMatchObject({ key: '0040' });
  expect(await check([199])).toMatchObject({ key: '0199' });
});
