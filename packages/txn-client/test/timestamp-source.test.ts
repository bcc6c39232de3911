import { nextTurn, SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { TimestampSource } from '../src/time/timestamp-source.ts';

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

test('a scheduler in the process serves 64 callers of a turn at once, and nobody overtakes those who wait', async () => {
  const world = new SimulatedWorld(1);
  const { timers } = world.createRuntime('client');
  let last = 0;
  const timestampsAtOnce = (count: number) => {
    last += count;
    return { physical: 1, logical: last, leadMs: undefined };
  };
  const source = new TimestampSource(
    { allocateTimestamps: async (count) => timestampsAtOnce(count), timestampsAtOnce },
    timers,
  );
  const served = Array.from({ length: 65 }, () => source.atOnce(1));
  expect(served.map((timestamp) => timestamp !== undefined)).toEqual([...Array(64).fill(true), false]);
  const play = async () => {
    const waiting = source.next();
    const beside: unknown[] = [];
    timers.defer(() => beside.push(source.atOnce(1)));
    await waiting;
    beside.push(source.atOnce(1));
    await timers.sleep(1);
    return [beside, source.atOnce(1)! - (await waiting)];
  };
  const played = play();
  await world.runUntilIdle();
  expect(await played).toEqual([[undefined, undefined], 1n]);
});
