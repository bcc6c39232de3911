import { timestampOf } from '@flotilla/txn-format';
import { expect, test, vi } from 'vitest';
import { historyStart } from '../src/history/history-start.ts';

test('the scheduler is asked again after a failure, and when the client has gone over to a restored cluster', async () => {
  const scheduler = { clusterId: 1, getGcSafePoint: vi.fn(async () => 1_000 * scheduler.clusterId) };
  const start = historyStart(scheduler);
  scheduler.getGcSafePoint.mockRejectedValueOnce(new Error('no leader'));
  await expect(start()).rejects.toThrow('no leader');
  expect([await start(), await start()]).toEqual([timestampOf(1_000, 0), timestampOf(1_000, 0)]);
  expect(scheduler.getGcSafePoint).toHaveBeenCalledTimes(2);
  scheduler.clusterId = 2;
  expect(await start()).toBe(timestampOf(2_000, 0));
});
