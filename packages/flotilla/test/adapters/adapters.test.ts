import Keyv from 'keyv';
import { describe, expect, test, vi } from 'vitest';
import { open } from '../../src/index.ts';
import { FlotillaKeyv } from '../../src/keyv.ts';
import { FlotillaLevel } from '../../src/level.ts';
import { closedAfterTest } from '../databases.ts';

// What the suites of the two libraries do not ask.

describe('FlotillaLevel', () => {
  test('shares its keys with the collection, and finishes its writes before it closes', async () => {
    const db = closedAfterTest(await open());
    const level = new FlotillaLevel<string, object>(db, 'ships', { valueEncoding: 'json' });
    await level.open();
    const written = level.put('Endurance', { masts: 3 });
    await level.close();
    expect(await db.collection('ships').get('Endurance')).toEqual({ masts: 3 });
    await written;
  });

  test('keeps a later write out of a snapshot whose timestamp comes late', async () => {
    const db = closedAfterTest(await open());
    const snapshot = () => new Promise((resolve) => setTimeout(resolve, 50)).then(() => db.snapshot());
    const level = new FlotillaLevel({ collection: db.collection, snapshot }, 'ships');
    await level.put('a', 'old');
    const iterator = level.iterator();
    await level.put('a', 'new');
    expect(await iterator.all()).toEqual([['a', 'old']]);
  });

  test('does not let a failed iterator look finished', async () => {
    const db = closedAfterTest(await open());
    const snapshot = () => Promise.reject(new Error('no timestamp'));
    const level = new FlotillaLevel({ collection: db.collection, snapshot }, 'ships');
    await level.open();
    const iterator = level.iterator();
    await expect(iterator.next()).rejects.toThrow('no timestamp');
    await expect(iterator.next()).rejects.toThrow('no timestamp');
  });

  test('applies batches that race for the same keys, each as a whole', async () => {
    const level = new FlotillaLevel(closedAfterTest(await open()), 'ships');
    const batch = (value: string) => level.batch(['a', 'b'].map((key) => ({ type: 'put', key, value })));
    await Promise.all(Array.from({ length: 50 }, (_, at) => batch(String(at))));
    expect(new Set(await level.values().all()).size).toBe(1);
  });

  test('clears more keys than one piece holds', async () => {
    const level = new FlotillaLevel(closedAfterTest(await open()), 'ships');
    await level.batch(Array.from({ length: 1102 }, (_, at) => ({ type: 'put', key: String(1000 + at), value: '' })));
    await level.clear({ limit: 1100, reverse: true });
    expect(await level.keys().all()).toEqual(['1000', '1001']);
  });
});

describe('FlotillaKeyv', () => {
  test('lets the collection expire a key that Keyv never reads again', async () => {
    const db = closedAfterTest(await open());
    const keyv = new Keyv(new FlotillaKeyv(db, 'cache'));
    const cache = db.collection('cache');
    await keyv.set('long', 1, 3_600_000);
    await keyv.set('short', 1, 20);
    await keyv.set('past', 1, -1);
    await keyv.set('endless', 1, Number.POSITIVE_INFINITY);
    expect((await cache.getEntry('long'))?.expiresAt).toBeInstanceOf(Date);
    await vi.waitFor(async () => expect(await cache.count()).toBe(2), 30_000);
  });

  test('tells one of several deleters that the key existed, and leaves longer keys alone', async () => {
    const keyv = new Keyv(new FlotillaKeyv(closedAfterTest(await open())));
    await keyv.set('a', 1);
    await keyv.set('a\0', 2);
    const answers = await Promise.all(Array.from({ length: 8 }, () => keyv.delete('a')));
    expect(answers.filter(Boolean)).toHaveLength(1);
    expect(await keyv.get(['a', 'a\0'])).toEqual([undefined, 2]);
  });
});

test.each([FlotillaLevel, FlotillaKeyv])('%o says that it takes a database, and no path', (Adapter) => {
  expect(() => new Adapter('./data' as never, 'name')).toThrow('the first argument must be an open database');
});

test('the calls of both adapters are no part of a transaction that makes them', async () => {
  const db = closedAfterTest(await open());
  const [cache, level] = [
    new Keyv({ store: new FlotillaKeyv(db), throwOnErrors: true }),
    new FlotillaLevel(db, 'ships'),
  ];
  const attempts = await db.transaction(async (tx) => {
    await Promise.all([cache.get('a'), cache.has('a'), cache.getMany(['a']), level.get('a'), level.keys().all()]);
    await Promise.all([cache.clear(), level.clear()]);
    await Promise.all([cache.set('a', 1), cache.set('b', 2), level.put('a', '1'), level.put('b', '2')]);
    await Promise.all([cache.delete('b'), level.del('b')]);
    tx.put('done', 'yes');
    return tx.attempt;
  });
  expect([attempts, await cache.getMany(['a', 'b']), await level.keys().all()]).toEqual([1, [1, undefined], ['a']]);
});
