import { nextTurn, SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { TimestampSource } from '../src/timestamp-source.ts';

test('the timestamps of two answers that come together both count as just given, until the next turn', async () => {
  const world = new SimulatedWorld(1);
  const { timers } = world.createRuntime('client');
  const answered = timers.sleep(10);
  let requests = 0;
  const allocateTimestamps = async () => {
    requests += 1;
    const timestamp = { physical: requests, logical: 0, leadMs: undefined };
    await answered;
    return timestamp;
  };
  const source = new TimestampSource({ allocateTimestamps }, timers);
  const ask = async (afterMs: number) => {
    await timers.sleep(afterMs);
    const timestamp = await source.next();
    const atOnce = source.isJustGiven(timestamp);
    await nextTurn(timers);
    return [atOnce, source.isJustGiven(timestamp)];
  };
  const seen = Promise.all([ask(0), ask(5)]);
  await world.runUntilIdle();
  expect(await seen).toEqual([
    [true, false],
    [true, false],
  ]);
  expect(requests).toBe(2);
});
