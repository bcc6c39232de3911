import { expect, it } from 'vitest';
import { bytes, Cluster, change } from '../cluster.ts';

/** A group in which only `quickest` have answered the first round of reads. */
function groupOf(count: number, quickest: readonly number[]) {
  const cluster = Cluster.of(count, { thriftyReads: true });
  const leader = cluster.node(1);
  leader.core.campaign();
  cluster.settle();
  /** Makes a read while `silent` hear nothing, and returns the members that were asked. */
  const read = (...silent: number[]): number[] => {
    const asked: number[] = [];
    cluster.drops = ({ to, type }) => {
      if (type === 'MsgHeartbeat') asked.push(to);
      return silent.includes(to);
    };
    leader.core.readIndex(bytes('read'));
    cluster.settle();
    return asked;
  };
  const others = cluster.nodes.slice(1).map(({ id }) => id);
  expect(read(...others.filter((id) => !quickest.includes(id)))).toEqual(others);
  leader.readStates.length = 0;
  return { cluster, leader, read };
}

it.each([
  { count: 3, quickest: [3] },
  { count: 5, quickest: [2, 5] },
])('of $count members only the quickest quorum is asked, until the next periodic heartbeat', ({ count, quickest }) => {
  const { leader, read } = groupOf(count, quickest);
  expect([read(), read()]).toEqual([quickest, quickest]);
  expect(leader.readStates).toHaveLength(2);
  leader.tick();
  expect(read()).toHaveLength(count - 1);
});

it.each(['a periodic heartbeat', 'a report', 'further reads'])('a read gets past a silent member by %s', (cause) => {
  const { cluster, leader, read } = groupOf(3, [3]);
  read(3);
  expect(leader.readStates).toEqual([]);
  if (cause === 'a periodic heartbeat') leader.core.tick();
  else if (cause === 'a report') leader.core.reportUnreachable(3);
  else expect([read(3), read(3), read(3)]).toEqual([[3], [3], [2, 3]]);
  cluster.settle();
  expect(leader.readStates).not.toEqual([]);
});

it('all are asked once the quickest are no quorum any more', () => {
  const { cluster, leader, read } = groupOf(3, [3]);
  leader.core.proposeConfChange(change('auto', { kind: 'remove', nodeId: 3 }));
  cluster.settle();
  expect(read()).toEqual([2]);
  expect(leader.readStates).toHaveLength(1);
});
