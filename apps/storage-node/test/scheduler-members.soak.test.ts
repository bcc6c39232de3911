import { existsSync } from 'node:fs';
import { metapb, schedulerpb } from '@flotilla/protocol';
import { expect, test } from 'vitest';
import { eventually, until } from '../../../packages/test-harness/test/until.ts';
import { TestCluster } from './test-cluster.ts';

test('five nodes run three members of the scheduler or five, and any three of them go on, also after a restart', async () => {
  const cluster = await TestCluster.start(3);
  const { admin } = cluster;
  // Each node knows the cluster only through the first one, which is lost below.
  const join = cluster.node(0).addresses.grpc;
  for (const position of [3, 4]) await cluster.restart(position, { join });
  const setReplicas = async (count: number): Promise<void> => {
    await admin.changeSettings([{ key: 'maxReplicas', value: String(count) }], false);
    await until(async () => (await cluster.voters()).length === count && (await admin.listMembers()).length === count);
  };
  await setReplicas(5);
  await setReplicas(3);
  // Which members go depends on which one leads.
  const hasDatabase = (position: number) => existsSync(cluster.path(position, 'scheduler', 'CURRENT'));
  await until(() => [0, 1, 2, 3, 4].filter(hasDatabase).length === 3);
  await setReplicas(5);
  // Three are a majority only if they know of all five votes, which they learn later than the leaders do.
  const isVoter = ({ role }: metapb.Peer) => role === metapb.PeerRole.Voter;
  for (const { store } of [2, 3, 4].map((position) => cluster.node(position))) {
    await until(() => store.status().filter(({ region }) => region?.peers.filter(isVoter).length === 5).length === 3);
  }
  await until(async () => (await admin.listRegions()).every(({ region }) => region?.peers.length === 5));
  await until(async () =>
    (await admin.listOperators()).every(({ status }) => status !== schedulerpb.OperatorStatus.RUNNING),
  );

  const listens = [2, 3, 4].map((position) => cluster.node(position).addresses.grpc);
  await Promise.all([0, 1, 2, 3, 4].map((position) => cluster.node(position).close()));
  await Promise.all(listens.map((listen, at) => cluster.restart(2 + at, { join, listen })));
  const client = cluster.node(4).createTransactionClient();
  await eventually(() => client.transaction(async (tx) => tx.put('after', 'the loss of two')));
  await client.close();
  expect(await eventually(() => cluster.voters())).toHaveLength(3);
});
