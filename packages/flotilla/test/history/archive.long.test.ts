import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { cp, mkdir, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { S3Server } from '@flotilla/test-harness';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type Database, type OpenOptions, open, restore } from '../../src/index.ts';
import { closedAfterTest, collect, temporaryDirectory } from '../databases.ts';

// What depends on time and on faults is tested in virtual time, in the package `archive` and in the simulation.

const openAt = async (path: string, options: OpenOptions = {}) =>
  closedAfterTest(await open(path, { timeoutMs: 120_000, ...options }));

/** A moment that lies after all earlier writes, and before all later ones. */
async function moment(): Promise<Date> {
  await sleep(20);
  const now = new Date();
  await sleep(20);
  return now;
}

/** The codes of the process's warnings from now on. */
function warningCodes(): string[] {
  const codes: string[] = [];
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation((_text, options) => {
    codes.push((options as { code: string }).code);
  });
  onTestFinished(() => spy.mockRestore());
  return codes;
}

async function ordersOf(db: Database): Promise<Record<string, unknown>> {
  const entries = await collect(db.collection('orders').scan());
  return Object.fromEntries(entries.map(({ key, value }) => [key, value]));
}

async function filesIn(directory: string): Promise<string[]> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true });
  return entries.filter((entry) => entry.isFile()).map(({ name, parentPath }) => join(parentPath, name));
}

test('an encrypted archive brings back every kind of data, as of a moment and as of the close, and a restored database goes on with it', async () => {
  const root = await temporaryDirectory();
  const at = (name: string) => join(root, name);
  const keyFile = at('key');
  await writeFile(keyFile, `${'k'.repeat(64)}\n`);
  const archive = { url: at('archive'), keyFile };
  const warnings = warningCodes();
  const first = { customer: 'a secret name', note: 'long'.repeat(1_000) };

  const db = await openAt(at('data'), { archive });
  const orders = db.collection('orders');
  await orders.createIndex('byCustomer', { on: 'customer' });
  await orders.put('1', first);
  await db.transaction(async (tx) => {
    tx.put('count', '1');
    tx.in(db.queue('mails')).add('confirm 1');
  });
  const beforeMistake = await moment();
  await orders.delete('1');
  await orders.put('2', { customer: 'b' }, { ttlMs: 3_600_000 });
  await db.config.set('limits', 'ten');
  await db.put('raw', 'last');
  expect(await db.metrics()).toMatch(/^flotilla_archive_lag_seconds \d/m);
  await db.close();
  const afterClose = await moment();
  for (const file of await filesIn(archive.url)) expect(await readFile(file, 'latin1')).not.toContain('secret');

  await expect(restore(archive.url, at('x'))).rejects.toMatchObject({ code: 'wrongKey' });
  await expect(restore(archive.url, at('x'), { keyFile, at: '1d' })).rejects.toMatchObject({ code: 'noSuchTime' });
  await expect(restore(archive.url, at('data'), { keyFile })).rejects.toMatchObject({ code: 'restoreRefused' });
  expect((await readdir(root)).sort()).toEqual(['archive', 'data', 'key']);

  await mkdir(at('past'));
  expect(await restore(archive.url, at('past'), { keyFile, at: beforeMistake })).toMatchObject({ at: beforeMistake });
  const past = await openAt(at('past'), { archive });
  expect(await ordersOf(past)).toEqual({ 1: first });
  expect(await past.collection('orders').checkIndex('byCustomer')).toMatchObject({ faults: [] });
  expect(await (await past.snapshot()).get('count')).toBe('1');
  expect(await past.queue('mails').counts()).toMatchObject({ waiting: 1 });
  await past.collection('orders').put('3', { customer: 'c' });
  await past.close();

  const { notes } = await restore(archive.url, at('end'), { keyFile, at: afterClose });
  expect(await ordersOf(await openAt(at('end')))).toEqual({ 2: { customer: 'b' } });
  expect(notes).toEqual([]);
  await restore(archive.url, at('successor'), { keyFile });
  expect(await ordersOf(await openAt(at('successor')))).toEqual({ 1: first, 3: { customer: 'c' } });
  const others = warnings.filter((code) => code !== 'FLOTILLA_RESTORE_NOTE' && code !== 'FLOTILLA_ARCHIVE_BEHIND');
  expect(others).toEqual(['FLOTILLA_ARCHIVE_NOTE']);
});

test('nothing is missing after close, raw keys included, and another database is refused', async () => {
  const root = await temporaryDirectory();
  const archive = join(root, 'archive');
  const warnings = warningCodes();
  const db = await openAt(join(root, 'data'), { archive });
  await db.collection('orders').put('2', 'two', { ttlMs: 3_600_000 });
  await db.config.set('limits', 'ten');
  await db.put('raw', 'last');
  await db.backup(join(root, 'file'));
  await db.close();
  const files = await filesIn(archive);
  await (await openAt(join(root, 'data'), { archive })).close();
  // One file tells of the opening, and one of the close.
  expect(await filesIn(archive)).toHaveLength(files.length + 2);
  await expect(openAt(join(root, 'other'), { archive })).rejects.toMatchObject({ code: 'archiveInUse' });

  for (const source of ['archive', 'file']) {
    await restore(join(root, source), join(root, `from ${source}`));
    const restored = await openAt(join(root, `from ${source}`));
    expect(await restored.collection('orders').getEntry('2')).toMatchObject({
      value: 'two',
      expiresAt: expect.any(Date),
    });
    expect(await restored.config.get('limits')).toMatchObject({ value: 'ten' });
    expect(await restored.get('raw')).toBe('last');
  }
  expect(warnings).toEqual([]);

  await cp(archive, join(root, 'copy'), { recursive: true });
  const last = (await filesIn(join(root, 'copy', 'changes'))).sort().at(-1) as string;
  await writeFile(last, 'torn');
  await expect(restore(join(root, 'copy'), join(root, 'x'))).rejects.toThrow(`${last} is damaged`);
});

