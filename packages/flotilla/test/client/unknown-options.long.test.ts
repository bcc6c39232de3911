import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { runInNewContext } from 'node:vm';
import { AtomicCounter, Barrier, create, DoubleBarrier, runTransaction, Semaphore } from '@flotilla/coordination';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { connect, open, restore } from '../../src/index.ts';
import { closedAfterTest, collect, startNode, temporaryDirectory } from '../databases.ts';

const { signal } = new AbortController();
const limits = { signal, timeoutMs: 60_000 };
const abortable = { signal };
const instance = { name: 'web', instanceId: '1', address: '127.0.0.1:1' };
const ofOtherRealm = runInNewContext('(options) => ({ ...options })') as <Options>(options: Options) => Options;

/** Shows that a call rejects each mistake with an error of this code or class, and then makes the call with the right options. */
function checkerFor(kind: string) {
  return async <const Options extends object, Result>(options: Options, call: (given: Options) => Promise<Result>) => {
    const mistakes = [
      [{ ...options, surprise: 1 }, "unknown option 'surprise'"],
      ['acme/', 'expected an object of options'],
      [[], 'expected an object of options'],
      [Promise.resolve(options), 'a promise'],
      [new Map(Object.entries(options)), 'an instance of Map'],
    ] as const;
    for (const [mistake, text] of mistakes) {
      const error = await call(mistake as never).then(
        () => new Error('accepted'),
        (thrown: Error & { code?: string }) => thrown,
      );
      expect(error.message, String(call)).toContain(text);
      expect('code' in error ? error.code : error.name, String(call)).toBe(kind);
    }
    return call(ofOtherRealm(options));
  };
}
const [invalid, validation, typeError] = [
  checkerFor('invalidArgument'),
  checkerFor('validation'),
  checkerFor('TypeError'),
];

test('the calls of keys, transactions and queues refuse what is no option of theirs', async () => {
  const node = await startNode();
  const db = closedAfterTest(await typeError(limits, (o) => connect(node.addresses.scheduler, o)));
  await invalid(limits, (o) => db.put('k', 'v', o));
  await invalid(limits, (o) => db.get('k', o));
  await typeError({ prefix: 'k', reverse: true, limit: 1 }, (o) => collect(db.scan(o)));
  await invalid(limits, (o) => collect(db.scan({}, o)));
  await invalid(limits, (o) => db.delete('k', o));
  await invalid(limits, (o) => db.deletePrefix('k', o));
  await invalid(limits, (o) => db.ready(o));
  await invalid(limits, (o) => db.metrics(o));
  await invalid(limits, (o) => db.collections(o));
  await invalid(limits, (o) => db.queues(o));
  const file = join(await temporaryDirectory(), 'backup');
  await invalid(limits, (o) => db.backup(file, o));
  await typeError(abortable, (o) => restore(file, `${file}-copy`, o));

  const client = closedAfterTest(node.createClient());
  const [key, batch] = [Buffer.from('k'), { ...limits, concurrency: 2, onProgress() {} }];
  await invalid(batch, (o) => client.putMany([{ key, value: key }], o));
  await invalid(batch, (o) => client.getMany([key], o));
  await invalid(batch, (o) => client.deleteMany([key], o));
  await invalid(limits, (o) => client.storeReports(o));

  const [notes, mails] = [db.collection('notes'), db.queue('mails')];
  await invalid(limits, (o) => notes.put('k', 1, o));
  await invalid(limits, (o) => notes.batch([], o));
  await invalid(limits, (o) => notes.page({}, o));
  await invalid(limits, (o) => mails.add(1, o));
  await invalid(limits, (o) => mails.counts(o));
  for (const call of [mails.list, mails.failed]) await invalid({}, async (o) => Reflect.apply(call, mails, [{}, o]));
  await invalid({ ...limits, attempts: 2, isolation: 'serializable' }, (o) => db.transaction(async () => {}, o));
  const tx = await invalid(limits, (o) => db.begin(o));
  await invalid({ waitMs: 1_000 }, (o) => tx.getForUpdate('k', o));
  await invalid({ reverse: true }, async (o) => collect(tx.scan(o)));
  await invalid({}, async (o) => Reflect.apply(tx.scan, tx, [{}, o]));
  await invalid({}, async (o) => Reflect.apply(tx.put, tx, ['k', 'v', o]));
  await typeError(limits, (o) => tx.rollback(o));
  const other = await db.begin();
  await invalid({}, (o) => Reflect.apply(other.commit, other, [o]));
  const view = (await invalid({ agoMs: 0 }, (o) => db.snapshot(o))).in(notes);
  await invalid({}, (o) => Reflect.apply(view.get, view, ['k', o]));
  await typeError(limits, (o) => db.close(o));
});

