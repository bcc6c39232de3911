import { expect, it } from 'vitest';
import type { Message } from '../../src/message.ts';
import { nodeWithLog } from '../cluster.ts';

/** The roles of nodes 1 and 2 after both have campaigned at the same moment, while node 3 is gone. */
function rolesAfterRace(yieldPreVotes: boolean, logs: readonly (readonly number[])[]) {
  const nodes = logs.map((log, at) => nodeWithLog(at + 1, [1, 2, 3], log, { preVote: true, yieldPreVotes }));
  for (const { core } of nodes) core.campaign();
  const underWay: Message[] = nodes.flatMap((node) => node.drain());
  for (const sent of underWay) underWay.push(...(nodes[sent.to - 1]?.receive(sent) ?? []));
  return nodes.map(({ core }) => core.role);
}

it('two nodes that campaign at once split the votes', () => {
  expect(rolesAfterRace(false, [[1], [1]])).toEqual(['candidate', 'candidate']);
});

it('with yieldPreVotes the longer log wins, or else the lower id', () => {
  expect(rolesAfterRace(true, [[1], [1]])).toEqual(['leader', 'follower']);
  expect(rolesAfterRace(true, [[1], [1, 1]])).toEqual(['follower', 'leader']);
});
