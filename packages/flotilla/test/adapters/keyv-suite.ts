import Keyv from 'keyv';
import Keyv5 from 'keyv-5';
import { describe, expect, test, vi } from 'vitest';
import type { Database } from '../../src/index.ts';
import FlotillaKeyv from '../../src/keyv.ts';

// Keyv's own suite has no release for Keyv 6, so these tests state the contract, and run it with both versions.

const versions = [
  [6, Keyv],
  [5, Keyv5 as unknown as typeof Keyv],
] as const;

let collections = 0;

/** Declares the tests of the store under each version of Keyv. Each test has a collection of its own. */
export function declareKeyvSuite(name: string, database: () => Database): void {
  describe.each(versions)(`${name}, version %i`, (version, Version) => {
    const begin = () => {
      const name = `keyv-${++collections}`;
      const keyvOf = (namespace?: string) =>
        new Version({ store: new FlotillaKeyv(database(), name), ...(namespace && { namespace }) });
      return { keyvOf, keyv: keyvOf(), stored: database().collection(name, { values: 'text' }) };
    };

    test('values of every kind come back from the collection', async () => {
      const { keyv, keyvOf, stored } = begin();
      const values = ['text', '', ':base64:', 'é"\'\0', 0, false, null, { a: [1] }, Buffer.from([0, 255])];
      for (const [at, value] of values.entries()) expect(await keyv.set(`k${at}`, value)).toBe(true);
      expect(await stored.count()).toBe(values.length);
      for (const [at, value] of values.entries()) expect(await keyvOf().get(`k${at}`)).toEqual(value);
      expect(await keyv.get('absent')).toBeUndefined();
    });

    test('several keys are written, read, tested and deleted', async () => {
      const { keyv } = begin();
      await keyv.setMany(['a', 'b', 'c'].map((key, value) => ({ key, value })));
      expect(await keyv.getMany(['c', 'x', 'a'])).toEqual([2, undefined, 0]);
      expect([await keyv.delete('a'), await keyv.delete('a')]).toEqual([true, false]);
      await keyv.deleteMany(['b']);
      expect(await keyv.hasMany(['a', 'b', 'c'])).toEqual([false, false, true]);
    });

    test('a lifetime becomes the expiry of the entry', async () => {
      const { keyv, stored } = begin();
      const before = Date.now();
      await keyv.set('long', 1, 3_600_000);
      const after = Date.now();
      await keyv.set('short', 1, 20);
      await vi.waitFor(async () => expect(await stored.count()).toBe(1), 30_000);
      expect(await keyv.getMany(['long', 'short'])).toEqual([1, undefined]);
      const [entry] = await Array.fromAsync(stored.scan());
      const expiresAt = (await stored.getEntry(entry!.key))!.expiresAt!.getTime();
      expect(expiresAt).toBeGreaterThan(before + 3_590_000);
      expect(expiresAt).toBeLessThan(after + 3_610_000);
    });

    test('namespaces in one collection are read and cleared apart', async () => {
      const { keyvOf } = begin();
      const [one, other] = [keyvOf('a'), keyvOf('ab')];
      await Promise.all([one.set('x', 1), one.set('y', 2), other.set('x', 3)]);
      expect(await Array.fromAsync(one.iterator())).toEqual([
        ['x', 1],
        ['y', 2],
      ]);
      await one.clear();
      expect([await one.get('x'), await one.get('y'), await other.get('x')]).toEqual([undefined, undefined, 3]);
    });

    test('without a namespace of its own, clear deletes what was written', async () => {
      const { keyv, stored } = begin();
      await keyv.set('x', 1);
      await keyv.clear();
      expect(await stored.count()).toBe(0);
    });

    test('a Keyv with the defaults neither lists nor clears the keys of a namespace', async () => {
      const { keyv, keyvOf } = begin();
      const sessions = keyvOf('sessions');
      await Promise.all([keyv.set('user:1', 1), sessions.set('x', 2)]);
      expect(await Array.fromAsync(keyv.iterator())).toEqual([['user:1', 1]]);
      await keyv.clear();
      expect([await keyv.get('user:1'), await sessions.get('x')]).toEqual([undefined, 2]);
    });

    test('two namespaces share a store only if each clears its own keys', async () => {
      const store = new FlotillaKeyv(database(), `keyv-${++collections}`);
      const one = new Version({ store });
      one.namespace = 'one';
      const second = () => new Version({ store, namespace: 'other' });
      if (version === 5) return expect(second).toThrow('give each Keyv a store of its own');
      const other = second();
      await Promise.all([one.set('x', 1), other.set('x', 2)]);
      await one.clear();
      expect([await one.get('x'), await other.get('x')]).toEqual([undefined, 2]);
    });
  });
}
