// Scenes in which a leader is cut off and replaced.
import { eraftpb, type raft_serverpb } from '@flotilla/protocol';
import { assert } from '@flotilla/runtime';
import { errorOf, getCommand, headerOf, putCommand, transferLeaderCommand } from '@flotilla/test-harness';
import { electionMs } from '../blows.ts';
import { cutOff } from '../cut-off.ts';
import { ViolationError } from '../violation-error.ts';
import { requireEqual, type Scene } from './scene.ts';

/** The restart has to come before the new leader's log has grown over the end of the former one. */
export const restartAfterShorterLog: Scene = {
  description: 'a shorter log replaces the entries that a leader took while it was cut off, and that store restarts',
  async play({ cluster }) {
    await cluster.grow(3);
    const former = await cluster.awaitLeader();
    const header = headerOf(cluster.regionOn(former));
    cutOff(cluster, former);
    const lastIndex = () => cluster.statusOf(former)?.lastIndex ?? 0;
    const common = lastIndex();
    for (const index of [common + 1, common + 2]) {
      void former.store?.execute(putCommand(header, 'lost', 'never committed'));
      await cluster.until('the write has an entry of its own', () => lastIndex() === index);
    }
    await cluster.awaitLeader(former);
    cluster.network.heal();
    await cluster.until("the new leader's first entry has replaced both", () => lastIndex() === common + 1);
    await cluster.sleep(100);

    cluster.crash(former);
    await cluster.restart(former);
    await cluster.put('key', 'after');
    await cluster.until('the restarted store follows', () => cluster.valueOn(former, 'key') === 'after');
    requireEqual('a key of the replaced entries', cluster.valueOn(former, 'lost'), undefined);
  },
};

/** The voters hear such a campaign in spite of the leader's lease, so that lease must not count any longer. */
export const campaignAfterAbandonedTransfer: Scene = {
  description: 'the order to campaign reaches a successor after the leader has given the transfer up',
  options: { config: { leaseReads: true } },
  async play({ cluster }) {
    await cluster.grow(3);
    await cluster.put('key', 'old');
    const former = await cluster.awaitLeader();
    const header = headerOf(cluster.regionOn(former));
    const successor = cluster.regionOn(former).peers.find(({ storeId }) => storeId !== former.storeId);
    assert(successor !== undefined, 'the region has a follower');
    await cluster.sleep(electionMs);
    const orders: raft_serverpb.RaftMessage[] = [];
    cluster.network.filter = (sent) => {
      if (sent.message?.msgType !== eraftpb.MessageType.MsgTimeoutNow) return true;
      orders.push(sent);
      return false;
    };
    await cluster.execute(former, transferLeaderCommand(header, successor));
    await cluster.until('the leader has sent its order', () => orders.length > 0);
    await cluster.sleep(2 * electionMs);
    requireEqual('a get after the transfer', await cluster.get('key'), 'old');

    cutOff(cluster, former);
    for (const order of orders) cluster.nodeOf(successor.storeId)?.store?.deliver(order);
    await cluster.awaitLeader(former);
    await cluster.put('key', 'new');
    if (errorOf(await cluster.execute(former, getCommand(header, 'key'))) === undefined)
      throw new ViolationError('a leader that is cut off answers a get after its successor has written');
  },
};
