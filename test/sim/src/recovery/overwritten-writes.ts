import { eraftpb } from '@flotilla/protocol';
import type { RaftStore } from '@flotilla/raftstore';
import { errorOf, headerOf, putCommand, type TestNode } from '@flotilla/test-harness';
import { ViolationError } from '../violation-error.ts';
import type { Setback, Stage } from './stage.ts';

const { MsgAppend, MsgHeartbeat, MsgPreVote, MsgRequestVote } = eraftpb.MessageType;

/** Figure 8 of the Raft paper, with a client that waits at the first leader. */
export const overwrittenWrites: Setback = {
  description: 'a leader of five voters overwrites its own entries, which another leader then commits',
  replicas: 5,
  config: { hibernateAfterMs: 0 },
  async play(stage) {
    const { cluster } = stage;
    const region = stage.regionAt('x');
    const [first, witness, rival] = stage.nodesAt('x') as [TestNode, TestNode, TestNode];
    const store = first.store as RaftStore;
    const write = async (key: string) => {
      const answer = store.execute(putCommand(headerOf(region), key, 'value'));
      // Writes that wait together share an entry, unless another command comes between them.
      void store.checkConsistency(region.id);
      return { key, error: errorOf(await answer) };
    };
    await lead(stage, first, [witness]);
    const writes = ['x1', 'x2', 'x3'].map(write);
    await cluster.sleep(50);
    await lead(stage, rival, [first]);
    await lead(stage, first, []);
    writes.push(write('x4'));
    await cluster.sleep(50);
    await lead(stage, witness, cluster.nodes);
    cluster.network.filter = () => true;
    for (const { key, error } of await cluster.run(Promise.all(writes))) {
      const hasEffect = (await cluster.run(stage.client.get(key))) !== undefined;
      if (error?.outcomeUnknown !== undefined || hasEffect === (error === undefined)) continue;
      throw new ViolationError(
        `the put of ${key} is answered "${error?.message ?? 'done'}", but has ${hasEffect ? 'an' : 'no'} effect`,
      );
    }
  },
};

/** Lets only `leader` ask for votes in the region, and reach only `followers` with its entries. Waits until it leads. */
async function lead(stage: Stage, leader: TestNode, followers: readonly TestNode[]): Promise<void> {
  const { cluster } = stage;
  const { id } = stage.regionAt('x');
  cluster.network.filter = ({ message, regionId, toPeer }, from) => {
    const type = regionId === id ? message?.msgType : undefined;
    if (type === MsgPreVote || type === MsgRequestVote) return from === leader.storeId;
    if (type !== MsgAppend && type !== MsgHeartbeat) return true;
    return from === leader.storeId && followers.some(({ storeId }) => storeId === toPeer?.storeId);
  };
  await stage.expect(`${leader.name} leads`, () => cluster.leader(id) === leader);
  await cluster.sleep(100);
}
