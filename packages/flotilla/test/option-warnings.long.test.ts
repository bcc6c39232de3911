import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { connect, open } from '../src/index.ts';
import { closedAfterTest, collect, startNode } from './databases.ts';

let warnings: string[];
beforeEach(() => {
  warnings = [];
  vi.spyOn(process, 'emitWarning').mockImplementation((text) => void warnings.push(String(text)));
});
afterEach(() => void vi.restoreAllMocks());

const { signal } = new AbortController();
const call = { signal, timeoutMs: 60_000 };
const instance = { name: 'web', instanceId: '1', address: '127.0.0.1:1' };

/** Makes calls of every kind, with options that each knows and with `extra`. */
async function callEverything(extra: object): Promise<void> {
  const node = await startNode();
  const db = closedAfterTest(await connect(node.addresses.scheduler, { ...call, ...extra }));
  const options = { ...call, ...extra };
  const abortable = { signal, ...extra };
  await db.put('k', 'v', options);
  await db.get('k', options);
  await collect(db.scan({ prefix: 'k', reverse: true, limit: 1, ...extra }));
  await db.delete('k', options);
  await db.ping(options);

  const client = closedAfterTest(node.createClient());
  const [key, batch] = [Buffer.from('k'), { ...options, concurrency: 2, onProgress() {} }];
  await client.putMany([{ key, value: key }], batch);
  await client.getMany([key], batch);
  await client.deleteMany([key], batch);

  await db.transaction(
    async (tx) => {
      await tx.getForUpdate('k', { waitMs: 1_000, ...extra });
      await collect(tx.scan({ reverse: true, ...extra }));
    },
    { ...options, attempts: 2, isolation: 'serializable' },
  );
  await (await db.begin(options)).rollback();
  await db.snapshot({ agoMs: 0, ...abortable });

  const locking = { ...options, ttlMs: 60_000, owner: 'me' };
  const lock = await db.locks.acquireReentrant('a', locking);
  await lock.renew(30_000, abortable);
  await lock.guardedPut('k', 'v', { leaseId: 0n, ...abortable });
  await lock.release(abortable);
  await db.locks.acquireAll(['b', 'c'], locking);
  await db.locks.withLock('d', () => {}, locking);
  const election = db.election('e');
  await (await election.campaign('me', { ...options, ttlMs: 60_000 })).proclaim('again', abortable);
  await election.leader(options);

  const write = { ...options, author: 'me', comment: 'why' };
  const { version } = await db.config.set('k', '1', { ...write, version: 0n, metadata: {} });
  await db.config.get('k', options);
  await db.config.list('', options);
  await db.config.diff('k', version, version, options);
  await db.config.rollback('k', version, { ...write, version, metadata: {} });
  await db.config.watch('k', { initial: true, ...abortable }).close();
  await db.config.delete('k', write);

  const registration = await db.services.register(instance, { check: 'none', ...abortable });
  await registration.setDraining(false, abortable);
  await db.services.discover('web', { maxAgeMs: 0, ...abortable });
  await db.services.names(abortable);
  await db.coordinator.backend.put({ key, value: key, ...extra });
}

test('correct calls, and the calls that they make inside, emit no warning', async () => {
  await callEverything({});
  expect(warnings).toEqual([]);
});

test('an unknown option gets one warning, from the call that it was given to', async () => {
  await callEverything({ surprise: 1 });
  const calls = warnings.map((text) => /^(.*)\(\) ignores the unknown option 'surprise'/.exec(text)?.[1] ?? text);
  expect(calls.join(' ')).toBe(
    [
      'connect put get scan delete ping putMany getMany deleteMany transaction tx.getForUpdate tx.scan begin snapshot',
      'locks.acquireReentrant renew guardedPut release locks.acquireAll locks.withLock',
      'election.campaign leadership.proclaim election.leader',
      'config.set config.get config.list config.diff config.rollback config.watch config.delete',
      'services.register registration.setDraining services.discover services.names backend.put',
    ].join(' '),
  );
});

test('the usual mistakes of plain JavaScript are accepted, and each is named once', async () => {
  // biome-ignore lint/suspicious/noExplicitAny: a program without types.
  const db: any = closedAfterTest(await open(undefined, { peers: 'db1:7400' } as object));
  for (const value of ['1', '2']) await db.put('k', value, { ttlMs: 5 });
  expect(await collect(db.scan('x'))).toEqual([{ key: 'k', value: '2' }]);
  expect((await db.locks.acquire('job', () => {})).isHeld).toBe(true);
  await db.transaction(async (tx: typeof db) => tx.put('k', 'v', { ttlMs: 5 }));
  expect(warnings).toEqual([
    "open() ignores the unknown option 'peers'. Known options: advertise, archive, certs, hold, http, insecure, join, listen, maxWaitMs, name, onSlowCall, recordData, shared, signal, slowCallMs, timeoutMs, tracing, versionLifetimeMs.",
    expect.stringMatching(/^put\(\) ignores the unknown option 'ttlMs'/),
    expect.stringMatching(/^scan\(\) ignores a string .* end, limit, prefix, reverse, start\.$/),
    expect.stringMatching(/^locks\.acquire\(\) ignores a function .* locks\.withLock\(name, fn\)/),
    "tx.put() ignores the unknown option 'ttlMs'. It takes no options.",
  ]);
});