test('a database beyond the size of a small one archives its raw keys at the cost of their changes', async () => {
  const root = await temporaryDirectory();
  const archive = join(root, 'archive');
  const longKey = 'k'.repeat(8 * 1024);
  const large = await openAt(join(root, 'data'));
  for (let count = 0; count < 18; count += 1) await large.put(`picture ${count}`, randomBytes(1024 * 1024));
  for (const key of ['kept', 'deleted', 'deleted unseen']) await large.put(key, 'old');
  await large.close();
  await (await openAt(join(root, 'data'), { archive })).close();
  const sizeOf = async (): Promise<number> =>
    (await Promise.all((await filesIn(archive)).map((file) => stat(file)))).reduce((sum, { size }) => sum + size, 0);
  const before = await sizeOf();

  const unarchived = await openAt(join(root, 'data'));
  await unarchived.delete('deleted unseen');
  await unarchived.close();
  const db = await openAt(join(root, 'data'), { archive });
  await db.put(longKey, 'new');
  await db.delete('deleted');
  await db.close();
  expect((await sizeOf()) - before).toBeLessThan(100_000);

  expect(await restore(archive, join(root, 'restored'))).toMatchObject({ notes: [] });
  const restored = await openAt(join(root, 'restored'));
  const values = await Promise.all(['kept', 'deleted', 'deleted unseen', longKey].map((key) => restored.get(key)));
  expect(values).toEqual(['old', undefined, undefined, 'new']);
});

test('a file in the place of the archive is a mistake, and no outage', async () => {
  const root = await temporaryDirectory();
  await writeFile(join(root, 'file'), '');
  for (const archive of [join(root, 'file'), join(root, 'file', 'below')]) {
    await expect(openAt(join(root, 'data'), { archive })).rejects.toMatchObject({ code: 'invalidSetting' });
  }
});

test.each([
  ['ignores If-None-Match', 200, /ignores conditional writes/],
  ['does not implement If-None-Match', 501, /conditional writes/],
])('a server that %s is refused, and the directory stays empty', async (_, status, message) => {
  const server = createServer((request, response) => {
    response.statusCode = request.method === 'PUT' ? status : 200;
    request.resume().on('end', () => response.end('<ListBucketResult></ListBucketResult>'));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('AWS_ENDPOINT_URL_S3', `http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'id');
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'secret');
  const root = await temporaryDirectory();
  for (const options of [{}, { shared: true }, { listen: '127.0.0.1:0' }]) {
    const opening = openAt(join(root, 'var', 'data'), { ...options, archive: 's3://bucket/shop' });
    await expect(opening).rejects.toThrow(message);
    expect(await readdir(root)).toEqual([]);
  }
  await mkdir(join(root, 'history'));
  await expect(openAt(root, { archive: 's3://bucket/shop' })).rejects.toThrow(message);
  expect(await readdir(root)).toEqual(['history']);
});

test.each([
  ['a shared directory', { shared: true }],
  ['a node inside the program', { listen: '127.0.0.1:0' }],
])('the archive of %s has the last write when close has ended', async (_, options) => {
  const root = await temporaryDirectory();
  const archive = join(root, 'archive');
  const reopen = () => openAt(join(root, 'data'), { ...options, archive });
  const first = await reopen();
  const writer = 'shared' in options ? await reopen() : first;
  await writer.collection('orders').put('1', 'one');
  await writer.close();
  await restore(archive, join(root, 'restored'));
  expect(await ordersOf(await openAt(join(root, 'restored')))).toEqual({ 1: 'one' });
});

test('an archive in S3', async ({ skip }) => {
  const weed = S3Server.find(process.env['PATH']);
  if (weed === undefined) return skip(S3Server.advice);
  const root = await temporaryDirectory();
  await using server = await S3Server.start(weed, join(root, 's3'));
  onTestFinished(() => void vi.unstubAllEnvs());
  for (const [name, value] of Object.entries(server.variables)) vi.stubEnv(name, value);
  const archive = `s3://${server.bucket}/shop & søn/a+b`;

  const db = await openAt(join(root, 'data'), { archive });
  await db.collection('orders').put('1', 'one');
  await db.close();
  await expect(openAt(join(root, 'other'), { archive })).rejects.toMatchObject({ code: 'archiveInUse' });
  await restore(archive, join(root, 'restored'));
  expect(await ordersOf(await openAt(join(root, 'restored')))).toEqual({ 1: 'one' });

  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'a wrong secret');
  const denial = restore(archive, join(root, 'x'));
  await expect(denial).rejects.toMatchObject({
    code: 'archiveDenied',
    message: expect.stringMatching(/403 SignatureDoesNotMatch$/),
  });

  const { AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: secret } = server.variables;
  await writeFile(join(root, 'keys'), `[default]\r\naws_access_key_id=${id}\r\naws_secret_access_key=${secret}\r\n`);
  for (const name of ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY', 'AWS_PROFILE']) vi.stubEnv(name, '');
  vi.stubEnv('AWS_SHARED_CREDENTIALS_FILE', join(root, 'keys'));
  await restore(archive, join(root, 'by a file'));
});
