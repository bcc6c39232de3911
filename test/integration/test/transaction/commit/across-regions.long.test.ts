import { createSeededRandom } from '@flotilla/runtime';
import { TestCluster } from '@flotilla/test-harness';
import { clusterKeyOf } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { intercepting } from '../faulty-channels.ts';
import { clientOf } from '../text-client.ts';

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

test('eight transactions end their locks with two requests', async () => {
  await using cluster = await twoRegions();
  let allAnswered: Promise<void> | undefined;
  let sent = 0;
  const together = intercepting('KvPrewrite', async (send) => {
    allAnswered ??= cluster.clock.timers.sleep(300);
    return (await Promise.all([send(), allAnswered]))[0];
  });
  const counting = intercepting('KvCommit', (send, count) => {
    sent = count;
    return send();
  });
  const db = clientOf(cluster, 'writer', { through: (inner) => together(counting(inner)) });
  await cluster.run(db.transaction((tx) => tx.getMany(['a', 'z'])));
  const names = [...'01234567'];
  await cluster.run(Promise.all(names.map((name) => write(db, [`a${name}`, `z${name}`], name))));
  await cluster.run(db.close());
  expect(sent).toBe(2);

  let locksMet = 0;
  const through = intercepting('KvCheckTxnStatus', (send, count) => {
    locksMet = count;
    return send();
  });
  const keys = [...names.map((name) => `a${name}`), ...names.map((name) => `z${name}`)];
  const values = await cluster.run(clientOf(cluster, 'reader', { through }).transaction((tx) => tx.getMany(keys)));
  expect({ values, locksMet }).toEqual({ values: [...names, ...names], locksMet: 0 });
});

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
