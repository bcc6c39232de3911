import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { LiveFeed } from '../src/http/live-feed.ts';
import type { Topic } from '../src/topic.ts';

function setUp(topic: Partial<Topic> = {}) {
  const world = new SimulatedWorld(1);
  const state = { value: 1 as unknown, reads: 0 };
  const read = async (): Promise<unknown> => {
    state.reads += 1;
    if (state.value instanceof Error) throw state.value;
    return state.value;
  };
  const feed = new LiveFeed('figure', { intervalMs: () => 1_000, read, ...topic }, world.createRuntime('node'));
  const seen: string[] = [];
  const viewer = { isBusy: false, send: (name: string, json: string) => void seen.push(`${name} ${json}`) };
  return { world, state, feed, viewer, seen };
}

test('reads nothing while nobody looks, and once for all who do', async () => {
  const { world, state, feed, viewer, seen } = setUp();
  await world.advance(5_000);
  expect(state.reads).toBe(0);
  const leave = feed.watch(viewer);
  const leaveToo = feed.watch({ ...viewer, send: () => {} });
  await world.advance(2_500);
  expect(state.reads).toBe(3);
  expect(seen).toEqual(['figure 1']);
  leave();
  leaveToo();
  await world.advance(10_000);
  expect([state.reads, feed.hasViewers]).toEqual([3, false]);
});

test('tells what changed, why something cannot be read, and when it can be again', async () => {
  const { world, state, feed, viewer, seen } = setUp();
  feed.watch(viewer);
  await world.advance(500);
  state.value = new Error('the scheduler is away');
  await world.advance(1_000);
  state.value = 1;
  await world.advance(1_000);
  state.value = 2;
  await world.advance(1_000);
  expect(seen).toEqual([
    'figure 1',
    'failure {"topic":"figure","message":"the scheduler is away"}',
    'failure {"topic":"figure","message":""}',
    'figure 2',
  ]);
});

test('gives a slow viewer the newest, told from what it has seen', async () => {
  const tell = (value: unknown, before: unknown) => (before === undefined ? value : `${before} to ${value}`);
  const { world, state, feed, viewer, seen } = setUp({ tell });
  feed.watch(viewer);
  await world.advance(500);
  viewer.isBusy = true;
  state.value = 2;
  await world.advance(1_000);
  state.value = 3;
  await world.advance(1_000);
  viewer.isBusy = false;
  await world.advance(1_000);
  expect(seen).toEqual(['figure 1', 'figure "1 to 3"']);
});

test('says that an answer takes long, and shows it when it comes', async () => {
  const { world, feed, viewer, seen } = setUp({ read: () => new Promise((resolve) => setTimer(resolve)) });
  let answer = (_value: unknown): void => {};
  const setTimer = (resolve: (value: unknown) => void): void => {
    answer = resolve;
  };
  feed.watch(viewer);
  await world.advance(5_000);
  expect(seen).toEqual(['failure {"topic":"figure","message":"the cluster takes long to answer"}']);
  answer(7);
  await world.advance(10);
  expect(seen.slice(1)).toEqual(['failure {"topic":"figure","message":""}', 'figure 7']);
});

test('gives a viewer what it has missed as soon as it has room, without another read', async () => {
  const { world, state, feed, viewer, seen } = setUp();
  viewer.isBusy = true;
  feed.watch(viewer);
  await world.advance(10);
  expect(seen).toEqual([]);
  viewer.isBusy = false;
  feed.catchUp(viewer);
  expect([seen, state.reads]).toEqual([['figure 1'], 1]);
});
