import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { Semaphore } from '../src/semaphore.ts';

/** Asks for a permit of each weight. `ended` tells the positions of those whose wait is over. */
function ask(semaphore: Semaphore, weights: readonly number[]) {
  const over: number[] = [];
  const permits = weights.map((weight, at) => {
    const permit = semaphore.acquire(undefined, weight);
    void Promise.resolve(permit.wait).then(() => over.push(at));
    return permit;
  });
  const ended = async () => {
    await setImmediate();
    return over.splice(0);
  };
  return { permits, ended };
}

test('light permits are held side by side, and none overtakes a heavy one', async () => {
  const { ended, permits } = ask(new Semaphore(4), [1, 2, 4, 1]);
  expect(await ended()).toEqual([0, 1]);
  permits[0]!.release();
  expect(await ended()).toEqual([]);
  permits[1]!.release();
  expect(await ended()).toEqual([2]);
  permits[2]!.release();
  expect(await ended()).toEqual([3]);
});

test('a permit above the capacity is held alone, and a second release gives nothing back', async () => {
  const { ended, permits } = ask(new Semaphore(2), [1, 5, 1]);
  permits[0]!.release();
  permits[0]!.release();
  expect(await ended()).toEqual([0, 1]);
});

test('a permit that is released while it waits lets those behind it through', async () => {
  const { ended, permits } = ask(new Semaphore(2), [1, 2, 1, 1]);
  permits[1]!.release();
  expect(await ended()).toEqual([0, 1, 2]);
});

test('a higher capacity grants waiting permits', async () => {
  const semaphore = new Semaphore(1);
  const { ended } = ask(semaphore, [1, 1, 1]);
  semaphore.capacity = 2;
  expect(await ended()).toEqual([0, 1]);
});

test('keys do not wait for each other, and failed work frees its key', async () => {
  const mutex = new Semaphore<string>(1);
  const held = mutex.acquire('a');
  const failing = mutex.run('a', () => Promise.reject(new Error('failed')));
  expect(await mutex.run('b', async () => 'done')).toBe('done');
  expect([mutex.isTaken('a'), mutex.isTaken('b')]).toEqual([true, false]);
  held.release();
  await expect(failing).rejects.toThrow('failed');
  expect(mutex.isTaken('a')).toBe(false);
});
