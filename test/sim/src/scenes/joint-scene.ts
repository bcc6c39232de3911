import { eraftpb, metapb } from '@flotilla/protocol';
import {
  changePeerCommand,
  changePeersCommand,
  errorOf,
  headerOf,
  putCommand,
  type TestNode,
} from '@flotilla/test-harness';
import { ViolationError } from '../violation-error.ts';
import { requireEqual, type Scene } from './scene.ts';

const { AddLearnerNode, AddNode } = eraftpb.ConfChangeType;

/** The two former voters could still elect a leader of their own, which would not have the write. */
export const formerVotersCutOff: Scene = {
  description: 'two voters are replaced at once, and are cut off while both configurations are in force',
  async play({ cluster }) {
    await cluster.grow(3);
    const leader = await cluster.awaitLeader();
    const header = (node: TestNode) => headerOf(cluster.regionOn(node));
    const former = cluster.regionOn(leader).peers.filter(({ storeId }) => storeId !== leader.storeId);
    const learners: metapb.Peer[] = [];
    for (const node of [await cluster.addNode(), await cluster.addNode()]) {
      const peer = metapb.Peer.create({
        id: cluster.scheduler.allocId(),
        storeId: node.storeId,
        role: metapb.PeerRole.Learner,
      });
      await cluster.retry((present) => changePeerCommand(header(present), AddLearnerNode, peer));
      await cluster.put('key', node.name);
      await cluster.until('the learner has caught up', () => cluster.valueOn(node, 'key') === node.name);
      learners.push(peer);
    }
    // The leader proposes to leave the joint configuration as soon as it has entered it. From that entry on, the former voters hear nothing.
    let isCutOff = false;
    const isFormer = (storeId: number | undefined) => former.some((peer) => peer.storeId === storeId);
    const leaves = ({ data, entryType }: eraftpb.Entry) =>
      entryType === eraftpb.EntryType.EntryConfChangeV2 && eraftpb.ConfChangeV2.decode(data).changes.length === 0;
    const { filter } = cluster.network;
    cluster.network.filter = ({ message, toPeer }, from) => {
      isCutOff ||= message?.entries.some(leaves) === true;
      return !isCutOff || isFormer(from) === isFormer(toPeer?.storeId);
    };
    const changes = [
      ...former.map((peer) => [AddLearnerNode, peer] as const),
      ...learners.map((peer) => [AddNode, peer] as const),
    ];
    await cluster.retry((present) => changePeersCommand(header(present), changes));
    await cluster.until('the leader wants to leave the joint configuration', () => isCutOff);
    await cluster.sleep(200);

    const write = leader.store?.execute(putCommand(header(leader), 'key', 'joint'));
    const result = await cluster.run(Promise.race([write, cluster.clock.timers.sleep(3_000)]));
    if (result !== undefined && errorOf(result) === undefined)
      throw new ViolationError('a write is acknowledged although most voters of the former configuration are cut off');
    cluster.network.filter = filter;
    await cluster.put('key', 'healed');
    requireEqual('a get after the cut', await cluster.get('key'), 'healed');
  },
};
