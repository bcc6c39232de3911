import { setImmediate, setTimeout } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { open } from '../src/index.ts';

test('a get right after another waits for no turn of the event loop, and one after a pause does', async () => {
  await using db = await open();
  await db.put('ship', 'Endurance');
  const getOrTurn = () => Promise.race([setImmediate('turned'), db.get('ship')]);
  await vi.waitUntil(async () => (await db.get('ship').then(getOrTurn)) === 'Endurance', {
    timeout: 60_000,
    interval: 1,
  });
  await setTimeout(5);
  expect(await getOrTurn()).toBe('turned');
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
