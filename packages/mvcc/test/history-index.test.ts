import { keyText } from '@flotilla/region';
import { createSeededRandom, createSystemTimers, firstWhere } from '@flotilla/runtime';
import { clusterKeyOf, versionKeyOf } from '@flotilla/txn-format';
import { expect, onTestFinished, test } from 'vitest';
import { EarliestChanges, type RecentChange } from '../src/commits/earliest-changes.ts';
import { HistoryBudget } from '../src/commits/history-budget.ts';
import { HistoryIndex } from '../src/commits/history-index.ts';
import { RecentChanges } from '../src/commits/recent-changes.ts';
import { defaultTransactionLimits as limits } from '../src/limits.ts';
import { decodeHead, encodeHead } from '../src/records/head-record.ts';
import { encodeWrite } from '../src/records/write-record.ts';
import type { RecordSnapshot } from '../src/region-storage.ts';

const none = new Uint8Array(0);
const range = { from: 'a', to: 'z' };
const random = createSeededRandom(1);
/** Half of them are of one hot key. */
const commits: RecentChange[] = Array.from({ length: 20_000 }, (_, at) => ({
  name: at % 2 === 0 ? 'hot' : `key/${random.integer(0, 5_000)}`,
  commit: BigInt(at + 1),
}));
/** The heads in key order, and the versions that are not in them. */
const records: { key: Uint8Array; value: Uint8Array }[] = [];
const history = new Map<string, Uint8Array>();
for (const name of new Set(commits.map((one) => one.name).sort())) {
  records.push({ key: clusterKeyOf(Buffer.from(name)), value: none });
}
const heads = new Map(records.map((record) => [keyText(record.key), record]));
for (const { commit, name } of commits) {
  const head = heads.get(keyText(clusterKeyOf(Buffer.from(name))))!;
  const { commit: previous, write: replaced } = decodeHead(head.value === none ? undefined : head.value);
  if (replaced !== undefined) history.set(keyText(versionKeyOf(head.key, previous)), replaced);
  const write = encodeWrite({ kind: 'put', start: commit, hidesRollback: false, previous, value: none });
  head.value = encodeHead({ commit, rollback: 0n, form: 'full', write });
}

/** Completes an index, and returns the number of records that were read. */
async function complete(index: HistoryIndex, afterStep = () => {}): Promise<number> {
  let read = 0;
  const snapshot: RecordSnapshot = {
    startKey: none,
    endKey: none,
    get: async () => undefined,
    getSync(_family, key) {
      read += 1;
      return history.get(keyText(key));
    },
    close: async () => {},
    async scan(_family, { end, limit, start }) {
      const first = firstWhere(0, records.length, (at) => keyText(records[at]!.key) >= keyText(start));
      const page = records.slice(first, first + limit).filter(({ key }) => keyText(key) < keyText(end!));
      read += page.length;
      return page;
    },
  };
  for (; !index.isComplete; afterStep())
    await Promise.all([index.extend(snapshot, limits), index.extend(snapshot, limits)]);
  return read;
}

function replay(index: HistoryIndex): RecentChange[] {
  const all: RecentChange[] = [];
  for (let { after } = index; index.serves(range, after);) {
    const found = new EarliestChanges(range, index.upTo, 500);
    index.gather(after, found);
    expect(found.changes.length).toBeLessThanOrEqual(1_000);
    all.push(...found.changes.sort((left, right) => Number(left.commit - right.commit)));
    after = found.upTo;
  }
  return all;
}

test('one pass, which skips old versions of a hot key, gives all batches in order', async () => {
  const index = new HistoryIndex(range, 8_000n, 19_000n);
  expect(await complete(index)).toBeLessThan(16_500);
  expect(replay(index)).toEqual(commits.slice(8_000, 19_000));
});

test('an index beyond the budget keeps all of its earliest commits', async () => {
  const budget = new HistoryBudget(createSystemTimers(), 300_000);
  onTestFinished(() => budget.close());
  const index = new HistoryIndex(range, 0n, 20_000n);
  await complete(index, () => budget.keep(index, new Set()));
  expect(index.bytes).toBeLessThanOrEqual(300_000);
  expect(index.upTo).toBeGreaterThan(3_000n);
  expect(replay(index)).toEqual(commits.slice(0, Number(index.upTo)));
});

test('an index is dropped by a commit that it should have had', () => {
  const recent = new RecentChanges(limits);
  const [right, wrong] = [new HistoryIndex(range, 0n, 9n), new HistoryIndex(range, 0n, 10n)];
  recent.indexes.add(right).add(wrong);
  recent.propose([{ type: 'changed', name: 'key', commit: 10n, expiresAtMs: undefined }]);
  expect([...recent.indexes]).toEqual([right]);
});