test('the calls of coordination refuse what is no option of theirs', async () => {
  const db = closedAfterTest(await open());
  await validation(limits, (o) => db.ping(o));
  const locking = { ...limits, ttlMs: 60_000, owner: 'me' };
  const lock = await validation(locking, (o) => db.locks.acquireReentrant('a', o));
  await validation(abortable, (o) => lock.renew(30_000, o));
  await validation({ leaseId: 0n }, (o) => lock.guardedPut('k', 'v', o));
  await typeError(abortable, (o) => lock.release(o));
  await validation(locking, (o) => db.locks.acquire('b', o));
  await validation(locking, (o) => db.locks.tryAcquire('c', o));
  await validation(locking, (o) => db.locks.acquireAll(['d', 'e'], o));
  await validation(locking, (o) => db.locks.withLock('f', () => {}, o));
  const election = db.election('e');
  const leadership = await validation({ ...limits, ttlMs: 60_000 }, (o) => election.campaign('me', o));
  await validation(abortable, (o) => leadership.proclaim('again', o));
  await validation(limits, (o) => election.leader(o));

  const write = { ...limits, author: 'me', comment: 'why' };
  const { version } = await validation({ ...write, version: 0n, metadata: {} }, (o) => db.config.set('k', '1', o));
  await validation(limits, (o) => db.config.get('k', o));
  await validation(limits, (o) => db.config.list('', o));
  await validation(limits, (o) => db.config.diff('k', version, version, o));
  await validation({ ...write, version }, (o) => db.config.rollback('k', version, o));
  await validation({ initial: true }, async (o) => db.config.watch('k', o).close());
  await validation({ type: 'set', key: 'k', value: '2' }, (o) => db.config.transact([o]));
  await validation(write, (o) => db.config.delete('k', o));

  const registration = await validation({ check: 'none' }, (o) => db.services.register(instance, o));
  await validation(abortable, (o) => registration.setDraining(false, o));
  await validation({ maxAgeMs: 0 }, (o) => db.services.discover('web', o));
  await validation(abortable, (o) => db.services.names(o));

  const { backend } = db.coordinator;
  const parts = { backend, runtime: createSystemRuntime({ logger: silentLogger }) };
  await invalid({ key: Buffer.from('k') }, (o) => backend.range(o));
  await invalid(limits, (o) => backend.leases(o));
  const put = { type: 'put', key: Buffer.from('k'), lease: 1n } as const;
  await expect(backend.transact({ compare: [], success: [put] })).rejects.toThrow("Did you mean 'leaseId'?");
  await validation(limits, (o) => new AtomicCounter('n', parts).add(1n, o));
  await validation(limits, (o) => new Barrier('b', parts).wait(o));
  const participant = await validation(limits, (o) => new DoubleBarrier('d', 1, parts).enter(o));
  await validation(limits, (o) => participant.leave(o));
  await (await validation(locking, (o) => new Semaphore('s', 1, parts).tryAcquire(o)))?.release();
  await validation({ runtime: parts.runtime }, (o) => runTransaction(backend, () => {}, o));
  const configError = checkerFor('invalidConfig');
  closedAfterTest(await configError({ backend }, (o) => create(o)));
  await expect(create({ backend, tls: { cacert: 'x' } as object })).rejects.toThrow("tls: unknown option 'cacert'");
});

test('the usual slips of plain JavaScript change nothing, and are told what to write', async () => {
  const directory = await temporaryDirectory();
  const opening = (archive: object) => open(join(directory, 'data'), { archive: { url: directory, ...archive } });
  await expect(opening({ keyfile: 'key' })).rejects.toThrow("Did you mean 'keyFile'?");
  await expect(opening({ keyFile: undefined })).rejects.toThrow('leave it out for an archive in the clear');
  expect(await readdir(directory)).toEqual([]);
  // biome-ignore lint/suspicious/noExplicitAny: a program without types.
  const db: any = closedAfterTest(await typeError(limits, (o) => open(':memory:', o)));
  await db.put('k', 'old');
  for (const options of [{ ttlMs: 5 }, { ifVersion: null }])
    await expect(db.put('k', 'new', options)).rejects.toThrow('db.collection(name)');
  expect(await db.get('k')).toBe('old');
  await expect(collect(db.scan('acme/'))).rejects.toThrow("write { prefix: 'acme/' }");
  await expect(db.locks.acquire('job', () => {})).rejects.toThrow('locks.withLock(name, fn)');
  expect(await db.locks.tryAcquire('job')).toBeDefined();
  const body = async (tx: typeof db) => tx.put('k', 'v', { ttlMs: 5 });
  await expect(db.transaction(body)).rejects.toThrow('tx.in(collection).put');
  await expect(db.transaction(body, { isolationLevel: 'serializable' })).rejects.toThrow("Did you mean 'isolation'?");
});
