import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { RetryQueue } from '../src/client/retry-queue.ts';

/** Retries are named by their keys, which are single letters. A retry holds its keys for 100 ms at most. */
function queueUp(...names: string[]) {
  const world = new SimulatedWorld(1);
  const queue = new RetryQueue(world.createRuntime('client').timers, 100);
  const permits = Object.fromEntries(names.map((name) => [name, queue.permit()]));
  const ran: string[] = [];
  const enter = (name: string) => {
    const keys = [...name].map((key) => Buffer.from(key));
    void permits[name]!.acquire(keys).then(() => ran.push(name));
  };
  const ranWithin = async (ms: number) => {
    await world.advance(ms);
    return ran.splice(0);
  };
  names.forEach(enter);
  return { enter, leave: (name: string) => permits[name]!.release(), ranWithin };
}

test('a retry runs once all its keys are free, and is not overtaken while it waits', async () => {
  const { leave, ranWithin } = queueUp('ab', 'bc', 'cd', 'e');
  expect(await ranWithin(1)).toEqual(['ab', 'e']);
  leave('ab');
  expect(await ranWithin(1)).toEqual(['bc']);
  leave('bc');
  expect(await ranWithin(1)).toEqual(['cd']);
});

test('the oldest retry goes first, also after it has lost again', async () => {
  const { enter, leave, ranWithin } = queueUp('ab', 'bc', 'ac');
  enter('ab');
  expect(await ranWithin(1)).toEqual(['ab', 'ab']);
  leave('ab');
  expect(await ranWithin(1)).toEqual(['bc']);
});

test('keys that are held too long pass to the next retry alone, and their late release frees nothing', async () => {
  const { leave, ranWithin } = queueUp('a', 'ab', 'ac');
  expect(await ranWithin(150)).toEqual(['a', 'ab']);
  leave('a');
  expect(await ranWithin(1)).toEqual([]);
});

test('a retry that leaves stops waiting and takes no key', async () => {
  const { leave, ranWithin } = queueUp('a', 'ab', 'ac');
  leave('ab');
  expect(await ranWithin(1)).toEqual(['a', 'ab']);
  leave('a');
  expect(await ranWithin(1)).toEqual(['ac']);
});

test('when many retries of one key give up together, each costs a few looks at the keys', () => {
  const queue = new RetryQueue(new SimulatedWorld(1).createRuntime('client').timers, 100);
  const permits = Array.from({ length: 500 }, () => queue.permit());
  for (const permit of permits) void permit.acquire([Buffer.from('a')]);
  const { get } = Map.prototype;
  let looks = 0;
  Map.prototype.get = function (key) {
    looks += 1;
    return get.call(this, key);
  };
  try {
    for (const permit of permits) permit.release();
  } finally {
    Map.prototype.get = get;
  }
  expect(queue.isTaken(Buffer.from('a'))).toBe(false);
  expect(looks).toBeLessThan(10 * permits.length);
});
