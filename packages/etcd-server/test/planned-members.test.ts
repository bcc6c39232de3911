import { machineRange } from '@flotilla/coordination/machine';
import { coordinationpb, etcdserverpb } from '@flotilla/protocol';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '../../test-harness/test/until.ts';
import { LocalReplica } from '../src/machine/local-replica.ts';
import { decodeAnswer } from '../src/machine/machine-answer.ts';
import { startMemoryNode } from './memory-node.ts';

const { Command, PlanChange, Query } = coordinationpb;

test('a member that an earlier version has listed stays listed with its id, unless it has started', async () => {
  const node = await startMemoryNode();
  onTestFinished(() => node.close());
  const replica = new LocalReplica(node.store, machineRange, createSystemRuntime({ logger: silentLogger }).clock);
  const plan = (ID: bigint, address: string) => {
    const put = etcdserverpb.Member.create({ ID, peerURLs: [`http://${address}`], isLearner: true });
    return replica.write(Command.encode(Command.create({ plan: PlanChange.create({ put }) })));
  };
  await plan(2n ** 40n, '127.0.0.1:1');
  await plan(2n ** 50n, '127.0.0.1:2');

  const upgraded = await node.serveAgain();
  await until(async () => {
    const outcome = await replica.read(Query.encode(Query.create({ plan: {} })));
    return outcome.type === 'answered' && decodeAnswer(outcome.answer).plan?.members.length === 0;
  });
  const list = await fetch(`http://${upgraded}/v3/cluster/member/list`, { method: 'POST', body: '{}' });
  expect(await list.json()).toMatchObject({
    members: [
      { ID: String(node.store.storeId) },
      { ID: String(2n ** 50n), peerURLs: ['http://127.0.0.1:2'], isLearner: true },
    ],
  });
});
