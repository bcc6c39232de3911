import { readdir } from 'node:fs/promises';
import { schedulerpb } from '@flotilla/protocol';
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
  await until(async () => !(await readdir(cluster.path(4, 'scheduler'))).includes('CURRENT'));
  await setReplicas(5);
  await until(() => [2, 3, 4].every((position) => cluster.node(position).store.status().length === 3));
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
