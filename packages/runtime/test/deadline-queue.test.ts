import { expect, test, vi } from 'vitest';
import { DeadlineQueue, SimulatedWorld } from '../src/index.ts';

function queueUp() {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('client');
  const ended: { readonly call: number; readonly endMs: number }[] = [];
  const queue = new DeadlineQueue<number>(runtime, (call) => ended.push({ call, endMs: world.nowMs }));
  return { ended, queue, runtime, world };
}

test('each call that stays ends at its own time, and those of one time in the order of their arrival', async () => {
  const { ended, queue, runtime, world } = queueUp();
  const startMs = runtime.clock.monotonicMs();
  const calls = Array.from({ length: 500 }, (_, call) => ({ call, endMs: runtime.random.integer(1, 100) }));
  const places = calls.map(({ call, endMs }) => queue.add(call, startMs + endMs));
  for (const place of [...places, ...places]) if (place.call % 3 === 0) queue.delete(place);
  await world.runUntilIdle();
  expect(ended).toEqual(calls.filter(({ call }) => call % 3 !== 0).sort((one, other) => one.endMs - other.endMs));
});

test('calls that come and go one after another share one timer', () => {
  const { queue, runtime } = queueUp();
  const after = vi.spyOn(runtime.timers, 'after');
  for (let call = 0; call < 100; call += 1) queue.delete(queue.add(call, runtime.clock.monotonicMs() + 1_000 + call));
  expect(after).toHaveBeenCalledOnce();
});

test('close ends all calls, also those without an end, and leaves no timer', async () => {
  const { ended, queue, runtime, world } = queueUp();
  queue.add(1, Number.POSITIVE_INFINITY);
  queue.add(2, runtime.clock.monotonicMs() + 50);
  queue.close();
  await world.runUntilIdle();
  expect(ended.map(({ call }) => call)).toEqual([2, 1]);
  expect(world.nowMs).toBe(0);
});
