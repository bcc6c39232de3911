import { TestCluster } from '@flotilla/test-harness';
import { expect, onTestFinished, test } from 'vitest';

const timing = { tickIntervalMs: 100, electionTicks: 10, heartbeatTicks: 2 };

test.each([
  ['an idle region', 0],
  ['a hibernating region', 1_000],
])('the leader of %s stays while each turn of its thread takes 0.85 s', async (_name, hibernateAfterMs) => {
  const cluster = await TestCluster.start(3, { config: { ...timing, hibernateAfterMs } });
  onTestFinished(() => cluster.close());
  await cluster.put('key', 'value');
  await cluster.world.advance(5_000);
  const leader = await cluster.awaitLeader();
  const states = () =>
    cluster.nodes.map((node) => [cluster.statusOf(node)!.term, node.store!.metrics().hibernatingPeers]);
  const before = states();
  expect(before[0]![1]).toBe(Math.sign(hibernateAfterMs));
  for (let turn = 0; turn < 30; turn += 1) {
    cluster.pause(leader);
    await cluster.world.advance(850);
    cluster.resume(leader);
    await cluster.world.advance(10);
    expect(states()).toEqual(before);
  }
});
