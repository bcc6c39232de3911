import { SimulatedWorld } from '@flotilla/runtime';
import type { QueueCalls } from '@flotilla/transaction';
import { Registry } from 'prom-client';
import { expect, test } from 'vitest';
import { joinMetrics } from '../src/metrics/collector.ts';
import { registerQueueMetrics } from '../src/metrics/queue-metrics.ts';

/** Queues that take so many milliseconds to be counted, or fail to be. */
function start(queues: Record<string, number | 'fails'>) {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('node');
  const state = { listings: 0, isDown: false };
  const counts = async (name: string) => {
    const ms = queues[name];
    if (typeof ms !== 'number') throw new Error('unreadable');
    await runtime.timers.sleep(ms);
    return { waiting: 7, delayed: 0, active: 0, failed: 0, oldestWaitingMs: 0 };
  };
  const client = {
    queue: (name: string) => ({ counts: () => counts(name) }),
    async queues() {
      state.listings += 1;
      if (state.isDown) throw new Error('no leader');
      return Object.keys(queues);
    },
  };
  const registry = new Registry();
  registerQueueMetrics(registry, client as unknown as QueueCalls, runtime);
  const scrape = async () => {
    const scraping = registry.metrics();
    await world.advance(2_000);
    const text = await scraping;
    const statOf = (name: string) => Number(new RegExp(`^flotilla_collector_${name}\\S+ (.*)`, 'm').exec(text)?.[1]);
    const shown = [...text.matchAll(/^flotilla_queue_jobs\{queue="(\w+)",state="waiting"\} 7$/gm)];
    return { shown: shown.map(([, name]) => name), success: statOf('success'), age: statOf('age') };
  };
  return { scrape, state, world };
}

test('a survey that outlasts its scrape gives what it has, goes on, and serves the next', async () => {
  const { scrape, state, world } = start({ quick: 1, slow: 5_000 });
  expect(await scrape()).toMatchObject({ shown: ['quick'], success: 0 });
  await scrape();
  expect(state.listings).toBe(1);
  await world.advance(6_000);
  expect(await scrape()).toEqual({ shown: ['quick', 'slow'], success: 0, age: 11.5 });
});

test('stats that cannot be renewed say so and stay for some minutes, and those of a queue that is gone do not', async () => {
  const queues: Record<string, number | 'fails'> = { a: 0, b: 0, c: 0 };
  const { scrape, state, world } = start(queues);
  expect(await scrape()).toEqual({ shown: ['a', 'b', 'c'], success: 1, age: 0 });
  queues['b'] = 'fails';
  delete queues['c'];
  expect(await scrape()).toEqual({ shown: ['a', 'b'], success: 0, age: 2 });
  state.isDown = true;
  expect(await scrape()).toEqual({ shown: ['a', 'b'], success: 0, age: 4 });
  await world.advance(300_000);
  expect(await scrape()).toEqual({ shown: [], success: 0, age: 306 });
});

test('joined registries have each metric once', () => {
  const text = (label: string) => `# HELP up Up.\n# TYPE up gauge\nup{of="${label}"} 1\n`;
  expect(joinMetrics('', text('a'), text('# HELP b'))).toBe(`${text('a')}up{of="# HELP b"} 1\n`);
});
