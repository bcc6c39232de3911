import { eraftpb, metapb, raft_serverpb } from '@flotilla/protocol';
import { headerOf, TestCluster, type TestNode, transferLeaderCommand } from '@flotilla/test-harness';
import { describe, expect, it } from 'vitest';
import { addLearner, change, followerOf, peerOn } from './membership/members.ts';

const { MsgAppend, MsgHeartbeat, MsgPreVote, MsgRequestVote, MsgTimeoutNow } = eraftpb.MessageType;

/** A message to the first region's peer on a node, from somebody who may be anybody. */
function messageTo(
  cluster: TestCluster,
  node: TestNode,
  fromPeer: metapb.Peer,
  fields: Partial<raft_serverpb.RaftMessage> & { readonly raft?: Partial<eraftpb.Message> },
): raft_serverpb.RaftMessage {
  const region = cluster.regionOn(node);
  const toPeer = fields.toPeer ?? region.peers.find(({ storeId }) => storeId === node.storeId)!;
  const { raft, ...rest } = fields;
  const message =
    raft === undefined ? undefined : eraftpb.Message.create({ from: fromPeer.id, to: toPeer.id, ...raft });
  const { regionEpoch } = region;
  return raft_serverpb.RaftMessage.create({ regionId: region.id, fromPeer, toPeer, regionEpoch, message, ...rest });
}

const stranger = metapb.Peer.create({ id: 9_999, storeId: 99 });
const huge = { confVer: 2 ** 50, version: 2 ** 50 };

function peerIds(node: TestNode): (number | undefined)[] {
  return node.store!.status().map(({ peer }) => peer?.id);
}

/** Whether the cluster takes writes, in the term that it was in. */
async function expectUnharmed(cluster: TestCluster, term: number): Promise<void> {
  await cluster.world.advance(3_000);
  await cluster.put('k', 'after');
  expect(await cluster.get('k')).toBe('after');
  for (const node of cluster.nodes) {
    expect(node.fatal).toBeUndefined();
    expect(node.store!.status()[0]?.term).toBe(term);
  }
}

describe.each([1, 3])('one message to a region with %i replicas', (count) => {
  const start = async (): Promise<{ cluster: TestCluster; term: number; ids: (number | undefined)[][] }> => {
    const cluster = await TestCluster.start(count);
    await cluster.put('k', 'v');
    const leader = await cluster.awaitLeader();
    await cluster.world.advance(500);
    return { cluster, term: leader.store!.status()[0]!.term, ids: cluster.nodes.map(peerIds) };
  };

  it.each([MsgAppend, MsgHeartbeat, MsgRequestVote, MsgPreVote, MsgTimeoutNow])(
    'of type %i from somebody who is no member does not take it away',
    async (msgType) => {
      const { cluster, term } = await start();
      for (const node of cluster.nodes) {
        for (const regionEpoch of [cluster.regionOn(node).regionEpoch, huge]) {
          const raft = { msgType, term: term + 1, index: 1_000, logTerm: term + 1 };
          node.store!.deliver(messageTo(cluster, node, stranger, { regionEpoch, raft }));
          await cluster.world.advance(100);
        }
      }
      await expectUnharmed(cluster, term);
      await cluster.close();
    },
  );

  it('with a term near 2^53, also from a member, does not take it away', async () => {
    const { cluster, term } = await start();
    for (const node of cluster.nodes) {
      for (const sender of [...cluster.regionOn(node).peers, stranger]) {
        const raft = { msgType: MsgHeartbeat, term: Number.MAX_SAFE_INTEGER - 1 };
        node.store!.deliver(messageTo(cluster, node, sender, { raft }));
      }
    }
    await expectUnharmed(cluster, term);
    await cluster.close();
  });

  it('that names a newer peer, or tells of a removal, destroys no replica', async () => {
    const { cluster, term, ids } = await start();
    for (const node of cluster.nodes) {
      for (const sender of [...cluster.regionOn(node).peers, stranger]) {
        const toPeer = { id: 8_888, storeId: node.storeId, role: 0 } as const;
        const raft = { msgType: MsgHeartbeat, term };
        node.store!.deliver(messageTo(cluster, node, sender, { toPeer, regionEpoch: huge, raft }));
        node.store!.deliver(messageTo(cluster, node, sender, { regionEpoch: huge, isTombstone: true }));
      }
    }
    await expectUnharmed(cluster, term);
    expect(cluster.nodes.map(peerIds)).toEqual(ids);
    await cluster.close();
  });

  it('to a store without the region makes no peer, and keeps none out that is added later', async () => {
    const { cluster, term } = await start();
    const spare = await cluster.addNode();
    const [node] = cluster.nodes;
    const toPeer = { id: 2 ** 50, storeId: spare.storeId, role: 0 } as const;
    for (const regionId of [cluster.region.id, 500, 501]) {
      const raft = { msgType: MsgRequestVote, term: 6 };
      spare.store!.deliver(messageTo(cluster, node!, stranger, { regionId, toPeer, regionEpoch: huge, raft }));
    }
    await cluster.world.advance(3_000);
    expect(peerIds(spare)).toEqual([]);
    const learner = await addLearner(cluster, spare);
    expect(peerIds(spare)).toEqual([learner.id]);
    await expectUnharmed(cluster, term);
    await cluster.close();
  });
});

describe('the scheduler’s word', () => {
  it('does not end the only voter of a region', async () => {
    const cluster = await TestCluster.start(1);
    await cluster.put('k', 'v');
    const [node] = cluster.nodes;
    const region = cluster.regionOn(node!);
    const answer = { region: { ...region, peers: [stranger], regionEpoch: huge }, leader: stranger };
    cluster.scheduler.getRegionById = () => answer as never;
    node!.store!.deliver(messageTo(cluster, node!, stranger, { regionEpoch: huge, isTombstone: true }));
    await cluster.world.advance(3_000);
    expect(peerIds(node!)).toEqual(region.peers.map(({ id }) => id));
    expect(await cluster.get('k')).toBe('v');
    await cluster.close();
  });

  it('lets in a member that a store has not heard of, and a peer that takes the place of a removed one', async () => {
    const cluster = await TestCluster.start(3);
    await cluster.put('k', 'v');
    await cluster.awaitLeader();
    const late = followerOf(cluster);
    cluster.crash(late);
    const spare = await cluster.addNode();
    await change(cluster, 'remove', await addLearner(cluster, spare));
    await cluster.until('it is gone', () => spare.store!.status().length === 0);
    await change(cluster, 'voter', await addLearner(cluster, spare));
    await cluster.retry((leader) => transferLeaderCommand(headerOf(cluster.regionOn(leader)), peerOn(cluster, spare)));
    await cluster.until('it leads', () => cluster.leader() === spare);
    await cluster.restart(late);
    await cluster.put('k', 'later');
    await cluster.until('the store that was away follows it', () => cluster.valueOn(late, 'k') === 'later');
    await cluster.close();
  });
});
