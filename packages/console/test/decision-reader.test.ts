import { eraftpb, flotillapb, metapb, schedulerpb } from '@flotilla/protocol';
import { describeStep, type OperatorClient, type OperatorStep } from '@flotilla/scheduler-client';
import { expect, test } from 'vitest';
import { readDecisions } from '../src/decision/decision-reader.ts';
import { readableSentence } from '../src/decision/readable-sentence.ts';

const peer = metapb.Peer.create({ id: 1006, storeId: 4 });
const { AddLearnerNode, AddNode } = eraftpb.ConfChangeType;
const changes = [AddNode, AddLearnerNode].map((changeType) => schedulerpb.ChangePeer.create({ changeType, peer }));

test.each<[OperatorStep, string]>([
  [{ type: 'addPeer', peer }, 'add a replica on store 4'],
  [{ type: 'addLearner', peer }, 'copy the region to store 4'],
  [{ type: 'promoteLearner', peer }, 'give store 4 a vote'],
  [{ type: 'removePeer', peer }, 'remove the replica on store 4'],
  [{ type: 'transferLeader', peer }, 'hand leadership to store 4'],
  [{ type: 'evictLeader', peer }, 'hand leadership away from store 4'],
  [{ type: 'changePeers', changes }, 'change at once: give store 4 a vote, take the vote from store 4'],
  [{ type: 'splitRegion', keys: [Buffer.from('rb')], version: 1 }, 'split at b'],
])('a step names stores and the keys of users: %#', (step, text) => {
  expect(readableSentence(describeStep(step))).toBe(text);
});

test('the operators of an earlier leader stay listed, and none of them as running', async () => {
  const { RUNNING, SUCCESS } = schedulerpb.OperatorStatus;
  const leader = (ledForMs: number, ...operators: Partial<flotillapb.OperatorInfo>[]) =>
    ({
      operatorHistory: async () => ({
        ledForMs,
        operators: operators.map((each) => flotillapb.OperatorInfo.create(each)),
      }),
      listSchedulers: async () => [],
    }) as unknown as OperatorClient;
  const before = await readDecisions(
    leader(9_000, { id: 2, status: RUNNING }, { id: 1, status: SUCCESS }),
    () => 10_000,
  );
  const after = await readDecisions(leader(1_000, { id: 3, status: RUNNING }), () => 20_000, before);
  expect(after.ledSinceMs).toBe(19_000);
  expect(after.operators.map(({ id, state }) => `${id} ${state}`)).toEqual(['3 running', '2 unknown', '1 done']);
});
