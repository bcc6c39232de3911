import type { StoreChannels } from '@flotilla/client';
import { createSeededRandom } from '@flotilla/runtime';
import { TestCluster } from '@flotilla/test-harness';
import { clusterKeyOf } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { intercepting } from './faulty-channels.ts';
import { clientOf } from './text-client.ts';

async function twoRegions() {
  const cluster = await TestCluster.start(3);
  await cluster.orders.split(clusterKeyOf(Buffer.from('m')));
  await cluster.sleep(1_000);
  return cluster;
}

function write(db: ReturnType<typeof clientOf>, keys: string[], value: string, attempts?: number) {
  return db.transaction(
    async (tx) => {
      for (const key of keys) tx.put(key, value);
      return tx.attempt;
    },
    { attempts },
  );
}

test.each([
  { stores: 'this', commits: 2 },
  { stores: 'an earlier', commits: 2 + 16 },
])(
  'eight transactions end their locks with $commits requests on stores of $stores version',
  async ({ commits, stores }) => {
    await using cluster = await twoRegions();
    let allAnswered: Promise<void> | undefined;
    let sent = 0;
    const together = intercepting('KvPrewrite', async (send) => {
      allAnswered ??= cluster.clock.timers.sleep(300);
      return (await Promise.all([send(), allAnswered]))[0];
    });
    const counting = intercepting('KvCommit', (send, count, request) => {
      sent = count;
      if (stores !== 'this') Object.assign(request as object, { startVersions: [], commitVersions: [] });
      return send();
    });
    const db = clientOf(cluster, 'writer', { through: (inner) => together(counting(inner)) });
    await cluster.run(db.transaction((tx) => tx.getMany(['a', 'z'])));
    const names = [...'01234567'];
    await cluster.run(Promise.all(names.map((name) => write(db, [`a${name}`, `z${name}`], name))));
    await cluster.run(db.close());
    expect(sent).toBe(commits);

    let locksMet = 0;
    const through = intercepting('KvCheckTxnStatus', (send, count) => {
      locksMet = count;
      return send();
    });
    const keys = [...names.map((name) => `a${name}`), ...names.map((name) => `z${name}`)];
    const values = await cluster.run(clientOf(cluster, 'reader', { through }).transaction((tx) => tx.getMany(keys)));
    expect({ values, locksMet }).toEqual({ values: [...names, ...names], locksMet: 0 });
  },
);

test.each([
  { lockedMs: 60, asksAgain: false },
  { lockedMs: 600, asksAgain: true },
])('behind a commit that takes $lockedMs ms, a prewrite is sent again: $asksAgain', async ({ asksAgain, lockedMs }) => {
  await using cluster = await twoRegions();
  const slowly = intercepting('KvCommit', (send) => cluster.clock.timers.sleep(lockedMs).then(send));
  let prewrites = 0;
  const through = intercepting('KvPrewrite', (send, count) => {
    prewrites = count;
    return send();
  });
  const db = clientOf(cluster, 'second', { through });
  const read = () => cluster.run(db.transaction((tx) => tx.getMany(['a', 'z'])));
  await read();
  await cluster.run(write(clientOf(cluster, 'first', { through: slowly }), ['a', 'z'], 'first'));
  expect(await cluster.run(write(db, ['a', 'z'], 'second'))).toBe(1);
  expect(prewrites > 2).toBe(asksAgain);
  expect(await read()).toEqual(['second', 'second']);
});

test.each([
  { attempts: 2, outcome: 'gives way and runs again' },
  { attempts: 1, outcome: 'waits' },
])('with $attempts attempts, a closure that meets the lock of a later transaction $outcome', async ({ attempts }) => {
  await using cluster = await twoRegions();
  const through = intercepting('KvPrewrite', (send) => cluster.clock.timers.sleep(300).then(send));
  const db = clientOf(cluster, 'earlier', { through });
  const written = write(db, ['a', 'z'], 'earlier', attempts);
  await cluster.sleep(100);
  const later = await cluster.run(clientOf(cluster, 'later').begin());
  await cluster.run(later.getForUpdate('z'));
  await cluster.sleep(500);
  await cluster.run(later.rollback());
  expect(await cluster.run(written)).toBe(attempts);
  expect(await cluster.run(db.transaction((tx) => tx.getMany(['a', 'z'])))).toEqual(['earlier', 'earlier']);
});

