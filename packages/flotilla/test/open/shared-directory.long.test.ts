import { existsSync } from 'node:fs';
import { readdir, rename, stat } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { LogEngine } from '@flotilla/engine';
import { expect, onTestFinished, test, vi } from 'vitest';
import { until } from '../../../test-harness/test/until.ts';
import { open } from '../../src/index.ts';
import { closedAfterTest, temporaryDirectory } from '../databases.ts';

// Handles in one process reach each other over the socket as processes do. The installed package's test kills a holder.

const share = async (directory: string) => closedAfterTest(await open(directory, { shared: true, timeoutMs: 60_000 }));

test('calls, watches and locks go on when the holder of a directory with a long path closes', async () => {
  const directory = join(await temporaryDirectory(), 'long'.repeat(40));
  const holder = await share(directory);
  const [one, other] = await Promise.all([share(directory), share(directory)]);
  for (const socket of process.platform === 'win32' ? [] : ['shared2.sock']) {
    expect((await stat(join(directory, socket))).mode & 0o777).toBe(0o600);
  }
  const lock = await one.locks.acquire('job', { ttlMs: 60_000 });
  const waiting = other.locks.acquire('job', { timeoutMs: 60_000 });
  const watch = other.collection('hits').watch();
  await watch.next();
  await holder.collection('hits').increment('n');
  let closing: Promise<void> | undefined;
  // A raw put cannot be repeated, so each of these would fail if the holder left it unanswered.
  const writers = [one, one, other, other].map(async (db, writer) => {
    for (let at = 0; at < 20; at += 1) {
      if (at === 5) closing ??= holder.close();
      await Promise.all([db.put(`${writer}/${at}`, 'x'), db.collection('hits').increment('n')]);
    }
  });
  await Promise.all(writers);
  await closing;
  for (let count = 1; count <= 81; count += 1) expect((await watch.next()).value).toMatchObject({ value: count });
  expect(lock.isHeld).toBe(true);
  await lock.release();
  expect((await waiting).fencingToken).toBeGreaterThan(lock.fencingToken);
  for (const [at, db] of [one, other].entries()) {
    expect((await db.backup(join(directory, `../${at}.backup`))).pairs).toBeGreaterThan(80);
  }
  await Promise.all([one.close(), other.close()]);
  expect((await readdir(directory)).filter((name) => name.startsWith('shared'))).toEqual([]);
});

test('a holder that closes still answers a write that waits for a stalled disk', async () => {
  const directory = await temporaryDirectory();
  const [holder, client] = [await share(directory), await share(directory)];
  await client.put('a', 'before');
  const { write } = LogEngine.prototype;
  const stalled = vi.spyOn(LogEngine.prototype, 'write').mockImplementationOnce(async function (
    this: LogEngine,
    ...args
  ) {
    await sleep(3_000);
    return write.apply(this, args);
  });
  onTestFinished(() => stalled.mockRestore());
  const put = client.put('a', 'during', { timeoutMs: 60_000 });
  await until(() => stalled.mock.calls.length > 0);
  await Promise.all([put, holder.close()]);
  expect(await client.get('a')).toBe('during');
});

test('a process with hold: false waits for a holder, never becomes one, and loses no call between holders', async () => {
  const directory = join(await temporaryDirectory(), 'new');
  const options = { shared: true, hold: false };
  await expect(open(directory, { ...options, timeoutMs: 50 })).rejects.toMatchObject({ code: 'deadlineExceeded' });
  await expect(open(directory, { hold: false })).rejects.toThrow('hold: false needs shared');
  expect(existsSync(directory)).toBe(false);
  const opening = open(directory, options);
  const first = await share(directory);
  const client = closedAfterTest(await opening);
  const jobs: unknown[] = [];
  client.queue('mails').work(async (job) => void jobs.push(job.value), { onError: () => {} });
  const watch = client.collection('keys').watch();
  await watch.next();
  await first.close();

  await expect(client.put('given up', 'x', { timeoutMs: 300 })).rejects.toMatchObject({
    code: expect.stringMatching(/^(unavailable|deadlineExceeded)$/),
  });
  await expect(client.metrics({ timeoutMs: 50 })).rejects.toMatchObject({ code: 'deadlineExceeded' });
  await (await open(directory)).close();
  const waiting = client.put('waited', 'x', { timeoutMs: 60_000 });
  const second = await share(directory);
  await waiting;
  expect([await second.get('given up'), await second.get('waited')]).toEqual([undefined, 'x']);
  await second.collection('keys').put('a', 1);
  expect((await watch.next()).value).toMatchObject({ type: 'put', key: 'a' });
  await second.queue('mails').add('hello');
  await until(() => jobs.length > 0);
  await client.close();
});

test('a call that finds no holder says so', async () => {
  const directory = await temporaryDirectory();
  const holder = await share(directory);
  const client = closedAfterTest(await open(directory, { shared: true, hold: false, timeoutMs: 2_000 }));
  await holder.close();
  const failure = { code: 'unavailable', message: expect.stringContaining('no process has held') };
  await expect(client.transaction((tx) => tx.get('a'), { timeoutMs: 3_000 })).rejects.toMatchObject(failure);
});

test('the holder and its clients have the metrics of the store and of the queues', async () => {
  const directory = await temporaryDirectory();
  const holder = await share(directory);
  const client = await share(directory);
  await client.queue('mails').add('hello');
  for (const db of [holder, client]) {
    const text = await db.metrics();
    expect(text).toContain('\nflotilla_queue_jobs{queue="mails",state="waiting"} 1\n');
    expect(text).toMatch(/^flotilla_store_proposals_total [1-9]/m);
    expect(text).toMatch(/^flotilla_transactions_conflicts_total /m);
  }
});

test('of two that start at once one holds the directory, and an opener without the option is told of it', async () => {
  const directory = join(await temporaryDirectory(), 'new');
  const [one, other] = await Promise.all([share(directory), share(directory)]);
  await one.transaction(async (tx) => tx.in(other.collection('keys')).put('a', 1));
  expect(await other.collection('keys').get('a')).toBe(1);
  const locked = { code: 'engineLocked', message: expect.stringContaining('{ shared: true }') };
  await expect(open(directory)).rejects.toMatchObject(locked);
  await Promise.all([one.close(), other.close()]);
  closedAfterTest(await open(directory));
  await expect(open(directory, { shared: true, timeoutMs: 50 })).rejects.toMatchObject(locked);
  await expect(open(':memory:', { shared: true })).rejects.toThrow('shared needs a directory');
});

test.skipIf(process.platform === 'win32')(
  'a client does not go on with an empty database where the directory was',
  async () => {
    const directory = await temporaryDirectory();
    const [holder, client] = [await share(directory), await share(directory)];
    // In one step, because the holder may add a file while a removal passes the directory.
    await rename(directory, join(await temporaryDirectory(), 'removed'));
    await holder.close().catch(() => {});
    await expect(client.get('a', { timeoutMs: 100 })).rejects.toThrow();
    expect(existsSync(directory)).toBe(false);
  },
);

test("a directory may be a file: URL, and ':memory:' is none", async () => {
  const directory = join(await temporaryDirectory(), 'a b');
  const url = pathToFileURL(directory);
  for (const [at, name] of [url, url.href, `file:${relative('.', directory)}`].entries()) {
    await using db = await open(name);
    expect(await db.collection('runs').increment('n')).toBe(at + 1);
  }
  await (await open(':memory:')).close();
  expect(existsSync(':memory:')).toBe(false);
  await expect(open('')).rejects.toThrow('the directory is empty');
});
