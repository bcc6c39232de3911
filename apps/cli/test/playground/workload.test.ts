import { SimulatedWorld } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { Workload } from '../../src/playground/workload.ts';

/** A workload on simulated time, over a collection that can fail and lose keys. */
function startWorkload() {
  const world = new SimulatedWorld(1);
  const cluster = { keys: new Map<string, number>(), isDown: false };
  const collection = {
    put: async (key: string, value: number) => {
      if (cluster.isDown) throw new Error('no leader');
      cluster.keys.set(key, value);
      return '';
    },
    async *scan() {
      if (cluster.isDown) throw new Error('no leader');
      for (const [key, value] of cluster.keys) yield { key, value, version: '' };
    },
  };
  const workload = new Workload({
    open: async () => collection,
    onNews: () => {},
    runtime: world.createRuntime('cli'),
  });
  onTestFinished(() => workload.stop());
  workload.start();
  return { cluster, workload, world };
}

test('counts a write that has gone or changed as lost, also after it was read back', async () => {
  const { cluster, workload, world } = startWorkload();
  await world.advance(5_000);
  expect(workload.state).toMatchObject({ state: 'running', acknowledged: cluster.keys.size, lost: 0 });
  expect(workload.state.readBack).toBeGreaterThan(30);
  const [first = '', second = ''] = cluster.keys.keys();
  cluster.keys.delete(first);
  cluster.keys.set(second, -1);
  await world.advance(5_000);
  expect(workload.state.lost).toBe(2);
});

test('puts a pause down to the order that began it, and counts no failed write', async () => {
  const { cluster, workload, world } = startWorkload();
  await world.advance(1_050);
  workload.noteOrder({ node: 'node-1', action: 'kill' });
  cluster.isDown = true;
  await world.advance(3_000);
  workload.noteOrder({ node: 'node-1', action: 'start' });
  await world.advance(1_000);
  expect(workload.state.events.map(({ isWaiting }) => isWaiting)).toEqual([false, true]);
  expect(workload.state.failure).toContain('no leader');
  cluster.isDown = false;
  await world.advance(60_000);
  cluster.isDown = true;
  await world.advance(2_000);
  cluster.isDown = false;
  await world.advance(1_000);
  expect(workload.state).toMatchObject({ acknowledged: cluster.keys.size, lost: 0, failure: '' });
  expect(workload.state.events.map(({ order, pauseMs }) => [order?.action, pauseMs])).toEqual([
    [undefined, 2_000],
    ['start', 0],
    ['kill', 4_000],
  ]);
});
