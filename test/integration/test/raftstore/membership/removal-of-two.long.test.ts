import { eraftpb } from '@flotilla/protocol';
import { TestCluster } from '@flotilla/test-harness';
import { expect, it } from 'vitest';

const { MsgAppend, MsgPreVote } = eraftpb.MessageType;

it('goes on after the leader of two ended right after it had the other one removed', async () => {
  // The leader's log is slow, so that its commit index is not on disk when it ends.
  for (let events = 0; events < 60; events += 1) {
    const cluster = await TestCluster.start(2, { syncMs: { min: 2, max: 3 } });
    await cluster.put('k', 'v');
    const leader = await cluster.awaitLeader();
    const other = cluster.nodes.find((node) => node !== leader)!;
    const { id } = cluster.region;
    cluster.scheduler.removePeer(id, cluster.orders.peerOn(id, other));
    const before = cluster.statusOf(other)?.lastIndex ?? 0;
    await cluster.until(
      'the other one has the change',
      () => (cluster.statusOf(other)?.lastIndex ?? before + 1) > before,
    );
    for (let event = 0; event < events; event += 1) await cluster.world.advance(0.25);
    cluster.crash(leader);
    await cluster.sleep(300);
    await cluster.restart(leader);
    await cluster.until(`a leader after ${events} events`, () => cluster.leader() !== undefined, 20_000);
    await cluster.orders.settled(id);
    await cluster.put('k', 'w');
    expect(cluster.valueOn(leader, 'k')).toBe('w');
    await cluster.close();
  }
});

it('goes on after one of two came to lead with its own removal in its log', async () => {
  const cluster = await TestCluster.start(2);
  await cluster.put('k', 'v');
  const leader = await cluster.awaitLeader();
  const other = cluster.nodes.find((node) => node !== leader)!;
  const { id } = cluster.region;
  const isRemoval = ({ entryType }: eraftpb.Entry) => entryType === eraftpb.EntryType.EntryConfChange;
  let removalIndex = Number.POSITIVE_INFINITY;
  // The other one has its removal in the log; its answer is lost, so that the leader ends before it is committed.
  cluster.network.filter = ({ message }, from) => {
    removalIndex = Math.min(removalIndex, message?.entries.find(isRemoval)?.index ?? removalIndex);
    return from === leader.storeId || removalIndex === Number.POSITIVE_INFINITY;
  };
  cluster.scheduler.removePeer(id, cluster.orders.peerOn(id, other));
  await cluster.until('it has it', () => (cluster.statusOf(other)?.lastIndex ?? 0) >= removalIndex);
  cluster.crash(leader);
  await cluster.sleep(1_500);
  // The other one is elected first, and nobody hears from it that the removal is committed.
  let hasLed = false;
  cluster.network.filter = ({ message }, from) => {
    if (from === leader.storeId) return hasLed || message?.msgType !== MsgPreVote;
    hasLed ||= message?.msgType === MsgAppend;
    return (message?.commit ?? 0) < removalIndex;
  };
  await cluster.restart(leader);
  await cluster.until('the other one is gone', () => cluster.statusOf(other) === undefined);
  expect(hasLed).toBe(true);
  cluster.network.filter = () => true;
  await cluster.put('k', 'w');
  expect(cluster.valueOn(leader, 'k')).toBe('w');
  await cluster.close();
});
