import { expect, it } from 'vitest';
import type { Message } from '../../src/message.ts';
import { Cluster, message } from '../cluster.ts';

const electionTick = 10;

/** Three nodes that refuse votes while they hear from a leader. Node 1 leads, and may use its lease. */
function ledCluster() {
  const cluster = Cluster.of(3, { electionTick, checkQuorum: true, preVote: true });
  const leader = cluster.node(1).core;
  leader.campaign();
  cluster.settle();
  expect(leader.mayUseLease).toBe(true);
  return { cluster, leader, term: leader.term };
}

/** Node 1 tells node 2 to campaign, and the network holds that order back. */
function handOver(cluster: Cluster) {
  const held: Message[] = [];
  cluster.drops = (each) => each.type === 'MsgTimeoutNow' && held.push(each) > 0;
  cluster.node(1).core.step(message('MsgTransferLeader', 2, 1));
  cluster.settle();
  expect(held).toHaveLength(1);
  cluster.heal();
  return held[0]!;
}

function waitUntilGivenUp(cluster: Cluster) {
  for (let tick = 0; tick < electionTick; tick += 1) {
    cluster.node(1).core.tick();
    cluster.settle();
  }
}

const leadersOf = (cluster: Cluster) =>
  cluster.nodes.filter(({ core }) => core.isLeader).map(({ id, core }) => [id, core.term]);

it('a leader whose heir has not campaigned gets a lease in the next term, and the late order changes nothing', () => {
  const { cluster, leader, term } = ledCluster();
  const order = handOver(cluster);
  waitUntilGivenUp(cluster);
  expect([leader.isLeader, leader.mayUseLease]).toEqual([true, false]);

  leader.regainLease();
  cluster.settle();
  cluster.node(2).core.step(order);
  cluster.settle();
  expect(leadersOf(cluster)).toEqual([[1, term + 1]]);
  expect(leader.mayUseLease).toBe(true);
});

it('the former leader does not unseat an heir that has won without its knowledge', () => {
  const { cluster, leader, term } = ledCluster();
  const order = handOver(cluster);
  waitUntilGivenUp(cluster);
  cluster.isolate(1);
  cluster.node(2).core.step(order);
  cluster.settle();
  expect(leadersOf(cluster)).toEqual([
    [1, term],
    [2, term + 1],
  ]);

  cluster.heal();
  leader.regainLease();
  cluster.settle();
  expect(leadersOf(cluster)).toEqual([[2, term + 1]]);
  expect(cluster.node(2).core.mayUseLease).toBe(true);
});

it('a follower, a leader with a lease and a leader that still waits for its heir do not campaign', () => {
  const { cluster, term } = ledCluster();
  const expectNoElection = () => {
    for (const { core } of cluster.nodes) core.regainLease();
    cluster.settle();
    expect(leadersOf(cluster)).toEqual([[1, term]]);
  };
  expectNoElection();
  handOver(cluster);
  expectNoElection();
});
