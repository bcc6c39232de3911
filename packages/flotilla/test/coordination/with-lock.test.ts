import { once } from 'node:events';
import type { Lock } from '@flotilla/coordination';
import { expect, test } from 'vitest';
import { open } from '../../src/index.ts';

test('withLock holds the lock while the function runs, and releases it however the function ends', async () => {
  await using db = await open();
  expect(await db.locks.withLock('job', async () => (await db.locks.tryAcquire('job')) ?? 'taken')).toBe('taken');
  await expect(db.locks.withLock('job', () => Promise.reject(new Error('mine')))).rejects.toThrow('mine');
  await expect(db.locks.withLock('job', (lock: Lock) => lock.release())).resolves.toBeUndefined();
  expect((await db.locks.tryAcquire('job'))?.isHeld).toBe(true);
});

test('withLock rejects when the lock was lost while the function ran', async () => {
  await using db = await open();
  const { backend } = db.coordinator;
  const run = db.locks.withLock('job', async (lock: Lock) => {
    const lost = once(lock.signal, 'abort');
    for (const leaseId of await backend.leases()) await backend.revokeLease(leaseId);
    await lock.renew().catch(() => {});
    await lost;
  });
  await expect(run).rejects.toThrow('is not held any more');
});
