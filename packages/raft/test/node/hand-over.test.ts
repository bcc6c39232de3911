import { expect, it } from 'vitest';
import { elect, message, nodeWithLog } from '../cluster.ts';

/** The orders to campaign that a leader of five sends while it hears only from node 2, after node 4 has taken its first entry. */
function ordersOf(handOverWithoutQuorum: boolean) {
  const leader = nodeWithLog(1, [1, 2, 3, 4, 5], [1], { handOverWithoutQuorum, checkQuorum: true });
  elect(leader, [2, 3]);
  const { lastIndex: index, term } = leader.core;
  for (const from of [2, 4]) leader.receive(message('MsgAppResp', from, 1, { term, index }));
  const sent = [];
  while (leader.core.isLeader) {
    sent.push(...leader.receive(message('MsgHeartbeatResp', 2, 1, { term })));
    leader.core.tick();
    sent.push(...leader.drain());
  }
  return sent.filter(({ type }) => type === 'MsgTimeoutNow').map(({ to }) => to);
}

it('a leader without a quorum tells the silent voter with the longest log to campaign', () => {
  expect(ordersOf(true)).toEqual([4]);
});

it('without handOverWithoutQuorum it only steps down', () => {
  expect(ordersOf(false)).toEqual([]);
});
