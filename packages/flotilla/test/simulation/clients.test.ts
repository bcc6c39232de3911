import { expect, test } from 'vitest';
import { simulate } from '../../src/entries/test.ts';
import { sleep } from './failure.ts';

const calm = { seed: 1, faults: [] } as const;

test('a client is a whole database', async () => {
  await simulate({ ...calm, twice: true }, async (sim) => {
    await using db = await sim.connect('web 1');
    const other = await sim.connect('web 2');
    await db.ready({ replicas: 3 });
    await db.put('ship', 'Endurance');
    expect(await other.get('ship')).toBe('Endurance');
    const users = db.collection<{ email: string }>('users', { indexes: { email: { on: 'email', unique: true } } });
    await users.ensureIndexes();
    await users.put('ada', { email: 'a@example.org' });
    await expect(users.put('bob', { email: 'a@example.org' })).rejects.toMatchObject({ code: 'duplicate' });
    for await (const change of other.collection('users').watch({}, { initial: true })) {
      expect(change).toMatchObject({ key: 'ada' });
      break;
    }
    await db.config.set('limit', '10');
    expect(await other.config.get('limit')).toMatchObject({ value: '10' });
    await db.migrate({ 1: async () => {} });
  });
});

test('an isolated client gets no answers and no changes until its links are back', async () => {
  await simulate(calm, async (sim) => {
    const [cut, other] = [await sim.connect('cut'), await sim.connect('other')];
    await other.collection('ships').put('a', 1);
    const changes = cut.collection('ships').watch({}, { initial: true })[Symbol.asyncIterator]();
    const nextPut = async (): Promise<unknown> => {
      const { value } = await changes.next();
      return value.type === 'put' ? value.value : nextPut();
    };
    expect(await nextPut()).toBe(1);
    const backAtMs = Date.now() + 5_000;
    void sim.isolate(cut, 5_000);
    await other.collection('ships').put('a', 2);
    const heard = nextPut().then((value) => [value, Date.now() >= backAtMs]);
    await expect(cut.get('a', { timeoutMs: 1_000 })).rejects.toThrow();
    await expect(cut.snapshot({ timeoutMs: 1_000 })).rejects.toThrow();
    expect(await heard).toEqual([2, true]);
    expect(await cut.collection('ships').get('a')).toBe(2);
  });
});

test('a paused process loses its lock, and its timers wait', async () => {
  await simulate(calm, async (sim) => {
    const rival = await sim.connect('rival');
    let taken: Promise<unknown> | undefined;
    await sim.spawn('holder', async (db) => {
      const lock = await db.locks.acquire('dock', { ttlMs: 2_000 });
      const beganMs = Date.now();
      void sim.pause(db, 6_000);
      taken = rival.locks.acquire('dock').then(() => Date.now() - beganMs);
      await sleep(1);
      expect(Date.now() - beganMs).toBe(6_000);
      const late = db.transaction(async (tx) => {
        tx.fence(lock);
        tx.put('a', 'late');
      });
      await expect(late).rejects.toThrow('dock');
    });
    expect(await taken).toBeLessThan(6_000);
  });
});

test('a crashed process stops where it is, and its job runs again in the next one', async () => {
  await simulate(calm, async (sim) => {
    await (await sim.connect('web')).queue('mails').add('hello');
    const steps: string[] = [];
    let lives = 0;
    const result = await sim.spawn('worker', async (db) => {
      const life = ++lives;
      const handle = async (): Promise<void> => {
        steps.push(`begun in ${life}`);
        if (life === 1) setTimeout(() => sim.crash(db), 50);
        await sleep(100);
        steps.push(`done in ${life}`);
      };
      db.queue('mails').work(handle, { leaseMs: 2_000, attempts: 3, onError() {} });
      await db.queue('mails').drained();
      return life;
    });
    expect([result, steps]).toEqual([2, ['begun in 1', 'begun in 2', 'done in 2']]);
  });
});
