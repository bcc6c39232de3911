import { TestCluster } from '@flotilla/test-harness';
import { expect, test } from 'vitest';
import { intercepting, lostAnswer } from '../faulty-channels.ts';

const timeoutMs = 120_000;

/** A store whose syncs take `syncMs` from now on. */
function slowDown({ nodes }: TestCluster, syncMs: number): void {
  for (const node of nodes)
    node.raftDisk.faults = { sync: () => node.runtime.timers.sleep(syncMs).then(() => undefined) };
}

test("a transaction's requests have the caller's time, however long the store stands still", async () => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('client');
  const ships = db.collection<number>('ships');
  await cluster.run(ships.put('Fram', 0));
  cluster.pause(cluster.nodes[0]!);
  const raised = db.transaction(async (tx) => tx.in(ships).put('Fram', (await tx.in(ships).get('Fram'))! + 1), {
    timeoutMs,
  });
  await cluster.run(Promise.race([raised, cluster.clock.timers.sleep(30_000)]));
  cluster.resume(cluster.nodes[0]!);
  await cluster.run(raised);
  expect(await cluster.run(ships.get('Fram'))).toBe(1);
});

test("a scheduler that is unavailable is asked again for the caller's time, and no longer", async () => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('client');
  const ships = db.collection('ships');
  await cluster.run(ships.put('Fram', 0));
  cluster.scheduler.available = false;
  const patient = Promise.all([
    ships.put('Fram', 1, { timeoutMs }),
    db.transaction(async (tx) => tx.put('a', '1'), { timeoutMs }),
  ]);
  await expect(cluster.run(ships.put('Maud', 1, { timeoutMs: 2_000 }), 2_100)).rejects.toMatchObject({
    code: 'unavailable',
  });
  await cluster.sleep(30_000);
  cluster.scheduler.available = true;
  await cluster.run(patient);
  expect(await cluster.run(ships.getMany(['Fram', 'Maud']))).toEqual([1, undefined]);
});

test('a wait for a lock ends as lockTimeout, wherever in the wait the time ends', async () => {
  await using cluster = await TestCluster.start(3);
  const db = cluster.createTransactionClient('client');
  const ships = db.collection('ships');
  const holder = await cluster.run(db.begin());
  await cluster.run(holder.in(ships).getForUpdate('Fram'));
  const codes = new Set<string>();
  for (let limitMs = 50; limitMs < 600; limitMs += 11)
    codes.add(await cluster.run(ships.put('Fram', 1, { timeoutMs: limitMs }).catch(({ code }) => code)));
  expect([...codes]).toEqual(['lockTimeout']);
});

test('no write is sent after its deadline, although the timer of a paused process has not fired yet', async () => {
  await using cluster = await TestCluster.start(1);
  const runtime = cluster.world.createRuntime('client');
  let sent = 0;
  const through = intercepting('KvWriteEntry', (send, count) => {
    sent = count;
    return send();
  });
  // The write has to wait for something before it is sent, here for its timestamp.
  const config = { timeoutMs: 1_000, leaderTimestamps: false };
  const ships = cluster.createTransactionClient('client', { runtime, through, config }).collection('ships');
  await cluster.run(ships.put('Fram', 0));
  runtime.pause();
  const late = ships.put('Fram', 1).catch(({ code }) => code);
  await cluster.sleep(5_000);
  runtime.resume();
  expect([await cluster.run(late), sent]).toEqual(['unavailable', 1]);
});

test('repetitions of a write share one step, and the write is applied once', async () => {
  await using cluster = await TestCluster.start(1);
  let tookMs = 0;
  const through = intercepting('KvWriteEntry', async (send, count) => {
    if (count === 1) return lostAnswer;
    if (count > 2) return send();
    const copies = Array.from({ length: 50 }, send);
    // A step of its own would cost each copy a request for timestamps, one after the other.
    const fromMs = cluster.world.nowMs;
    const [answer] = await Promise.all(copies);
    tookMs = cluster.world.nowMs - fromMs;
    return answer!;
  });
  const counters = cluster.createTransactionClient('client', { through }).collection('counters');
  const link = cluster.nodes[0]!.schedulerLink!;
  const allocate = link.allocateTimestamps.bind(link);
  link.allocateTimestamps = (count) => cluster.clock.timers.sleep(10).then(() => allocate(count));
  expect(await cluster.run(counters.increment('visits'))).toBe(1);
  expect(tookMs).toBeLessThan(100);
});

test('writes that still wait for their key when their callers have gone are not carried out', async () => {
  await using cluster = await TestCluster.start(1);
  const counters = cluster.createTransactionClient('client').collection('counters');
  await cluster.run(counters.increment('visits'));
  slowDown(cluster, 2_000);
  const first = counters.increment('visits', 1, { timeoutMs });
  await cluster.sleep(10);
  const abandoned = [1, 2, 3].map(() =>
    counters.increment('visits', 100, { timeoutMs: 500 }).catch(({ code }) => code),
  );
  expect(await cluster.run(Promise.all(abandoned))).toEqual(abandoned.map(() => 'outcomeUnknown'));
  slowDown(cluster, 0);
  await cluster.run(first);
  await cluster.sleep(5_000);
  expect(await cluster.run(counters.get('visits'))).toBe(2);
});
