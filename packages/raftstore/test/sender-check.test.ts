import { eraftpb, metapb, raft_serverpb } from '@flotilla/protocol';
import { SimulatedWorld, silentLogger } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import { expect, test } from 'vitest';
import { SenderCheck } from '../src/scheduler-worker/sender-check.ts';

const { MsgAppend, MsgPreVote } = eraftpb.MessageType;

/** A scheduler that knows store 1, and no region at the key that is asked for. */
const client = {
  getRegionById: async () => undefined,
  getRegion: async () => undefined,
  getStore: async (id: number) => (id === 1 ? metapb.Store.create({ id }) : undefined),
} as unknown as SchedulerClient;

test.each([
  ['lets a store of the cluster ask for votes', 1, MsgPreVote, true],
  ['drops the vote requests of a stranger', 9, MsgPreVote, false],
  ['drops other messages', 1, MsgAppend, false],
])('a gap in the regions of the scheduler %s', async (_name, storeId, msgType, isExpected) => {
  let isVouched = false;
  const onVouched = () => {
    isVouched = true;
  };
  const check = new SenderCheck({
    client,
    runtime: new SimulatedWorld(1).createRuntime('node'),
    logger: silentLogger,
    onVouched,
  });
  await check.ask(
    raft_serverpb.RaftMessage.create({
      regionId: 2,
      fromPeer: metapb.Peer.create({ id: 3, storeId }),
      toPeer: metapb.Peer.create({ id: 12, storeId: 4 }),
      message: eraftpb.Message.create({ msgType }),
    }),
  );
  expect(isVouched).toBe(isExpected);
});
