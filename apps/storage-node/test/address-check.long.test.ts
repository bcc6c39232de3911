import { expect, test } from 'vitest';
import { TestCluster } from './test-cluster.ts';

test('a node that advertises the address of another is refused, and serves again with its own', async () => {
  const cluster = await TestCluster.start(3);
  const [first, third] = [cluster.node(0), cluster.node(2)];
  await third.close();
  const refusal = (own: string) => ({
    code: 'portInUse',
    message: expect.stringMatching(`^${own} cannot have .* store ${first.storeId} is alive`),
  });
  const advertise = first.addresses.grpc;
  await expect(cluster.restart(2, { advertise })).rejects.toMatchObject(refusal(`store ${third.storeId}`));
  await expect(cluster.restart(3, { advertise, join: advertise })).rejects.toMatchObject(refusal('this new node'));
  await cluster.restart(2);
  await cluster.expectWhole();
});

test('two nodes swap their addresses', async () => {
  const cluster = await TestCluster.start(3);
  const [second, third] = [cluster.node(1), cluster.node(2)];
  await Promise.all([second.close(), third.close()]);
  await Promise.all([
    cluster.restart(1, { listen: third.addresses.grpc }),
    cluster.restart(2, { listen: second.addresses.grpc }),
  ]);
  await cluster.expectWhole();
  const { schedulerClient } = cluster.node(0).clientParts;
  expect((await schedulerClient.getStore(second.storeId))?.address).toBe(third.addresses.grpc);
  expect((await schedulerClient.getStore(third.storeId))?.address).toBe(second.addresses.grpc);
});
