import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { open } from '../../src/index.ts';

test('a get right after a turn of the event loop waits for no other turn, and one after a pause does', async () => {
  await using db = await open();
  // Coordination answers once its region has been split off, so that no split disturbs the gets.
  await db.config.get('none');
  await db.put('ship', 'Endurance');
  // The next tick comes after all microtasks, and before anything that the event loop runs.
  const getOrWait = () => Promise.race([new Promise((resolve) => process.nextTick(resolve, 'waits')), db.get('ship')]);
  const stoppedMs = performance.now();
  const clock = vi.spyOn(performance, 'now').mockReturnValue(stoppedMs);
  onTestFinished(() => clock.mockRestore());
  await db.get('ship');
  await setImmediate();
  expect(await getOrWait()).toBe('Endurance');
  clock.mockReturnValue(stoppedMs + 5);
  expect(await getOrWait()).toBe('waits');
});

test('gets in a loop do not starve the write that they wait for', async () => {
  await using db = await open();
  for (const keys of [db, db.collection('flags', { values: 'text' })]) {
    await keys.put('flag', 'down');
    const raised = keys.put('flag', 'up');
    let gets = 0;
    while (gets < 1_000_000 && (await keys.get('flag')) === 'down') gets += 1;
    expect(gets).toBeLessThan(1_000_000);
    await raised;
  }
});