test.each([0, 1])(
  'writers of the same keys in three regions, whose closures take %i ms, are not stalled by deadlocks',
  async (closureMs) => {
    await using cluster = await twoRegions();
    await cluster.orders.split(clusterKeyOf(Buffer.from('w')));
    await cluster.sleep(1_000);
    const random = createSeededRandom(1);
    const writers = [...'012345'].map(async (name) => {
      const db = clientOf(cluster, name, { config: { timeoutMs: 2_000 } });
      for (let round = 0; round < 10; round += 1) {
        const keys = [1, 2, 3].map(() => 'abcmnoyz'.charAt(random.integer(0, 8)));
        await db.transaction(async (tx) => {
          if (closureMs > 0) await cluster.clock.timers.sleep(closureMs);
          for (const key of keys) tx.put(key, name);
        });
      }
    });
    const startMs = cluster.world.nowMs;
    await cluster.run(Promise.all(writers));
    expect(cluster.world.nowMs - startMs).toBeLessThan(2_500);
  },
);

/** Eight callers of two clients write the same few keys in two regions. Returns how many requests of two kinds they have sent. */
async function contend(rounds: number, reserveAtConflictPercent: number, hasEarlierStores = false) {
  await using cluster = await TestCluster.start(1);
  await cluster.orders.split(clusterKeyOf(Buffer.from('m')));
  await cluster.sleep(1_000);
  if (hasEarlierStores) cluster.scheduler.putStore({ id: 99, address: 'old:7410', state: 0, hasCollections: true });
  const sent = { rollbacks: 0, reservations: 0 };
  const counting = intercepting('KvBatchRollback', (send) => {
    sent.rollbacks += 1;
    return send();
  });
  const reserving = intercepting('KvReserveKeys', async (send) => {
    sent.reservations += 1;
    return hasEarlierStores ? { type: 'refused', isInvalid: false, cause: new Error('the call is unknown') } : send();
  });
  const plan = { through: (inner: StoreChannels) => counting(reserving(inner)), config: { reserveAtConflictPercent } };
  const clients = ['one', 'other'].map((name) => clientOf(cluster, name, plan));
  const random = createSeededRandom(1);
  const keyIn = (letters: string) => letters.charAt(random.integer(0, letters.length));
  const writers = [...clients, ...clients, ...clients, ...clients].map(async (db) => {
    for (let round = 0; round < rounds; round += 1) await write(db, [keyIn('ab'), keyIn('yz')], 'value');
  });
  await cluster.run(Promise.all(writers));
  return sent;
}

test('writers that reserve their keys roll nothing back', async () => {
  expect((await contend(4, 101)).rollbacks).toBeGreaterThan(0);
  expect((await contend(4, 0)).rollbacks).toBe(0);
});

test('a client begins to reserve keys once it has met many conflicts', async () => {
  expect((await contend(1, 25)).reservations).toBe(0);
  expect((await contend(8, 5)).reservations).toBeGreaterThan(0);
});

test('stores of an earlier version are not asked for reservations again and again', async () => {
  expect((await contend(4, 0, true)).reservations).toBeLessThanOrEqual(8);
});

test('one request reserves the keys of all regions that a store leads', async () => {
  expect((await contend(4, 0)).reservations).toBe(4 * 8);
});

test('a client whose callers all begin at once reserves keys before its first prewrite is answered', async () => {
  await using cluster = await twoRegions();
  let prewrites = 0;
  const through = intercepting('KvPrewrite', (send, count) => {
    prewrites = count;
    return cluster.clock.timers.sleep(100).then(send);
  });
  const db = clientOf(cluster, 'writer', { through });
  await cluster.run(db.transaction((tx) => tx.getMany(['a', 'z'])));
  const written = Promise.all(Array.from({ length: 20 }, () => write(db, [...'abcdefghstuvwxyz'], 'value')));
  await cluster.sleep(90);
  expect(prewrites).toBeLessThanOrEqual(2 * 5);
  await cluster.run(written);
});

test.each([
  { reserveAtConflictPercent: 0, attempts: 2 },
  { reserveAtConflictPercent: 101, attempts: 1 },
])(
  'behind a slow commit, a closure that reserves from $reserveAtConflictPercent % on runs $attempts times',
  async ({ attempts, ...config }) => {
    await using cluster = await twoRegions();
    const slowly = intercepting('KvCommit', (send) => cluster.clock.timers.sleep(500).then(send));
    await cluster.run(write(clientOf(cluster, 'first', { through: slowly }), ['a', 'z'], 'first'));
    expect(await cluster.run(write(clientOf(cluster, 'second', { config }), ['b', 'z'], 'second'))).toBe(attempts);
  },
);
