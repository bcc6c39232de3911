// A copy of an idle open directory is what a kill would leave. Every lease here lasts far longer than a test.
import { cpSync, existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { create } from '@flotilla/coordination';
import { expect, test } from 'vitest';
import { type Database, type OpenOptions, open, restore } from '../../src/index.ts';
import { closedAfterTest, temporaryDirectory } from '../databases.ts';

const long = { ttlMs: 600_000 };
const leaseMs = 600_000;
const soon = { timeoutMs: 2_000 };
const untilAborted = ({ signal }: { signal: AbortSignal }) =>
  new Promise((resolve) => signal.addEventListener('abort', resolve));

async function killedCopy(directory: string): Promise<string> {
  const copy = await temporaryDirectory();
  cpSync(directory, copy, { recursive: true, filter: (path) => !path.endsWith('.sock') });
  return copy;
}

/** Resolves with the first job that a new worker gets. Its handler never ends by itself. */
function nextJob(db: Database, options = {}) {
  return new Promise<{ attempt: number }>((resolve) => {
    const handler = (job: { attempt: number; signal: AbortSignal }) => {
      resolve(job);
      return untilAborted(job);
    };
    db.queue('jobs').work(handler, { leaseMs, ...options });
  });
}

/** Takes one of everything that has a lease. */
async function holdEverything(db: Database) {
  const lock = await db.locks.acquire('lock', long);
  await db.election('cron').campaign('first', long);
  await db.services.register({ name: 'web', instanceId: 'first', address: '127.0.0.1:1' }, { check: 'none' });
  await db.queue('jobs').add(null, { id: 'job' });
  await nextJob(db);
  await new Promise((running) => {
    const step = (context: { signal: AbortSignal }) => {
      running(undefined);
      return untilAborted(context);
    };
    db.migrate({ 1: step }, { leaseMs }).catch(() => {});
  });
  return lock;
}

async function heldIn(db: Database) {
  const states: string[] = [];
  const waiting = new AbortController();
  const onProgress = ({ state }: { state: string }) => {
    states.push(state);
    if (state === 'waiting') waiting.abort();
  };
  await db.migrate({ 1: () => {} }, { onProgress, signal: waiting.signal }).catch(() => {});
  return {
    lock: (await db.locks.tryAcquire('lock')) === undefined,
    leadership: (await db.election('cron').leader()) !== undefined,
    registration: (await db.services.get('web', 'first')) !== undefined,
    job: (await db.queue('jobs').counts()).active === 1,
    migration: states[0] === 'waiting',
  };
}

const all = (isHeld: boolean) => ({
  lock: isHeld,
  leadership: isHeld,
  registration: isHeld,
  job: isHeld,
  migration: isHeld,
});

/** Opens a directory, lets `work` use it, and returns what a kill would leave of it. */
async function killedAfter(directory: string, options: OpenOptions, work: (db: Database) => Promise<unknown>) {
  const db = await open(directory, options);
  try {
    await work(db);
    return await killedCopy(directory);
  } finally {
    await db.close({ timeoutMs: 300 });
  }
}

test('what a killed process has held ends when the directory is opened alone, also some openings later', async () => {
  let token = 0n;
  const first = await killedAfter(await temporaryDirectory(), {}, async (db) => {
    token = (await holdEverything(db)).fencingToken;
  });
  const second = await killedAfter(first, {}, (db) => db.collection('other').put('a', 1));
  await killedAfter(second, {}, async (db) => {
    const lock = await db.locks.acquire('lock', soon);
    expect(lock.fencingToken).toBeGreaterThan(token);
    await lock.release();
    expect(await heldIn(db)).toEqual(all(false));
    expect((await nextJob(db)).attempt).toBe(2);
  });
});

test("a process's own leases stay", async () => {
  const directory = await killedAfter(await temporaryDirectory(), {}, (db) => db.collection('other').put('a', 1));
  const db = closedAfterTest(await open(directory));
  await holdEverything(db);
  expect(await heldIn(db)).toEqual(all(true));
  await db.close({ timeoutMs: 300 });
});

test('a clean close leaves no list of sessions', async () => {
  const directory = await temporaryDirectory();
  const db = closedAfterTest(await open(directory));
  await db.locks.acquire('lock');
  expect(existsSync(join(directory, 'SESSIONS'))).toBe(true);
  await db.close();
  expect(existsSync(join(directory, 'SESSIONS'))).toBe(false);
});

test.each([
  ['shared', { shared: true }],
  ['served by a node', { listen: '127.0.0.1:0' }],
])('the leases of a directory that was %s stay, also between openings alone', async (_name, options) => {
  const used = (db: Database) => db.locks.withLock('other', () => db.collection('other').increment('n'));
  const first = await killedAfter(await temporaryDirectory(), {}, used);
  const second = await killedAfter(first, options, holdEverything);
  const third = await killedAfter(second, {}, used);
  expect(await heldIn(closedAfterTest(await open(third)))).toEqual(all(true));
});

test('a directory that a node has served forgets the holders of a later opening alone', async () => {
  const served = await killedAfter(await temporaryDirectory(), { listen: '127.0.0.1:0' }, (db) => db.put('a', 'b'));
  const killed = await killedAfter(served, {}, holdEverything);
  expect(await heldIn(closedAfterTest(await open(killed)))).toEqual(all(false));
});

test('the leases of a restored backup stay', async () => {
  const [file, restored] = [join(await temporaryDirectory(), 'backup'), await temporaryDirectory()];
  await killedAfter(await temporaryDirectory(), {}, (db) => holdEverything(db).then(() => db.backup(file)));
  await restore(file, restored);
  const again = await killedAfter(restored, {}, (db) => db.collection('other').put('a', 1));
  expect(await heldIn(closedAfterTest(await open(again)))).toEqual(all(true));
});

test('a lease that was granted to expire keys, and an entry with a ttl, keep their time', async () => {
  const key = Buffer.from('expiring');
  const killed = await killedAfter(await temporaryDirectory(), {}, async (db) => {
    const { leaseId } = await db.coordinator.backend.grantLease(long);
    await db.coordinator.backend.put({ key, value: key, leaseId });
    await db.collection('cache').put('a', 1, long);
    await db.locks.acquire('lock', long);
  });
  const db = closedAfterTest(await open(killed));
  expect(await db.coordinator.backend.leases()).toHaveLength(1);
  expect([(await db.coordinator.backend.range({ key })).count, await db.collection('cache').get('a')]).toEqual([1, 1]);
});

test("a dead transaction's lock is free at once", async () => {
  const killed = await killedAfter(await temporaryDirectory(), {}, async (db) => {
    await db.transaction(async (tx) => tx.put('key', 'committed'));
    await (await db.begin()).getForUpdate('key');
  });
  await using tx = await closedAfterTest(await open(killed)).begin();
  expect(await tx.getForUpdate('key', { waitMs: 200 })).toBe('committed');
});

test('a worker that has died as its job began keeps no share of a rate', async () => {
  const rate = { jobs: 1, perMs: 50 };
  const [directory, killed] = [await temporaryDirectory(), await temporaryDirectory()];
  const first = closedAfterTest(await open(directory));
  await first.queue('jobs').add(null);
  await new Promise((copied) => {
    first.queue('jobs').work(() => copied(cpSync(directory, killed, { recursive: true })), { leaseMs, rate });
  });
  const db = closedAfterTest(await open(killed));
  expect((await nextJob(db, { rate })).attempt).toBe(2);
  await db.close({ timeoutMs: 300 });
});

test('a damaged list of sessions costs only the wait', async () => {
  const killed = await killedAfter(await temporaryDirectory(), {}, (db) => db.locks.acquire('lock', long));
  writeFileSync(join(killed, 'SESSIONS'), 'not a list of leases');
  expect(await closedAfterTest(await open(killed)).locks.tryAcquire('lock')).toBeUndefined();
});

test('a coordinator on a directory ends the sessions of its dead predecessor', async () => {
  const dataDirectory = await temporaryDirectory();
  const first = closedAfterTest(await create({ dataDirectory }));
  await first.lock().acquire('lock', long);
  const { leaseId } = await first.backend.grantLease(long);
  const second = closedAfterTest(await create({ dataDirectory: await killedCopy(dataDirectory) }));
  expect(await second.backend.leases()).toEqual([leaseId]);
});
