import { once } from 'node:events';
import type { Worker } from 'node:worker_threads';
import { expect, onTestFinished, test, vi } from 'vitest';
import { connect } from '../src/index.ts';
import { closedAfterTest, startNode } from './databases.ts';

test('a lock is kept by a thread whose clock started later than that of its owner, as on Bun and Deno', async () => {
  const db = closedAfterTest(await connect((await startNode()).addresses.scheduler));
  const { bigint } = process.hrtime;
  const hourAhead = vi.spyOn(process.hrtime, 'bigint').mockImplementation(() => bigint() + 3_600_000_000_000n);
  onTestFinished(() => hourAhead.mockRestore());
  const ready = once(process, 'worker').then(([thread]) => once(thread as Worker, 'message'));
  await using lock = await db.locks.acquire('job', { ttlMs: 60_000 });
  await ready;
  await lock.renew();
  expect(lock.isHeld).toBe(true);
  // The ttl, less the safety margin.
  expect(lock.ttl()).toBeLessThanOrEqual(59_000);
});
