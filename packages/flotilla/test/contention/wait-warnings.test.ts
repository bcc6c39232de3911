import { SimulatedWorld, silentLogger } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { NodeWait, type WaitLimits } from '../../src/node-wait.ts';
import { warningsOf } from '../databases.ts';

function startOfNode(limits: WaitLimits = {}) {
  const world = new SimulatedWorld(1);
  const start = new NodeWait('./data', limits, world.createRuntime('node', silentLogger));
  return { world, start, warnings: warningsOf('FLOTILLA_NODE_WAITING') };
}

test('a node says within seconds for whom it waits, and again only when that changes', async () => {
  const { start, warnings, world } = startOfNode();
  let absent = 'b and c';
  const wait = start.begin(() => absent);
  await world.advance(2_900);
  expect(warnings).toEqual([]);
  await world.advance(200);
  expect(warnings).toEqual(['The node of ./data waits for b and c']);
  await world.advance(3_600_000);
  absent = 'c';
  await world.advance(60_000);
  wait[Symbol.dispose]();
  absent = 'nobody';
  await world.advance(3_600_000);
  expect(warnings).toEqual(['The node of ./data waits for b and c', 'The node of ./data waits for c']);
});

test('a wait that has been given up says nothing', async () => {
  const { start, warnings, world } = startOfNode({ timeoutMs: 1_000 });
  using _wait = start.begin(() => 'b');
  await world.advance(60_000);
  expect(warnings).toEqual([]);
});
