import { once } from 'node:events';
import { describe, expect, test } from 'vitest';
import * as z from 'zod';
import type { Election, Leader, Leadership, Registration, TypedConfigWatch } from '../../src/index.ts';
import { databases } from '../databases.ts';

describe.each(databases.filter(([name]) => name !== 'on disk'))('%s', (_name, openDatabase) => {
  test('election.run leads again after a loss, and ends with its function or with the database', async () => {
    const db = await openDatabase();
    const { backend } = db.coordinator;
    const election: Election = db.election('invoicer');
    const leaders: (Leader | undefined)[] = [];
    const lead = async (signal: AbortSignal, leadership: Leadership) => {
      await db.transaction(async (tx) => tx.fence(leadership));
      if (leaders.push(await election.leader()) === 2) return;
      const lost = once(signal, 'abort');
      for (const leaseId of await backend.leases()) await backend.revokeLease(leaseId);
      await Promise.allSettled([leadership.renew(), lost]);
    };
    await election.run(lead, { value: 'nœud' });
    expect(leaders.map((leader) => leader?.text)).toEqual(['nœud', 'nœud']);
    expect(await election.leader()).toBeUndefined();

    const close = async (signal: AbortSignal) => {
      expect(await election.leader()).toHaveProperty('text', undefined);
      await Promise.all([once(signal, 'abort'), db.close()]);
      await db.get('late');
    };
    await election.run(close, { value: Uint8Array.of(0xff) });
  });

  test('a typed watch gives what get would give, now and after each change', async () => {
    const config = (await openDatabase()).config.namespace('shop');
    const price = config.typed('price', z.number());
    const first = await price.set(1, { author: 'ada' });
    const invalid: string[] = [];
    const strict: TypedConfigWatch<number> = price.watch();
    const lenient = price.watch({ onInvalid: ({ code }) => invalid.push(code) });
    for (const watch of [strict, lenient]) expect((await watch.next()).value).toEqual(first);
    await config.delete('price');
    await config.set('price', '"free"');
    const last = await price.set(2, { comment: 'dearer' });
    for (const watch of [strict, lenient]) expect(await watch.next()).toEqual({ done: false, value: undefined });
    await expect(strict.next()).rejects.toMatchObject({ code: 'validation' });
    expect((await lenient.next()).value).toEqual(last);
    expect(invalid).toEqual(['validation']);
    expect((await Promise.all([lenient.next(), lenient.close()]))[0].done).toBe(true);

    const stop = new AbortController();
    const absent = config.typed('absent', z.number()).watch({ signal: stop.signal });
    expect(await absent.next()).toEqual({ done: false, value: undefined });
    stop.abort();
    expect((await absent.next()).done).toBe(true);
  });

  test('a registration takes its ttl', async () => {
    const db = await openDatabase();
    const register = (ttlMs?: number): Promise<Registration> =>
      db.services.register(
        { name: 'api', instanceId: `i${ttlMs}`, address: '127.0.0.1:8080' },
        { ttlMs, check: 'none' },
      );
    const ttlOf = async ({ leaseId }: Registration) =>
      (await db.coordinator.backend.leaseStatus(leaseId!)).grantedTtlMs;
    expect(await ttlOf(await register(17_000))).toBe(17_000);
    expect(await ttlOf(await register())).toBe(30_000);
    await expect(register(0)).rejects.toThrow('ttlMs must be');
  });
});
