import { createSeededRandom } from '@flotilla/runtime';
import { clusterKeyOf, versionKeyOf } from '@flotilla/txn-format';
import { expect, test } from 'vitest';
import { KeyWalk, transactionalRange } from '../src/records/key-walk.ts';
import { encodeLock } from '../src/records/lock-record.ts';
import { encodeNewest, encodeWrite, type WriteKind } from '../src/records/write-record.ts';
import type { RecordSnapshot } from '../src/region-storage.ts';

const none = new Uint8Array(0);
const placeOf = (key: string) => clusterKeyOf(Buffer.from(key));
const version = (key: string, at: number, kind: WriteKind = 'put') => ({
  family: 'write',
  key: versionKeyOf(placeOf(key), BigInt(at)),
  value: encodeWrite({ kind, start: 0n, hidesRollback: false, previous: 0n, value: none }),
});
const lock = (key: string) => ({
  family: 'lock',
  key: placeOf(key),
  value: encodeLock({
    kind: 'put',
    start: 9n,
    primary: none,
    ttl: 1,
    forUpdate: 0n,
    min: 0n,
    secondaries: [],
    value: none,
  }),
});
const pointer = (key: string) => ({
  family: 'write',
  key: placeOf(key),
  value: encodeNewest({ commit: 0n, rollback: 0n }),
});
type Records = ReturnType<typeof version>[];

function snapshotOf(records: Records): RecordSnapshot {
  return {
    startKey: none,
    endKey: none,
    get: async () => undefined,
    getSync: (family, key) => records.find((one) => one.family === family && Buffer.compare(one.key, key) === 0)?.value,
    close: async () => {},
    async scan(family, { end, isReverse, limit, start }) {
      return records
        .filter(
          (one) => one.family === family && Buffer.compare(start, one.key) <= 0 && Buffer.compare(one.key, end!) < 0,
        )
        .sort((left, right) => Buffer.compare(left.key, right.key) * (isReverse ? -1 : 1))
        .slice(0, limit);
    },
  };
}

async function* walk(snapshot: RecordSnapshot, isReverse = false) {
  const keys = new KeyWalk(snapshot, { ...transactionalRange(snapshot), isReverse, pagePairs: 1, version: 9n });
  while (keys.needsLoad) {
    await keys.load();
    for (let found = keys.take(); found !== undefined; found = keys.take()) yield found;
  }
}

test.each([false, true])('every key comes once, with its lock and newest version; reverse: %s', async (isReverse) => {
  for (let seed = 1; seed <= 200; seed += 1) {
    const random = createSeededRandom(seed);
    const keys = [...'abcdefghij']
      .map((key) => ({ key, versions: random.integer(0, 4), isLocked: random.fraction() < 0.5 }))
      .filter(({ isLocked, versions }) => isLocked || versions > 0);
    const records = keys.flatMap(({ isLocked, key, versions }) => [
      ...Array.from({ length: versions }, (_, at) => version(key, at + 1)),
      ...(isLocked ? [lock(key), pointer(key)] : []),
    ]);
    const found = [];
    for await (const one of walk(snapshotOf(records), isReverse)) {
      found.push({
        key: Buffer.from(one.key).toString(),
        versions: Number(one.picked?.at ?? 0),
        isLocked: one.lock !== undefined,
      });
    }
    expect(found, `seed ${seed}`).toEqual(isReverse ? keys.toReversed() : keys);
  }
});
