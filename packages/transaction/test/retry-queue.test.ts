import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { RetryQueue } from '../src/client/retry-queue.ts';

/** Retries are named by their keys, which are single letters. */
async function queueUp(...names: string[]) {
  const world = new SimulatedWorld(1);
  const queue = new RetryQueue(world.createRuntime('client').timers);
  const turns = new Map<string, () => void>();
  const enter = (name: string) =>
    void queue
      .enter(
        [...name].map((key) => Buffer.from(key)),
        100,
      )
      .then((leave) => turns.set(name, leave));
  const after = async (ms: number) => {
    await world.advance(ms);
    return [...turns.keys()];
  };
  names.forEach(enter);
  await after(1);
  return { turns, enter, after };
}

test('a retry runs once all its keys are free, and holds nobody up while it waits', async () => {
  const { turns, after } = await queueUp('ab', 'bc', 'cd');
  turns.get('ab')!();
  expect(await after(1)).toEqual(['ab', 'cd']);
  turns.get('cd')!();
  expect(await after(1)).toEqual(['ab', 'cd', 'bc']);
});

test('a retry that has waited too long runs, and neither frees nor takes a key', async () => {
  const { turns, enter, after } = await queueUp('a', 'ab');
  expect(await after(100)).toEqual(['a', 'ab']);
  enter('ac');
  turns.get('ab')!();
  expect(await after(1)).toEqual(['a', 'ab']);
  turns.get('a')!();
  expect(await after(1)).toEqual(['a', 'ab', 'ac']);
});
