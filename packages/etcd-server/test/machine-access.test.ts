import { createMachineClient } from '@flotilla/client';
import { createCoordinationMachine, machineRange } from '@flotilla/coordination/machine';
import { coordinationpb, etcdserverpb } from '@flotilla/protocol';
import { TestCluster } from '@flotilla/test-harness';
import { expect, onTestFinished, test } from 'vitest';
import { MachineAccess } from '../src/machine/machine-access.ts';

const { Command } = coordinationpb;
const put = Command.encode(Command.create({ put: etcdserverpb.PutRequest.create({ key: Buffer.from('key') }) }));

test('a leader that has given up a write for want of a quorum refuses the next at once, until it knows a leader', async () => {
  await using cluster = await TestCluster.start(3, { machines: [createCoordinationMachine()] });
  const regionId = cluster.scheduler.mustRegion(machineRange.start).id;
  await cluster.until('a leader', () => cluster.leader(regionId) !== undefined);
  const node = cluster.leader(regionId)!;
  const client = createMachineClient({
    ...cluster.transactionClientOptions('etcd'),
    key: machineRange.start,
    config: {},
  });
  const access = new MachineAccess({ store: node.store!, keys: machineRange, client });
  onTestFinished(() => access.close());
  await cluster.run(access.write(put));

  cluster.network.partition([cluster.nodes.filter((other) => other !== node).map(({ storeId }) => storeId)]);
  await expect(cluster.run(access.write(put))).rejects.toThrow('request timed out');
  await expect(cluster.run(access.write(put))).rejects.toThrow('no leader');

  cluster.network.heal();
  await cluster.until('a leader is known', () => !access.replica.isLeaderless);
  await cluster.run(access.write(put));
});
